// @ts-check
// Alerts that need an operator's attention: the problem, the start time, the impact, and the command to run next.

import { command, notice, when } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { nodeName } from '../core/format.js';
import { live } from '../core/live.js';

/** @param {import('../core/live.js').Alarm[]} alarms */
export function alarmList(alarms) {
  return (
    alarms.length > 0 &&
    h(
      'section.alarms',
      { 'aria-label': 'Alerts' },
      alarms.map(alarm =>
        h(
          'div',
          { key: alarm.id },
          notice(
            alarm.level,
            h('p', h('strong', begin(alarm.what)), alarm.since && h('span.quiet', ' · ', when(alarm.since))),
            alarm.why && h('p', begin(alarm.why), !/[.!?]$/.test(alarm.why) && '.'),
            alarm.command && command(alarm.command),
            alarm.page && alarm.page !== '#/' && h('a', { href: alarm.page }, 'View details'),
          ),
        ),
      ),
    )
  );
}

/** @param {string} text The text to capitalize, unless the first word is a node name. */
function begin(text) {
  const isName = live.cluster?.nodes.some(node => text.startsWith(nodeName(node)));
  return isName ? text : text[0].toUpperCase() + text.slice(1);
}

/**
 * Returns the alerts that the health summary at the top of the overview doesn't already cover.
 * @param {import('../core/live.js').Alarm[]} alarms
 */
export function furtherAlarms(alarms) {
  const hasMajority = !alarms.some(alarm => alarm.id === 'no-quorum');
  return alarms.filter(
    ({ id }) => !/^no-(quorum|leader|tolerance)$/.test(id) && (hasMajority || !id.startsWith('down ')),
  );
}
