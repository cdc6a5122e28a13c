// @ts-check
// Displays the node's health evaluation as a label, a sentence, and the number of voters that can fail.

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
  const canLose = cluster.can_lose ?? 0;
  const [level, word] = words[cluster.health ?? ''] ?? words.UNKNOWN;
  const isBlocked = word === 'Degraded' && !(cluster.can_write_unblocked ?? cluster.can_write ?? true);
  return { level: isBlocked ? 'error' : level, word, canLose, sentence: sentenceOf(cluster, word, canLose) };
}

/** @param {Cluster} cluster @param {string} word @param {number} canLose */
function sentenceOf(cluster, word, canLose) {
  const { voters, needed, reachable } = cluster.quorum;
  const up = `${reachable === voters ? 'All' : `${reachable} of`} ${voters} voters are up.`;
  switch (word) {
    case 'Halted':
      return cluster.explanation;
    case 'Unknown':
      return 'No problem was found, but this node could not verify every health condition.';
    case 'No quorum':
      return `${reachable} of ${voters} voters reachable, but a quorum requires ${needed}. Writes are unavailable.`;
    case 'No leader':
      return 'A leader election is in progress. Writes wait until a leader is elected.';
    default:
      if (cluster.can_write === false) {
        return cluster.can_write_unblocked
          ? 'Writes to a named database wait for a slow request. The other databases accept writes.'
          : 'Writes fail or wait until the reported problems are resolved.';
      }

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
