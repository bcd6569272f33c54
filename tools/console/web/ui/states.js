// What a region shows instead of data. Each state tells the user what to do next.
/** @import { Children } from '../lib/dom.js' */
import { ApiError, session } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t, term } from '../lib/i18n.js';
import { icon } from './icons.js';
import { button, notice } from './parts.js';

const WARNINGS_SHOWN_MAX = 5;

export function loadingState() {
	const bars = [h('span'), h('span'), h('span')];
	return h('div', { class: 'loading', role: 'status' }, bars, h('p', {}, t('state.slow')));
}

/** @param {string} title @param {string} help @param {Children} [next] */
export function emptyState(title, help, next) {
	return h('div', { class: 'state' }, h('strong', {}, title), h('p', {}, help), next);
}

/** @param {unknown} error */
function explain(error) {
	const kind = error instanceof ApiError ? error.kind : 'unexpected';
	return {
		title: term('error', kind, t('error.unexpected')),
		advice: term('advice', kind, t('advice.unexpected')),
		detail: error instanceof Error ? error.message : String(error),
	};
}

/** @param {unknown} error */
export function isDenied(error) {
	return error instanceof ApiError && error.kind === 'denied';
}

/** @param {unknown} error @param {() => void} retry */
export function errorState(error, retry) {
	const { title, advice, detail } = explain(error);
	// A tenant is expected to lack some rights.
	if (session.is_tenant && isDenied(error)) return emptyState(t('tenant.hidden'), advice, h('code', {}, detail));
	return h(
		'div',
		{ class: 'state failed', role: 'alert' },
		icon('error'),
		h('strong', {}, title),
		h('p', {}, advice),
		h('code', {}, detail),
		button(t('action.retry'), retry),
	);
}

/** The compact form of errorState(), for forms and for data that has become stale. @param {unknown} error */
export function errorNotice(error) {
	const { title, advice, detail } = explain(error);
	return notice('error', h('strong', {}, title), h('p', {}, advice), h('code', {}, detail));
}

/** @param {string[] | undefined} warnings @param {boolean} [movesKeys] */
export function warningsNotice(warnings, movesKeys) {
	if (!warnings?.length) return null;
	const lines = [...new Set(warnings)].slice(0, WARNINGS_SHOWN_MAX).map((text) => h('code', {}, text));
	if (movesKeys)
		return notice('warning', h('strong', {}, t('state.keysMove')), h('p', {}, t('state.keysMoveAdvice')), lines);
	return notice('warning', h('strong', {}, t('state.incomplete')), lines);
}
