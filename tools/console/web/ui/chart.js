// A time-series chart in SVG. Labels are HTML, so the plot can stretch to any width.
import { h, svg } from '../lib/dom.js';
import { clock } from '../lib/format.js';
import { t } from '../lib/i18n.js';

const SIZE = 1000; // of the SVG coordinate system, in both directions
const STEPS_MIN = 30; // a short history does not stretch over the whole width

/** @typedef {{label: string, values: number[], color: string}} Series */
/** The last value of each series belongs to the present.
 * @typedef {{title: string, series: Series[], stepMs: number, format: (value: number) => string,
 *   formatAxis: (value: number) => string, top?: number}} Chart */

/** Returns a round upper limit whose half is round too. @param {number} highest */
function roundUp(highest) {
	const magnitude = 10 ** Math.floor(Math.log10(Math.max(highest, 2)));
	return magnitude * ([1, 2, 3, 4, 6, 8].find((factor) => factor * magnitude >= Math.max(highest, 2)) ?? 10);
}

/** @param {Series} series @param {(index: number) => number} x @param {number} top */
function drawSeries({ values, color }, x, top) {
	if (values.length === 0) return null;
	const points = values.map((value, i) => `${(x(i) * SIZE).toFixed(1)} ${(SIZE - (value / top) * SIZE).toFixed(1)}`);
	const line = `M${points.join('L')}`;
	return svg(
		'g',
		{ class: color },
		svg('path', { class: 'area', d: `${line}V${SIZE}H${x(0) * SIZE}Z` }),
		svg('path', { class: 'line', d: `${line}h0` }),
	);
}

/** Lets the pointer and the arrow keys select a sample.
 * @param {HTMLElement} plot @param {number} last @param {number} steps @param {(index?: number) => void} show */
function followUser(plot, last, steps, show) {
	let selected = last;
	/** @param {number} index */
	const select = (index) => {
		selected = Math.max(0, Math.min(last, index));
		show(selected);
	};
	plot.addEventListener('pointermove', (event) => {
		const box = plot.getBoundingClientRect();
		select(last - Math.round(((box.right - event.clientX) / box.width) * steps));
	});
	plot.addEventListener('keydown', ({ key }) => {
		if (key === 'ArrowLeft' || key === 'ArrowRight') select(selected + (key === 'ArrowLeft' ? -1 : 1));
	});
	for (const name of ['pointerleave', 'blur']) plot.addEventListener(name, () => show());
}

/** @param {Chart} options */
export function chart({ title, series, stepMs, format, formatAxis, top: fixedTop }) {
	const now = Date.now();
	const last = series[0].values.length - 1;
	const steps = Math.max(last, STEPS_MIN);
	const top = fixedTop ?? roundUp(Math.max(...series.flatMap(({ values }) => values)));
	/** @param {number} index */
	const x = (index) => 1 - (last - index) / steps;

	const readings = series.map(() => h('strong'));
	const moment = h('span', { class: 'moment' });
	const cursor = h('span', { class: 'cursor' });
	/** @param {number} [index] */
	const show = (index) => {
		for (const [i, { values }] of series.entries())
			readings[i].textContent = last < 0 ? '–' : format(values[index ?? last]);
		moment.textContent = index === undefined ? '' : clock(now - (last - index) * stepMs);
		cursor.hidden = index === undefined;
		cursor.style.left = `${x(index ?? last) * 100}%`;
	};
	show();

	const lines = series.map((one) => drawSeries(one, x, top)).reverse();
	const picture = svg('svg', { viewBox: `0 0 ${SIZE} ${SIZE}`, preserveAspectRatio: 'none' }, lines);
	const waiting = last < 1 && h('p', {}, t('chart.waiting'));
	const plot = h('div', { class: 'plot', tabindex: 0, role: 'img', 'aria-label': title }, picture, cursor, waiting);
	if (last >= 0) followUser(plot, last, steps, show);
	const legend = series.map(({ label, color }, i) => h('div', { class: color }, readings[i], h('span', {}, label)));
	const times = [steps, steps / 2, 0].map((age) => h('span', {}, clock(now - age * stepMs).slice(0, 'hh:mm'.length)));
	return h(
		'figure',
		{ class: 'card chart' },
		h('figcaption', {}, h('h2', {}, title), moment),
		h('div', { class: 'legend' }, legend),
		h(
			'div',
			{ class: 'y-axis' },
			[top, top / 2, 0].map((value) => h('span', {}, formatAxis(value))),
		),
		plot,
		h('div', { class: 'x-axis' }, times),
	);
}
