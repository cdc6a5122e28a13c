// @ts-check
// The members table: the leader, each node's lag, and when each was last heard from.

import { table } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { count, nodeName } from '../core/format.js';
import { to } from '../core/router.js';
import { heardOf, roleOf, stateOf } from './health.js';

/**
 * @typedef {import('../core/live.js').Member} Member
 * @typedef {import('../core/live.js').Cluster} Cluster
 */

/** The number of most recent log entries that the strip represents. */
const stripEntries = 64;

/** @param {string} role Shown as a symbol: a star, a dot or a square. */
export function roleSign(role) {
  return h(`span.role-sign.${role}`, { 'aria-hidden': 'true' }, role === 'leader' ? '★' : '');
}

/** @param {Member} node */
export function nodeLink(node) {
  return h(
    'a.node-link',
    { href: to('nodes', node.id) },
    roleSign(node.reachable ? roleOf(node) : 'down'),
    h('span', nodeName(node)),
  );
}

/** @param {Member} node @param {Cluster} cluster Used to compute the lag in entries; undefined if unknown. */
export function lagOf(node, cluster) {
  // A new leader reports a match index of 0 for a node until that node first responds.
  const isUnheard = !node.reachable && node.match === 0;
  const reported = isUnheard ? undefined : node.lag;
  const lag = node.id === cluster.observed_by ? Math.max(0, cluster.commit - cluster.applied) : reported;
  return node.application ? Math.max(lag ?? 0, node.application.lag) : lag;
}

/** @param {number | undefined} lag The number of recent entries that the node lacks. @param {boolean} isUp */
function strip(lag, isUp) {
  if (lag === undefined) {
    return h('span.quiet', 'unknown');
  }

  const part = Math.max(0, (stripEntries - lag) / stripEntries);
  return h(
    'span.strip',
    {
      class: !isUp && 'down',
      title: `Replicated ${count(stripEntries - Math.min(lag, stripEntries))} of the last ${stripEntries} entries`,
    },
    h('span', { style: { width: `${(100 * part).toFixed(1)}%` } }),
  );
}

/**
 * @param {Cluster} cluster
 * @param {(node: Member) => import('../core/dom.js').Child} [actions] Renders each member's action buttons.
 */
export function membersTable(cluster, actions) {
  /** @type {import('../core/blocks.js').Column<Member>[]} */
  const columns = [
    { name: 'Node', cell: nodeLink },
    { name: 'Address', cell: node => h('span.mono', node.address ?? '–') },
    { name: 'Role', cell: node => roleOf(node) },
    {
      name: 'State',
      cell: node => h(node.reachable ? 'span' : 'span.error-text', stateOf(node)),
    },
    {
      name: 'Lag',
      isNumber: true,
      title: 'Replication lag, in log entries',
      cell: node => (node.leads ? '–' : count(lagOf(node, cluster))),
    },
    {
      name: 'Last 64 entries',
      isExtra: true,
      cell: node => strip(node.leads ? 0 : lagOf(node, cluster), node.reachable),
    },
    { name: 'Last contact', isNumber: true, cell: node => heardOf(node) },
  ];
  if (actions) {
    columns.push({ name: '', cell: actions });
  }

  return table({ label: 'Members', columns, rows: cluster.nodes, key: node => node.id });
}
