// @ts-check
// The history panel, from which earlier statements can be run again.

import { h } from '../core/dom.js';
import { ago } from '../core/format.js';

/** The search text, preserved across page navigation. */
let search = '';

/**
 * @param {import('./history.js').History} history
 * @param {import('../core/page.js').Context} page
 * @param {(sql: string) => void} take Puts a statement into the editor.
 */
export function historyList(history, page, take) {
  const entries = history.find(search);
  const change = (/** @type {() => void} */ act) => () => {
    act();
    page.update();
  };
  return h(
    'section.panel.history',
    { key: 'history', 'aria-label': 'History' },
    h(
      'header.panel-head',
      h('h2', 'History'),
      entries.some(entry => !entry.pinned) &&
        h(
          'button.small.plain',
          {
            type: 'button',
            title: 'Pinned statements are kept',
            onclick: change(() => history.clear()),
          },
          'Clear',
        ),
    ),
    h('input', {
      type: 'search',
      placeholder: 'Search',
      'aria-label': 'Search history',
      value: search,
      oninput: (/** @type {any} */ event) => {
        search = event.target.value;
        page.update();
      },
    }),
    entries.length === 0
      ? h(
          'p.quiet',
          search
            ? 'No statements match your search.'
            : 'Statements you run in this database are saved in this browser until you log out.',
        )
      : h(
          'ul',
          entries.slice(0, 100).map(entry =>
            h(
              'li',
              { key: entry.sql },
              h(
                'button.history-text',
                { type: 'button', title: entry.sql.slice(0, 1000), onclick: () => take(entry.sql) },
                h('code', entry.sql.slice(0, 200)),
                h('span.quiet', `${ago(entry.time)}${entry.ok ? '' : ' · failed'}`),
              ),
              h(
                'button.tool',
                {
                  type: 'button',
                  'aria-pressed': entry.pinned,
                  title: entry.pinned ? 'Unpin' : 'Pin',
                  'aria-label': `Pin: ${entry.sql.slice(0, 60)}`,
                  onclick: change(() => history.pin(entry.sql, !entry.pinned)),
                },
                entry.pinned ? '★' : '☆',
              ),
            ),
          ),
        ),
  );
}
