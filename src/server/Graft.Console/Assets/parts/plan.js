// @ts-check
// Membership change dialogs: they show the server's dry run first, then make the change.

import { ApiError, post } from '../core/api.js';
import { command, notice } from '../core/blocks.js';
import { ask, tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { nodeName, plural } from '../core/format.js';
import { live, member, servingNode, withNames } from '../core/live.js';
import { slowestOf } from './health.js';
import { Preview } from './preview.js';

/**
 * @typedef {{ id: string, role: string }} Seat
 * @typedef {{ expected: number, now: Seat[], after: Seat[], tolerance_now: number, tolerance_after: number,
 *   successor: string | null, refusal: string | null, why: string | null,
 *   warnings: { kind: string, text: string }[] }} Plan
 * @typedef {'promote' | 'demote' | 'remove'} Verb
 */

/** @type {Record<Verb, { title: string, action: string, done: string, text: string }>} */
const words = {
  promote: {
    title: 'Promote NODE to voter?',
    action: 'Promote NODE',
    done: 'NODE is now a voter',
    text: 'The node will count toward the quorum and can become leader.',
  },
  demote: {
    title: 'Demote NODE to learner?',
    action: 'Demote NODE',
    done: 'NODE is now a learner',
    text: 'The node will stop voting, but will still replicate all data and serve reads.',
  },
  remove: {
    title: 'Remove NODE?',
    action: 'Remove NODE',
    done: 'NODE was removed',
    text: 'The node will leave the cluster and shut down. Its data stays on disk.',
  },
};

/** @param {string} text */
const named = (text, name = '') => text.replace('NODE', name);

const here = () => servingNode()?.address ?? location.host;

/** @param {Seat[]} seats */
const votersOf = seats => seats.filter(seat => seat.role !== 'learner').length;

/** @param {Plan} plan @param {boolean} [isRemoval] */
export function planTable(plan, isRemoval = false) {
  const [now, after] = [votersOf(plan.now), votersOf(plan.after)];
  /** @type {[string, number, number][]} */
  const rows = [
    ['Voters', now, after],
    ['Quorum', Math.floor(now / 2) + 1, Math.floor(after / 2) + 1],
    ['Fault tolerance', plan.tolerance_now, plan.tolerance_after],
  ];
  return [
    h(
      'table.consequences',
      { 'aria-label': 'Effect of this change' },
      h(
        'thead',
        h('tr', h('td'), h('th.number', { scope: 'col' }, 'Now'), h('th.number', { scope: 'col' }, 'After')),
      ),
      h(
        'tbody',
        rows.map(([name, before, then]) =>
          h(
            'tr',
            { key: name },
            h('th', { scope: 'row' }, name),
            h('td.number', before),
            h('td.number', h(then === before ? 'span' : 'strong', then)),
          ),
        ),
      ),
    ),
    plan.successor && h('p', `${nodeName(member(plan.successor))} will become the leader.`),
    plan.warnings.map(warning => h('div', { key: warning.kind }, notice('warning', withNames(warning.text)))),
    plan.refusal && notice('error', h('p', { role: 'alert' }, withNames(plan.why ?? plan.refusal))),
    isRemoval &&
      plan.tolerance_after < plan.tolerance_now &&
      !plan.refusal &&
      h('p.quiet', 'To keep the current fault tolerance, add another node first.'),
  ];
}

/**
 * Previews a membership change and makes it if the user confirms.
 * @param {Verb} verb
 * @param {import('../core/live.js').Member} node
 */
export function changeMember(verb, node) {
  const name = nodeName(node);
  const { title, action, done, text } = words[verb];
  const preview = new Preview(
    () => post('/api/v1/members', { [verb]: [node.id] }, { query: { dry_run: true } }),
    (/** @type {Plan} */ plan) => plan.refusal === null,
  );

  return ask({
    title: named(title, name),
    body: redraw => {
      preview.changed = redraw;
      const { plan, failure } = preview;
      return [
        h('p', text),
        plan
          ? planTable(plan, verb === 'remove')
          : failure
            ? notice('error', h('p', { role: 'alert' }, withNames(failure)))
            : h('p.quiet', { 'aria-busy': 'true' }, 'Previewing the change…'),
        h(
          'details',
          h('summary', 'Equivalent CLI command'),
          command(`graft member ${verb} ${node.name || node.address || node.id} -c ${here()}`),
        ),
      ];
    },
    action: named(action, name),
    isReady: () => preview.isReady,
    isDangerous: verb === 'remove',
    typed: verb === 'remove' ? name : undefined,
    act: async signal => {
      try {
        const expected = /** @type {Plan} */ (preview.plan).expected;
        const change = { [verb]: [node.id], expected, ...(verb === 'remove' ? { stop_removed: true } : {}) };
        await post('/api/v1/members', change, { signal, timeout: 30000 });
      } catch (error) {
        if (error instanceof ApiError && error.status === 409) {
          preview.restart();
          throw new Error('Cluster membership has changed. Review the updated preview above, then try again.');
        }

        throw error;
      }

      tell(named(done, name));
    },
  }).finally(() => preview.stop());
}

/**
 * Shows the dialog that transfers leadership to another voter.
 * @param {import('../core/live.js').Member} [first] The preselected target.
 */
export function transferLeadership(first) {
  const voters = (live.cluster?.nodes ?? []).filter(node => node.role === 'voter' && !node.leads);
  let chosen = first?.id ?? '';
  const body = () => (chosen ? { to: chosen } : undefined);
  const preview = new Preview(
    () => post('/api/v1/leader', body(), { query: { dry_run: true } }),
    (/** @type {{ to: string | null, why_not: string | null }} */ plan) => plan.why_not === null,
  );

  /** @param {string} id @param {string} name @param {string} hint */
  const choice = (id, name, hint) =>
    h(
      'label.check',
      { key: id },
      h('input', {
        type: 'radio',
        name: 'to',
        checked: chosen === id,
        onchange: () => {
          chosen = id;
          preview.restart();
        },
      }),
      h('span', name, h('span.quiet', ` ${hint}`)),
    );

  return ask({
    title: 'Transfer leadership',
    isLive: true,
    body: redraw => {
      preview.changed = redraw;
      const { plan, failure } = preview;
      return [
        h('p', 'Writes pause briefly during the transfer. No writes are lost.'),
        h(
          'fieldset',
          h('legend.unseen', 'New leader'),
          choice('', 'Choose automatically', !chosen && plan?.to ? `currently ${nodeName(member(plan.to))}` : ''),
          voters.map(node =>
            choice(
              node.id,
              nodeName(node),
              !node.reachable
                ? 'down'
                : slowestOf(node).lag
                  ? `${plural(slowestOf(node).lag ?? 0, 'entry', 'entries')} behind`
                  : 'up to date',
            ),
          ),
        ),
        plan?.why_not && notice('warning', withNames(plan.why_not)),
        failure && notice('error', h('p', { role: 'alert' }, withNames(failure))),
      ];
    },
    action: 'Transfer leadership',
    isReady: () => preview.isReady,
    act: async signal => {
      const { leader } = await post('/api/v1/leader', body(), { signal });
      tell(`${nodeName(member(leader))} is now the leader`);
    },
  }).finally(() => preview.stop());
}
