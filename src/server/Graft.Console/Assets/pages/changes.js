// @ts-check
// The row changes page: a live list of the latest changes, and the state of the webhooks.

import { ApiError, call, databaseFlag, get, sentence } from '../core/api.js';
import { command, failure, heading, notice, panel, table } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { clock } from '../core/format.js';
import { has, servingNode } from '../core/live.js';
import { literalOf } from '../sql/values.js';

/**
 * @typedef {Record<string, import('../sql/values.js').Value>} Row
 * @typedef {{ op: string, position?: number, table?: string, sql?: string, before?: Row, after?: Row, time?: string,
 *   code?: string, error?: string }} Item One line of `/api/v1/changes`.
 * @typedef {{ key: number, op: string, table: string, text: string, time?: string }} Shown
 * @typedef {{ name: string, state: string, url: string, copying?: boolean, error: string | null }} Webhook
 */

const off = 'Row changes are off. Turn them on with this command:';
const shownMax = 200;
const valueMax = 120;

/**
 * Summarizes a change. An update shows its first column, which usually identifies the row, and the changed columns.
 * @param {Item} item
 */
export function describe({ op, sql, before, after }) {
  /** @param {import('../sql/values.js').Value} value */
  const short = value => {
    const text = literalOf(value);
    return text.length > valueMax ? `${text.slice(0, valueMax)}…` : text;
  };
  if (sql === '') {
    return 'The SQL of this change requires the permission read:sqlite_master.';
  }

  return op === 'reset'
    ? 'The rows were replaced without individual changes.'
    : (sql ??
        Object.entries(after ?? before ?? {})
          .flatMap(([column, value], i) =>
            before && after && JSON.stringify(before[column]) !== JSON.stringify(value)
              ? [`${column}: ${short(before[column])} → ${short(value)}`]
              : before && after && i > 0
                ? []
                : [`${column}=${short(value)}`],
          )
          .join('  '));
}

/** @param {Response} response @returns {AsyncGenerator<Item>} */
export async function* readItems(response) {
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  try {
    let begun = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = chunk.value.split('\n');
      lines[0] = begun + lines[0];
      begun = /** @type {string} */ (lines.pop());
      for (const line of lines) {
        yield JSON.parse(line);
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** @type {import('../core/page.js').Create} */
export default function changes(page) {
  /** @type {Shown[]} */
  let shown = [];
  /** @type {Shown[] | null} The list as it was when the user paused it. */
  let paused = null;
  let keys = 0;
  let filter = '';
  let problem = '';
  let isConnected = false;
  let subscription = new AbortController();
  page.onLeave(() => subscription.abort());

  // Only administrators may list the webhooks. Other users don't see the panel.
  const webhooks = page.load(async signal => (has('admin') ? get('/api/v1/webhooks', { signal }) : null));
  page.poll(5000, webhooks);

  /** @param {AbortSignal} signal */
  const follow = async signal => {
    /** @type {number | undefined} */
    let from;
    while (!signal.aborted) {
      try {
        if ((await get('/status', { query: { key: 'store.sqlite3.changes' }, signal })) === false) {
          throw new Error(off);
        }

        const response = await call('GET', '/api/v1/changes', { query: { table: filter || null, from }, signal });
        /** @type {Shown[]} */
        let uncommitted = [];
        for await (const item of readItems(response)) {
          if (signal.aborted) {
            return;
          }

          isConnected = item.op !== 'error';
          problem = item.error ?? '';
          if (item.op === 'commit' || item.op === 'heartbeat') {
            const committed = uncommitted.reverse().map(each => ({ ...each, time: item.time }));
            shown = [...committed, ...shown].slice(0, shownMax);
            uncommitted = [];
            from = item.position;
          } else if (isConnected) {
            uncommitted.push({ key: keys++, op: item.op, table: item.table ?? '', text: describe(item) });
            uncommitted.splice(0, uncommitted.length - shownMax);
          }

          page.update();
        }
      } catch (error) {
        if (signal.aborted) {
          return;
        }

        problem = sentence(error);
        from = error instanceof ApiError && error.status === 410 ? undefined : from;
      }

      isConnected = false;
      page.update();
      await new Promise(resolve => setTimeout(resolve, 2000));
    }
  };

  const restart = () => {
    subscription.abort();
    subscription = new AbortController();
    [shown, paused, problem, isConnected] = [[], null, '', false];
    follow(subscription.signal);
    page.update();
  };
  restart();

  const togglePause = () => {
    paused = paused ? null : shown;
    page.update();
  };

  return {
    render() {
      /** @type {Webhook[]} */
      const hooks = webhooks.data?.webhooks ?? [];
      if (problem === off && hooks.length === 0) {
        return [heading('Row changes'), offNotice()];
      }

      const suggestion = /'(graft [^']+)'/.exec(problem)?.[1];
      return [
        heading('Row changes', h('button', { type: 'button', onclick: togglePause }, paused ? 'Resume' : 'Pause')),
        h('p.quiet', `The latest ${shownMax} changes since you opened this page, newest first.`),
        h(
          'div.filters',
          h('input', {
            type: 'search',
            placeholder: 'All tables',
            'aria-label': 'Table',
            onchange: (/** @type {any} */ event) => {
              filter = event.target.value.trim();
              restart();
            },
          }),
        ),
        problem === off
          ? offNotice()
          : problem && notice(suggestion ? 'info' : 'error', failure(problem), suggestion && command(suggestion)),
        panel(
          'Changes',
          table({
            label: 'Changes',
            rows: paused ?? shown,
            key: row => row.key,
            empty: isConnected ? 'Waiting for changes…' : 'Not connected.',
            columns: [
              { name: 'Time', cell: row => clock(row.time, true) },
              { name: 'Operation', cell: row => h('span.tag', row.op) },
              { name: 'Table', cell: row => row.table },
              { name: 'Values', isWide: true, cell: row => h('code', row.text) },
            ],
          }),
        ),
        hooks.length > 0 &&
          panel(
            'Webhooks',
            table({
              label: 'Webhooks',
              rows: hooks,
              key: hook => hook.name,
              columns: [
                { name: 'Name', cell: hook => hook.name },
                { name: 'State', cell: hook => (hook.copying ? `${hook.state}, copying rows` : hook.state) },
                { name: 'URL', cell: hook => hook.url },
                { name: 'Error', isWide: true, cell: hook => hook.error && h('span.error-text', hook.error) },
              ],
            }),
          ),
      ];
    },
  };
}

function offNotice() {
  const node = servingNode()?.address ?? location.host;
  return notice('info', h('p', off), command(`graft configuration set changes=on -c ${node}${databaseFlag}`));
}
