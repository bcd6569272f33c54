// Finds messages by time, key, ID or offset, and follows a topic live.
/** @import { Children } from '../lib/dom.js' */
/** @import { Route } from '../lib/router.js' */
/** @import { Message, Page, Stream, Topic } from '../lib/types.js' */
/** @import { Column } from '../ui/table.js' */
import { get, post } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { bytes, count, preciseTime } from '../lib/format.js';
import { t, term } from '../lib/i18n.js';
import { link } from '../lib/router.js';
import { exportButtons } from '../ui/export.js';
import { Panel } from '../ui/panel.js';
import { badge, button, card, iconButton, pageHeader } from '../ui/parts.js';
import { emptyState } from '../ui/states.js';
import { streamPanel } from '../ui/stream.js';
import { mainLink, table } from '../ui/table.js';
import { messagePreview } from './message.js';
import { searchForm } from './message-search.js';

const EXPORT_BATCH = 16;
const TAIL_REFRESH_MS = 1000;
const TAIL_ROWS_MAX = 200;

/** @returns {Record<string, Column<Message>>} */
export function messageColumns() {
	/** @param {Message} row */
	const stored = (row) => [
		mainLink(link(['messages', row.broker, row.offset_id]), preciseTime(row.stored_ms)),
		row.waiting && badge(term('fate', row.waiting), 'info'),
	];
	return {
		stored: { title: t('column.storedAt'), kind: 'time', cell: stored },
		keys: { title: t('column.keys'), kind: 'mono excerpt minor', cell: (row) => row.keys },
		tag: { title: t('column.tag'), kind: 'excerpt minor', cell: (row) => row.tag && badge(row.tag) },
		body: {
			title: t('message.body'),
			kind: 'wide mono excerpt',
			cell: (row) => row.preview ?? t('message.compressed'),
		},
		queue: { title: t('column.queue'), kind: 'minor', cell: (row) => `${row.broker} / ${row.queue}` },
		offset: { title: t('column.offset'), kind: 'number minor', cell: (row) => count(row.offset) },
		size: { title: t('column.size'), kind: 'number minor', cell: (row) => bytes(row.bytes) },
	};
}

/** Returns a function that draws the list. An expanded message stays expanded when the list is drawn again.
 * @param {Route} route */
function messageTable(route) {
	/** @type {WeakMap<Message, HTMLElement>} */
	const holders = new WeakMap();
	/** @param {Message} row */
	const holderOf = (row) => {
		const holder = holders.get(row) ?? h('div', { class: 'expansion', hidden: true });
		holders.set(row, holder);
		return holder;
	};
	/** @param {Message} row */
	const toggle = (row) => {
		const holder = holderOf(row);
		const flip = () => {
			holder.hidden = !holder.hidden;
			control.ariaExpanded = String(!holder.hidden);
			if (!holder.hasChildNodes()) holder.append(messagePreview(route, row));
		};
		const control = iconButton('next', t('messages.expand'), flip, { 'aria-expanded': String(!holder.hidden) });
		return control;
	};
	const columns = [{ title: '', kind: 'select expander', cell: toggle }, ...Object.values(messageColumns())];
	return (/** @type {Message[]} */ rows) => table(columns, rows, undefined, holderOf);
}

/** @param {Route} route */
function liveTail(route) {
	/** @type {Stream<Message>} */
	let shown = { rows: [], has_more: false };
	let isPaused = false;
	const status = h('span', { class: 'live' }, t('tail.running'));
	const pause = button(t('tail.pause'), () => {
		isPaused = !isPaused;
		pause.textContent = t(isPaused ? 'tail.resume' : 'tail.pause');
		status.hidden = isPaused;
	});
	/** @param {AbortSignal} signal */
	const load = async (signal) => {
		if (isPaused) return shown;
		/** @type {Stream<Message>} */
		const news = await post('messages', { ...route.query, cursor: shown.cursor }, signal);
		status.textContent = t(news.has_more && shown.cursor ? 'tail.skipping' : 'tail.running');
		if (news.rows.length === 0 && shown.cursor && !news.warnings?.length && !shown.warnings?.length)
			return Object.assign(shown, { cursor: news.cursor });
		shown = { ...news, rows: [...news.rows, ...shown.rows].slice(0, TAIL_ROWS_MAX) };
		return shown;
	};
	const draw = messageTable(route);
	/** @param {Stream<Message>} data */
	const render = ({ rows }) => (rows.length > 0 ? draw(rows) : emptyState(t('tail.empty'), t('tail.emptyHelp')));
	const panel = new Panel({ signal: route.signal, load, render, refreshMs: TAIL_REFRESH_MS });
	return card(t('mode.tail'), panel.element, [status, pause]);
}

/** @param {Route} route @param {Message[]} rows @param {string} format */
async function* exportPages(route, rows, format) {
	for (let at = 0; at < rows.length; at += EXPORT_BATCH) {
		const messages = rows.slice(at, at + EXPORT_BATCH).map(({ broker, offset_id }) => ({ broker, offset_id }));
		yield await post('messages/export', { messages, format, continued: at > 0 }, route.signal);
	}
}

/** @param {Route} route */
function results(route) {
	const { topic, mode } = route.query;
	const help = mode === 'key' ? 'messages.noneByKey' : mode === 'offset' ? 'messages.noneAt' : 'messages.noneHelp';
	const draw = messageTable(route);
	/** @type {Message[]} */
	let listed = [];
	const status = h('div', { class: 'panel' });
	const buttons = exportButtons(topic || 'messages', status, (format) => exportPages(route, listed, format));
	const actions = h('div', { class: 'actions' });
	/** @param {Message[]} rows */
	const render = (rows) => {
		listed = rows;
		fill(actions, buttons);
		return draw(rows);
	};
	const empty = () => emptyState(t('messages.none'), t(help));
	const panel = streamPanel(route, { path: 'messages', parameters: route.query, render, empty });
	return card(t('messages.results'), [status, panel.element], actions);
}

/** Offers the largest topics as a starting point. @param {Route} route */
function suggestions(route) {
	/** @param {Page<Topic>} data @returns {Children} */
	const render = ({ rows }) => {
		const links = rows.map(({ topic }) =>
			h('a', { class: 'button', href: link(['messages'], { ...route.query, topic }) }, topic),
		);
		return emptyState(t('messages.choose'), t('messages.chooseHelp'), h('div', { class: 'actions' }, links));
	};
	/** A user without the right to list topics can still type a name. @param {AbortSignal} signal */
	const load = (signal) => get('topics', { sort: '-messages', size: 6 }, signal).catch(() => ({ rows: [] }));
	return h('section', { class: 'card' }, new Panel({ signal: route.signal, load, render }).element);
}

/** @param {Route} route */
export function messagesView(route) {
	const { topic, key, mode } = route.query;
	const isComplete = mode === 'key' ? key : topic;
	const content = !isComplete ? suggestions(route) : mode === 'tail' ? liveTail(route) : results(route);
	return [pageHeader(t('nav.messages'), { lead: t('messages.lead') }), searchForm(route), content];
}
