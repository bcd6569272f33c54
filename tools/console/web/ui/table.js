// A table of rows, optionally with headers that sort.
/** @import { Children } from '../lib/dom.js' */
import { h } from '../lib/dom.js';

/** `sort` is the name by which the server sorts the column. `kind` lists classes of table.css:
 * number, time, mono, name (text that users choose, which wraps), wide (the row's main name), wrap (prose),
 * excerpt (truncated, so the row must lead to the whole text), minor (hidden in a narrow table).
 * @template Row
 * @typedef {{title: Children, cell: (row: Row) => Children, sort?: string, kind?: string}} Column */
/** @typedef {{current: string, change: (sort: string) => void}} Sorting */

/** @template Row @param {Column<Row>} column @param {Sorting} [sorting] */
function headerCell({ title, sort, kind }, sorting) {
	const attributes = { scope: 'col', class: kind };
	if (!sort || !sorting) return h('th', attributes, title);
	const reversed = `-${sort}`;
	const order = { [sort]: 'ascending', [reversed]: 'descending' }[sorting.current];
	const first = kind?.includes('number') ? reversed : sort;
	const second = first === sort ? reversed : sort;
	const onclick = () => sorting.change(sorting.current === first ? second : first);
	return h('th', { ...attributes, 'aria-sort': order }, h('button', { type: 'button', onclick }, title));
}

/** @template Row @param {Column<Row>} column @param {Row} row */
function bodyCell({ title, kind, cell }, row) {
	return h('td', { class: kind, 'data-label': typeof title === 'string' && title !== '' && title }, cell(row));
}

/** A click anywhere in a row expands it, or else follows its main link. @param {Event} event */
function followRowLink({ target }) {
	if (!(target instanceof Element) || target.closest('a, button, input, label')) return;
	const main = target.closest('tr')?.querySelector('.expander button, a.main');
	if (main instanceof HTMLElement && getSelection()?.type !== 'Range') main.click();
}

/** @param {string} href @param {string} label */
export function mainLink(href, label) {
	return h('a', { class: 'main', href }, label);
}

/** `below` returns content that spans the table under a row.
 * @template Row @param {Column<Row>[]} columns @param {Row[]} rows @param {Sorting} [sorting]
 * @param {(row: Row) => HTMLElement} [below] */
export function table(columns, rows, sorting, below) {
	const head = h(
		'tr',
		{},
		columns.map((column) => headerCell(column, sorting)),
	);
	const body = rows.flatMap((row) => [
		h(
			'tr',
			{},
			columns.map((column) => bodyCell(column, row)),
		),
		below && h('tr', { class: 'below' }, h('td', { colspan: columns.length }, below(row))),
	]);
	// Prose must not scroll out of view. It fits beside one other column at any width, but not beside more.
	const isRecords = columns.length > 2 && columns.some(({ kind }) => kind?.includes('wrap'));
	const parts = [h('thead', {}, head), h('tbody', { onclick: followRowLink }, body)];
	return h('div', { class: 'table-scroll' }, h('table', { class: isRecords && 'records' }, parts));
}
