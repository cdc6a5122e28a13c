// @ts-check
// The metrics page: the serving node's measurements over the last few minutes.

import { get } from '../core/api.js';
import { heading, pending } from '../core/blocks.js';
import { h, memo } from '../core/dom.js';
import { clock, nodeName } from '../core/format.js';
import { live, onResync, servingNode } from '../core/live.js';
import { replace, to } from '../core/router.js';
import { chart, withUnit } from '../parts/chart.js';

/** @typedef {import('../parts/chart.js').Series} Series */

const ranges = { '1m': ['1 minute', 60], '5m': ['5 minutes', 300], '15m': ['15 minutes', 900] };

/**
 * Appends the live samples to the history fetched from the node.
 * @param {any} history @param {number} loadedAt
 * @param {typeof live.measurements} measurements
 * @param {number} room The maximum number of values per series.
 * @returns {Series[]}
 */
export function join(history, loadedAt, measurements, room) {
  const since = measurements.filter(each => each.at > loadedAt);
  return Object.entries(history.series).map(([name, { unit = '', title, values }]) => ({
    name,
    unit,
    title,
    values: [...values, ...since.map(each => each.now[name] ?? null)].slice(-room),
  }));
}

/** @type {import('../core/page.js').Create} */
export default function metrics(page) {
  const history = page.load(signal => get('/api/v1/metrics/history', { signal }));
  page.onLeave(onResync(history.reload));
  /** @type {number | null} */
  let cursor = null;

  /** @param {Record<string, string>} changes */
  const set = changes => {
    page.place.query = { ...page.place.query, ...changes };
    replace(to('metrics', page.place.query));
    page.update();
  };

  /** @param {number | null} at */
  const onCursor = at => {
    cursor = at;
    page.update();
  };

  const charts = memo(
    (
      /** @type {any} */ data,
      /** @type {number} */ until,
      /** @type {number} */ room,
      /** @type {boolean} */ isTable,
      /** @type {number | null} */ at,
    ) => {
      const all = join(data, history.at, live.measurements, room / data.interval);
      return isTable
        ? figures(all, until, data.interval)
        : h(
            'div.charts',
            { key: 'charts' },
            all.map(series =>
              h(
                'section.panel',
                { key: series.name, 'aria-label': series.title },
                chart(series, { until, interval: data.interval, cursor: at, onCursor }),
              ),
            ),
          );
    },
  );

  return {
    isLive: true,
    render() {
      const { range = '5m', as = '' } = page.place.query;
      const [, room] = /** @type {Record<string, any>} */ (ranges)[range] ?? ranges['5m'];
      const until = Math.max(history.at, live.measurements.at(-1)?.at ?? 0);
      return [
        heading(
          'Metrics',
          h('span.quiet', `Node ${nodeName(servingNode())}`),
          h(
            'select',
            {
              'aria-label': 'Time range',
              value: range,
              onchange: (/** @type {any} */ event) => set({ range: event.target.value }),
            },
            Object.entries(ranges).map(([value, [name]]) => h('option', { key: value, value }, name)),
          ),
          h(
            'button',
            {
              type: 'button',
              'aria-pressed': as === 'table',
              onclick: () => set({ as: as === 'table' ? '' : 'table' }),
            },
            as === 'table' ? 'Show charts' : 'Show as table',
          ),
        ),
        pending(history),
        history.data && charts(history.data, until, room, as === 'table', cursor),
        h(
          'p.quiet',
          'Prometheus can scrape all metrics of this node at ',
          h('a', { href: '../metrics' }, '/metrics'),
          '.',
        ),
      ];
    },
  };
}

/**
 * Renders the metrics as a table of up to 20 samples, newest first.
 * @param {Series[]} all @param {number} until @param {number} interval
 */
function figures(all, until, interval) {
  const length = all[0]?.values.length ?? 0;
  const step = Math.max(1, Math.ceil(length / 20));
  const moments = Array.from({ length: Math.ceil(length / step) }, (_, i) => length - 1 - i * step);
  return h(
    'section.panel',
    { key: 'table', 'aria-label': 'Metrics' },
    h(
      'div.table-room',
      h(
        'table',
        { 'aria-label': 'Metrics, newest first' },
        h(
          'thead',
          h(
            'tr',
            h('th', { scope: 'col' }, 'Time'),
            all.map(series => h('th.number', { key: series.name, scope: 'col' }, series.title)),
          ),
        ),
        h(
          'tbody',
          moments.map(i =>
            h(
              'tr',
              { key: i },
              h('th', { scope: 'row' }, clock(until - (length - 1 - i) * interval * 1000)),
              all.map(series => h('td.number', { key: series.name }, withUnit(series.values[i], series.unit))),
            ),
          ),
        ),
      ),
    ),
  );
}
