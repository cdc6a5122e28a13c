// @ts-check
// The slow statements page: the execution time and query plan of each SQL statement on this node.

import '../sql/style.js';
import { del, get, sentence } from '../core/api.js';
import { heading, notice, pending, when } from '../core/blocks.js';
import { ask } from '../core/dialog.js';
import { h, own } from '../core/dom.js';
import { count, latency, plural } from '../core/format.js';
import { mayChange } from '../core/live.js';
import { to } from '../core/router.js';
import { explain } from '../sql/data.js';
import { coloured } from '../sql/editor.js';
import { planTree } from '../sql/plan.js';
import { firstLine, planList } from '../sql/result.js';

/**
 * @typedef {{ sql: string, writes: boolean, count: number, errors: number, total: number, median: number, p99: number,
 *   longest: number, rows: number, last: string }} Cost Times are in seconds.
 */

const orders = {
  total: 'Total time',
  p99: 'Latency (p99)',
  count: 'Execution count',
  last: 'Last run',
};

/** @type {import('../core/page.js').Create} */
export default function statements(page) {
  let order = 'total';
  let search = '';
  let opened = '';
  /** @type {Map<string, import('../core/dom.js').Child>} */
  const plans = new Map();
  const loaded = page.load(signal => get('/api/v1/statements', { query: { order, count: 200 }, signal }));
  page.poll(10_000, loaded);

  /** @param {Cost} cost */
  const open = cost => {
    opened = opened === cost.sql ? '' : cost.sql;
    if (opened && !plans.has(opened)) {
      const { sql } = cost;
      plans.set(sql, h('p.quiet', 'Loading…'));
      explain(sql, page.signal)
        .then(
          ({ plan, error }) =>
            plans.set(
              sql,
              error
                ? h('p.quiet', `Query plan unavailable: ${error}.`)
                : plan?.length
                  ? planList(planTree(plan))
                  : h('p.quiet', 'This statement has no query plan.'),
            ),
          error => plans.set(sql, h('p.quiet', sentence(error))),
        )
        .then(() => page.update());
    }

    page.update();
  };

  const reset = () =>
    ask({
      title: 'Reset statement statistics on this node?',
      body: () => h('p', "This clears the collected statistics. Your data isn't affected."),
      action: 'Reset statistics',
      act: async signal => {
        await del('/api/v1/statements', { signal });
        loaded.reload();
      },
    });

  return {
    render() {
      /** @type {Cost[]} */
      const all = loaded.data?.statements ?? [];
      const words = search
        .toLowerCase()
        .split(/\s+/)
        .filter(word => word);
      const found = all.filter(cost => words.every(word => cost.sql.toLowerCase().includes(word)));
      const most = Math.max(...all.map(cost => cost.total), 1e-9);
      return [
        heading(
          'Slow statements',
          loaded.data && mayChange('admin') && h('button', { type: 'button', onclick: reset }, 'Reset statistics'),
        ),
        loaded.data &&
          h(
            'p.quiet',
            'Statements run on this node, with values replaced by ? placeholders. Collection started ',
            when(loaded.data.since),
            '. Each node keeps its own statistics. Writes are counted only on the leader.',
          ),
        h(
          'div.filters',
          h('input', {
            type: 'search',
            placeholder: 'Search',
            'aria-label': 'Search statements',
            value: search,
            oninput: (/** @type {any} */ event) => {
              search = event.target.value;
              page.update();
            },
          }),
          h(
            'select',
            {
              'aria-label': 'Sort by',
              onchange: (/** @type {any} */ event) => {
                order = event.target.value;
                loaded.reload();
              },
            },
            Object.entries(orders).map(([name, title]) =>
              h('option', { value: name, selected: name === order }, title),
            ),
          ),
        ),
        pending(loaded),
        loaded.data &&
          (found.length > 0
            ? h(
                'section.panel',
                { 'aria-label': 'Statements' },
                h(
                  'ul.costs',
                  found.map(cost => costView(cost, most, cost.sql === opened, open, plans)),
                ),
              )
            : notice(
                'info',
                h('p', search ? 'No statements match your search.' : 'No statements recorded on this node yet.'),
              )),
        loaded.data?.forgotten > 0 &&
          h(
            'p.quiet.small-text',
            `${plural(loaded.data.forgotten, 'statement was', 'statements were')} dropped because the list was full.`,
          ),
      ];
    },
  };
}

/**
 * @param {Cost} cost
 * @param {number} most
 * @param {boolean} isOpen
 * @param {(cost: Cost) => void} open
 * @param {Map<string, import('../core/dom.js').Child>} plans
 */
function costView(cost, most, isOpen, open, plans) {
  const rows = Math.round(cost.rows / Math.max(1, cost.count));
  const facts = [
    ['total time', latency(cost.total)],
    [cost.count === 1 ? 'execution' : 'executions', count(cost.count)],
    ['median', latency(cost.median)],
    ['p99', latency(cost.p99)],
    [rows === 1 ? 'row each' : 'rows each', count(rows)],
  ];
  return h(
    'li',
    { key: cost.sql },
    h(
      'button.cost',
      { type: 'button', 'aria-expanded': isOpen, onclick: () => open(cost) },
      h('code.one-line', firstLine(cost.sql)),
      h(
        'span.cost-facts',
        facts.map(([name, value]) => h('span', h('strong', value), ` ${name}`)),
        cost.writes && h('span.tag', 'write'),
        cost.errors > 0 && h('span.error-text', plural(cost.errors, 'error')),
      ),
      h('span.cost-bar', { style: { width: `${Math.max(0.3, (100 * cost.total) / most)}%` } }),
    ),
    isOpen &&
      h(
        'div.cost-more',
        own(cost.sql, () => ({ element: coloured(cost.sql) })),
        h('p.quiet.small-text', `Max latency ${latency(cost.longest)}, last run `, when(cost.last), '.'),
        plans.get(cost.sql),
        h('div.actions', h('a.button.small', { href: to('sql', { q: cost.sql }) }, 'Open in SQL editor')),
      ),
  );
}
