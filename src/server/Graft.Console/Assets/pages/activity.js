// @ts-check
// The activity page: the running writes and queries, and the open transactions, on all members.

import { del, get } from '../core/api.js';
import { heading, notice, panel, pending, table } from '../core/blocks.js';
import { ask } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { span } from '../core/format.js';
import { isReadOnly } from '../core/live.js';

/**
 * @typedef {{ id: string, node: string, kind: string, user: string, state: string, age: number, blocking: number,
 *   application?: string, sql: string | null }} Work
 * Times are in seconds. The SQL is null if the user may neither see nor cancel the work.
 */

/** @type {import('../core/page.js').Create} */
export default function activity(page) {
  const loaded = page.load(signal => get('/api/v1/activity', { signal }));
  page.poll(3000, loaded);

  /** @param {Work} work */
  const stop = work =>
    ask({
      title: `Stop this ${work.kind}?`,
      body: () => h('p', `The ${work.kind} will have no effect, and its client will get an error.`),
      action: `Stop ${work.kind}`,
      act: async signal => {
        await del('/api/v1/activity', { query: { id: work.id }, signal });
        loaded.reload();
      },
    });

  /** @param {Work[]} rows */
  const list = rows =>
    table({
      label: 'Running work',
      rows,
      key: work => work.id,
      empty: 'Nothing is running.',
      columns: [
        { name: 'ID', cell: work => h('code', work.id) },
        { name: 'Node', cell: work => work.node },
        { name: 'Kind', cell: work => work.kind },
        { name: 'User', cell: work => work.user },
        { name: 'Application', cell: work => work.application ?? '' },
        { name: 'State', cell: work => work.state },
        { name: 'Age', isNumber: true, cell: work => span(work.age) },
        { name: 'Blocking', isNumber: true, cell: work => (work.blocking > 0 ? span(work.blocking) : '') },
        { name: 'SQL', isWide: true, cell: work => (work.sql === null ? 'Hidden' : h('code', work.sql)) },
        {
          name: '',
          cell: work =>
            work.sql !== null &&
            !isReadOnly() &&
            h('button.small', { type: 'button', onclick: () => stop(work) }, 'Stop'),
        },
      ],
    });

  return {
    render: () => [
      heading('Activity'),
      pending(loaded),
      loaded.data?.unreported.length > 0 &&
        notice('info', h('p', `The list is incomplete: no response from ${loaded.data.unreported.join(', ')}.`)),
      loaded.data && panel('Writes, queries and transactions', list(loaded.data.activity)),
    ],
  };
}
