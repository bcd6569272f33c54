// The list of brokers with their replicas, and one replica's statistics and settings.
/** @import { Route } from '../lib/router.js' */
/** @import { Page, Replica } from '../lib/types.js' */
/** @import { Column } from '../ui/table.js' */
import { fill, h } from '../lib/dom.js';
import { bytes, count, duration, rate, UNKNOWN } from '../lib/format.js';
import { t, term } from '../lib/i18n.js';
import { link } from '../lib/router.js';
import { serverList } from '../ui/list.js';
import { badge, meter, pageHeader, stats, tabs } from '../ui/parts.js';
import { emptyState } from '../ui/states.js';
import { mainLink } from '../ui/table.js';

const DISK_WARNING = 0.85;

/** @param {Replica} replica */
function stateBadge({ state }) {
	const isHealthy = ['ok', 'in_sync', 'replicating'].includes(state);
	return badge(
		term('replica', state),
		isHealthy ? 'ok' : state === 'down' || state === 'read_only' ? 'error' : 'warning',
	);
}

/** @param {Replica} replica */
function diskCell({ disk_ratio: ratio }) {
	return ratio == null
		? UNKNOWN
		: [meter(ratio, ratio >= DISK_WARNING ? 'warning' : 'neutral'), `${Math.ceil(ratio * 100)}%`];
}

/** @param {Replica} replica */
function roleName({ role, id }) {
	return role === 'slave' ? `${t('role.slave')} ${id}` : t('role.master');
}

/** @param {number | undefined} ms */
function since(ms) {
	return duration(ms && Date.now() - ms);
}

/** @returns {Record<string, Column<Replica>>} */
export function replicaColumns() {
	/** @param {Replica} row */
	const name = (row) => mainLink(link(['brokers', row.broker, row.address]), row.broker);
	return {
		broker: { title: t('column.broker'), sort: 'broker', kind: 'wide', cell: name },
		role: { title: t('column.role'), sort: 'role', cell: roleName },
		state: { title: t('column.state'), sort: 'state', cell: stateBadge },
		address: { title: t('column.address'), sort: 'address', kind: 'mono minor', cell: (row) => row.address },
		stored: {
			title: t('column.stored'),
			sort: 'stored_rate',
			kind: 'number minor',
			cell: (row) => rate(row.stored_rate),
		},
		delivered: {
			title: t('column.delivered'),
			sort: 'delivered_rate',
			kind: 'number minor',
			cell: (row) => rate(row.delivered_rate),
		},
		behind: {
			title: t('column.behind'),
			sort: 'behind_bytes',
			kind: 'number minor',
			cell: (row) => bytes(row.behind_bytes),
		},
		log: { title: t('column.log'), sort: 'log_bytes', kind: 'number minor', cell: (row) => bytes(row.log_bytes) },
		disk: { title: t('column.disk'), sort: 'disk_ratio', kind: 'number minor', cell: diskCell },
	};
}

/** @param {Route} route */
export function brokersView(route) {
	const empty = () => emptyState(t('brokers.empty'), t('advice.unavailable'));
	return [
		pageHeader(t('nav.brokers'), { lead: t('brokers.lead') }),
		serverList(route, {
			path: 'brokers',
			filterLabel: t('brokers.filter'),
			columns: Object.values(replicaColumns()),
			empty,
		}),
	];
}

/** @param {Replica} replica */
function replicaStats(replica) {
	return stats([
		[t('column.role'), [roleName(replica), stateBadge(replica)]],
		[t('column.version'), replica.version ?? UNKNOWN],
		[t('broker.uptime'), since(replica.started_ms)],
		[t('broker.term'), count(replica.term)],
		[t('broker.inSyncSet'), count(replica.in_sync_set)],
		[t('column.log'), bytes(replica.log_bytes)],
		[t('broker.oldest'), Number(replica.oldest_ms) > 0 ? since(replica.oldest_ms) : UNKNOWN],
	]);
}

/** @param {Route} route */
export function brokerView(route) {
	const [, broker, address] = route.path;
	const figures = h('div', { class: 'panel' });
	/** @typedef {{name: string, value: string}} Entry */
	/** @type {Column<Entry>[]} */
	const columns = [
		{ title: t('column.name'), sort: 'name', kind: 'mono', cell: (row) => row.name },
		{ title: t('column.value'), kind: 'wide mono wrap', cell: (row) => row.value },
	];
	const isSettings = route.query.tab === 'settings';
	return [
		pageHeader(broker, { parent: [link(['brokers']), t('nav.brokers')], lead: address }),
		figures,
		tabs([
			{ href: link(route.path), label: t('broker.statistics'), isCurrent: !isSettings },
			{ href: link(route.path, { tab: 'settings' }), label: t('broker.settings'), isCurrent: isSettings },
		]),
		serverList(route, {
			path: 'broker',
			parameters: { broker, address },
			filterLabel: t('broker.filter'),
			columns,
			empty: () => emptyState(t('broker.down'), t('broker.downHelp')),
			loaded: (data) => fill(figures, replicaStats(/** @type {Page<Entry> & {replica: Replica}} */ (data).replica)),
		}),
	];
}
