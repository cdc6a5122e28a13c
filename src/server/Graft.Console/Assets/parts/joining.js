// @ts-check
// The "Add a node" dialog: the command to run on the new machine, and the progress of the join.

import { command, notice } from '../core/blocks.js';
import { ask } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { count, nodeName, size, span } from '../core/format.js';
import { live, servingNode } from '../core/live.js';

/** @typedef {import('../core/live.js').Member} Member */

/** Estimates how long a node needs to catch up, from the recent rate of progress. */
export class Pace {
  /** @type {{ at: number, left: number }[]} */
  #seen = [];

  /** @param {number} left The remaining work. @param {number} now In milliseconds. @returns {number | null} Seconds. */
  guess(left, now) {
    this.#seen = [...this.#seen.filter(each => each.at > now - 15000), { at: now, left }];
    const first = this.#seen[0];
    const speed = (first.left - left) / (now - first.at);
    return now - first.at >= 1000 && speed > 0 ? left / speed / 1000 : null;
  }
}

/** @param {Member} node A new member, whose progress is returned as a sentence and a fraction from 0 to 1. */
export function progressOf({ phase, role, lag = 0, reachable, snapshot_bytes: sent = 0, snapshot_total: total = 0 }) {
  if (!reachable) {
    return { text: 'Not responding yet.', part: 0 };
  }

  if (phase === 'snapshot' && total > 0) {
    return { text: `Receiving snapshot: ${size(sent)} of ${size(total)}.`, part: sent / total };
  }

  return lag > 0 && role === 'learner'
    ? { text: `Catching up: ${count(lag)} entries behind.`, part: 0.9 }
    : { text: role === 'learner' ? 'Up to date as a learner (non-voting).' : 'Up to date and voting.', part: 1 };
}

export function addNode() {
  const before = new Set(live.cluster?.nodes.map(node => node.id));
  const state = { address: '', isLearner: false };
  /** @type {Map<string, Pace>} */
  const paces = new Map();

  const joined = () => (live.cluster?.nodes ?? []).filter(node => !before.has(node.id));
  const line = () =>
    [
      'graft start',
      state.address.trim() || 'HOST:PORT',
      '-c',
      servingNode()?.address ?? location.host,
      state.isLearner && '--learner',
      live.login?.required && '--secret-file secret',
    ]
      .filter(Boolean)
      .join(' ');

  return ask({
    title: 'Add a node',
    isWide: true,
    isLive: true,
    body: update => [
      h(
        'ol.steps',
        h(
          'li',
          h(
            'label.field',
            h('span', 'Address of the new node'),
            h('input', {
              placeholder: '10.0.0.4:8080',
              autocomplete: 'off',
              spellcheck: 'false',
              value: state.address,
              oninput: (/** @type {any} */ event) => {
                state.address = event.target.value;
                update();
              },
            }),
          ),
          h(
            'label.check',
            h('input', {
              type: 'checkbox',
              checked: state.isLearner,
              onchange: (/** @type {any} */ event) => {
                state.isLearner = event.target.checked;
                update();
              },
            }),
            h(
              'span',
              'Add as a learner',
              h('span.quiet', " A learner replicates all data and serves reads, but doesn't vote until promoted."),
            ),
          ),
        ),
        h(
          'li',
          h('p', 'Run this command on the new machine:'),
          command(line()),
          live.login?.required && h('p.quiet', 'Copy the cluster secret file to the new machine first.'),
        ),
        h(
          'li',
          { 'aria-live': 'polite' },
          joined().length === 0
            ? h('p.quiet', 'Waiting for the node to join…')
            : joined().map(node => joining(node, paces)),
        ),
      ),
      effect(state.isLearner),
    ],
    isTold: true,
    action: 'Done',
  });
}

/** @param {Member} node @param {Map<string, Pace>} paces */
function joining(node, paces) {
  const { text, part } = progressOf(node);
  const pace = paces.get(node.id) ?? new Pace();
  paces.set(node.id, pace);
  const left = node.phase === 'snapshot' ? (node.snapshot_total ?? 0) - (node.snapshot_bytes ?? 0) : (node.lag ?? 0);
  const seconds = pace.guess(left, Date.now());
  return h(
    'div.joining',
    { key: node.id },
    h(
      'p',
      h('strong', nodeName(node)),
      ' has joined. ',
      text,
      seconds !== null && part < 1 && ` About ${span(seconds)} remaining.`,
    ),
    h('progress', { max: 1, value: part, 'aria-label': `Catch-up progress of ${nodeName(node)}` }),
  );
}

/** @param {boolean} isLearner If false, explains the new fault tolerance, which only rises at odd voter counts. */
function effect(isLearner) {
  const voters = live.cluster?.quorum.voters ?? 0;
  const [now, after] = [Math.floor((voters - 1) / 2), Math.floor(voters / 2)];
  return (
    !isLearner &&
    voters > 0 &&
    notice(
      'info',
      after > now
        ? `With ${voters + 1} voters, fault tolerance increases from ${now} to ${after}.`
        : `With ${voters + 1} voters, fault tolerance stays at ${after}. Add two nodes to improve it.`,
    )
  );
}
