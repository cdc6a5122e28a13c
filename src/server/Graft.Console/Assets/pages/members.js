// @ts-check
// The members page: lists and changes cluster membership. Each change is previewed first.

import { heading, notice, panel } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { nodeName, plural } from '../core/format.js';
import { live, mayChange, watch } from '../core/live.js';
import { replace, to } from '../core/router.js';
import { alarmList } from '../parts/alarms.js';
import { verdict } from '../parts/health.js';
import { addNode } from '../parts/joining.js';
import { membersTable } from '../parts/members.js';
import { changeMember, transferLeadership } from '../parts/plan.js';

/** @type {import('../core/page.js').Create} */
export default function members(page) {
  // The palette and other pages open a dialog through the URL: #/members?do=add
  const start = () => {
    const wanted = page.place.query.do;
    if (wanted && live.cluster && mayChange('admin')) {
      delete page.place.query.do;
      replace(to('members'));
      wanted === 'add' ? addNode() : wanted === 'transfer' ? transferLeadership() : null;
    }
  };
  setTimeout(start);
  page.onLeave(watch(start)); // The login and the status may arrive after the page has opened.

  return {
    isLive: true,
    moved: start,
    render() {
      const cluster = live.cluster;
      const canChange = mayChange('admin');
      if (!cluster) {
        return [heading('Members'), h('p.quiet', { 'aria-busy': 'true' }, 'Loading members…')];
      }

      const { canLose, word } = verdict(cluster);
      const hasMajority = word !== 'No quorum' && word !== 'No leader';
      const { voters, needed } = cluster.quorum;
      return [
        heading(
          'Members',
          canChange &&
            h(
              'button',
              {
                type: 'button',
                disabled: !hasMajority || voters < 2,
                onclick: () => transferLeadership(),
              },
              'Transfer leadership',
            ),
          canChange &&
            h('button.primary', { type: 'button', disabled: !hasMajority, onclick: addNode }, 'Add a node'),
        ),
        !hasMajority &&
          notice(
            'error',
            h('p', 'Membership changes are unavailable until the cluster has a leader.'),
            h(
              'p',
              'If the unreachable nodes have lost their data, run ',
              h('code', 'graft help no-quorum'),
              ' for recovery steps.',
            ),
          ),
        panel(
          `${plural(voters, 'voter')}, quorum of ${needed}, tolerates ${plural(canLose, 'failure')}`,
          membersTable(cluster, canChange ? node => actions(node, hasMajority) : undefined),
          voters % 2 === 0 &&
            voters > 0 &&
            h(
              'p.quiet',
              `A cluster of ${voters} voters tolerates no more failures than a cluster of ${voters - 1}. ` +
                'Use an odd number of voters.',
            ),
        ),
        alarmList((cluster.alarms ?? []).filter(alarm => /^(down|behind|versions)\b/.test(alarm.id))),
      ];
    },
  };
}

/** @param {import('../core/live.js').Member} node @param {boolean} hasMajority */
function actions(node, hasMajority) {
  const name = nodeName(node);
  /** @param {string} text @param {() => void} act @param {string} [style] */
  const button = (text, act, style = '') =>
    h(
      `button.small${style}`,
      {
        key: text,
        type: 'button',
        disabled: !hasMajority,
        'aria-label': `${text} ${name}`,
        onclick: act,
      },
      text,
    );
  return h(
    'div.actions.row-actions',
    node.role === 'learner' && button('Promote', () => changeMember('promote', node)),
    node.role === 'voter' && !node.leads && node.reachable && button('Make leader', () => transferLeadership(node)),
    node.role === 'voter' && !node.leads && button('Demote', () => changeMember('demote', node)),
    button('Remove', () => changeMember('remove', node), '.danger-text'),
  );
}
