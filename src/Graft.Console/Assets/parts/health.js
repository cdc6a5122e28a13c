// @ts-check
// Summarizes cluster health as a label, a sentence, and the number of voters that can fail.

import { span } from '../core/format.js';
import { live, silence } from '../core/live.js';

/**
 * @typedef {import('../core/live.js').Cluster} Cluster
 * @typedef {{ level: 'ok' | 'warning' | 'error', word: string, sentence: string, canLose: number }} Verdict
 */

/** @type {Record<string, [Verdict['level'], string]>} */
const words = {
  HEALTHY: ['ok', 'Healthy'],
  DEGRADED: ['warning', 'Degraded'],
  'NO LEADER': ['error', 'No leader'],
  'NO QUORUM': ['error', 'No quorum'],
  HALTED: ['error', 'Halted'],
  UNKNOWN: ['warning', 'Unknown'],
};

/** @param {Cluster} cluster @returns {Verdict} */
export function verdict(cluster) {
  const { voters, needed, reachable } = cluster.quorum;
  const canLose = Math.max(0, cluster.can_lose ?? reachable - needed);
  const health =
    reachable < needed
      ? 'NO QUORUM'
      : cluster.leader === null
        ? 'NO LEADER'
        : reachable < voters
          ? 'DEGRADED'
          : 'HEALTHY';
  const [level, word] = words[cluster.health ?? health] ?? words[health];
  return { level, word, canLose, sentence: sentenceOf(cluster, word, canLose) };
}

/** @param {Cluster} cluster @param {string} word @param {number} canLose */
function sentenceOf({ quorum: { voters, needed, reachable }, explanation }, word, canLose) {
  const up = `${reachable === voters ? 'All' : `${reachable} of`} ${voters} voters are up.`;
  switch (word) {
    case 'Halted':
      return explanation;
    case 'Unknown':
      return 'No problem was found, but this node could not verify that every voter is up to date.';
    case 'No quorum':
      return `${reachable} of ${voters} voters reachable, but a quorum requires ${needed}. Writes are unavailable.`;
    case 'No leader':
      return 'A leader election is in progress. Writes wait until a leader is elected.';
    default:
      return voters === 1
        ? 'The cluster has one voter. If it fails, writes are unavailable until it recovers.'
        : canLose === 0
          ? `${up} If a voter fails now, the cluster loses quorum and writes become unavailable.`
          : `${up} The cluster tolerates ${canLose === 1 ? '1 voter failure' : `${canLose} voter failures`}.`;
  }
}

/** @param {import('../core/live.js').Member} node The node whose current role to return. */
export function roleOf(node) {
  return node.leads ? 'leader' : node.role === 'voter' ? 'follower' : node.role;
}

/**
 * Describes a node's replication state, which also shows what is delaying a new member's promotion.
 * @param {import('../core/live.js').Member} node
 */
export function stateOf(node) {
  const { phase, snapshot_bytes: sent = 0, snapshot_total: total = 0, lag } = slowestOf(node);
  return !node.reachable
    ? 'down'
    : phase === 'snapshot'
      ? `receiving snapshot${total > 0 ? ` (${Math.floor((100 * sent) / total)}%)` : ''}`
      : phase === 'suspect' || phase === 'unfit'
        ? 'needs replacement'
        : phase === 'tooslow'
          ? 'too slow to catch up'
          : node.lagging || (lag !== undefined && lag > 100)
            ? 'catching up'
            : 'up';
}

/** @param {import('../core/live.js').Member} node The node whose last contact to describe. */
export function heardOf(node) {
  const seconds = silence(node);
  return node.id === live.cluster?.observed_by
    ? 'this node'
    : node.reachable
      ? 'now'
      : seconds === null
        ? 'unknown'
        : `${span(seconds)} ago`;
}

/**
 * Returns a member's progress in the group in which it lags most. Under `graft run`, there are two groups.
 * @param {import('../core/live.js').Member} node
 */
export function slowestOf(node) {
  return node.application && node.application.lag > (node.lag ?? 0) ? node.application : node;
}
