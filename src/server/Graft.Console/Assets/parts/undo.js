// @ts-check
// The backups page's panel that searches the archive for a write and previews its undo.

import { isCancelled, post, sentence } from '../core/api.js';
import { command, failure, notice, panel, table, when } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { count, plural } from '../core/format.js';

/**
 * @typedef {{ entry: number, time: string, user: string | null, statement: string }} Write
 * @typedef {{ writes: Write[], count: number, complete: boolean, warnings: string[] }} Found
 * @typedef {{ name: string, inserted: number, updated: number, already_restored: number, added: number,
 *   skipped: number, renumbered: number, recreated: boolean, omission: string | null, side_table: string | null,
 *   samples: string[], reasons: string[], new_rowids: string[], suspended_triggers: string[],
 *   maintained_tables: string[] }} TablePlan
 * @typedef {Write & { tables: TablePlan[], assumptions?: string[], changes: boolean, complete: boolean,
 *   command: string }} Plan
 */

const periods = [
  ['1', 'Last hour'],
  ['24', 'Last 24 hours'],
  ['168', 'Last 7 days'],
  ['', 'Whole archive'],
];

/**
 * @param {import('../core/page.js').Context} page
 * @returns {() => import('../core/dom.js').Child} Renders the panel.
 */
export function undoPanel(page) {
  const state = {
    text: '',
    hours: '24',
    error: '',
    found: /** @type {Found | null} */ (null),
    plan: /** @type {Plan | null} */ (null),
    running: /** @type {{ label: string, request: AbortController } | null} */ (null),
  };
  page.onLeave(() => state.running?.request.abort());

  /**
   * Returns the response, or null if the request failed.
   * @param {string} label @param {string} path @param {any} body
   */
  const run = async (label, path, body) => {
    const request = new AbortController();
    Object.assign(state, { running: { label, request }, error: '', plan: null });
    page.update();
    try {
      return await post(path, body, { signal: request.signal, timeout: 0 });
    } catch (error) {
      state.error = isCancelled(error) ? '' : sentence(error);
      return null;
    } finally {
      state.running = null;
    }
  };

  /** @param {Event} event */
  const search = async event => {
    event.preventDefault();
    if (!state.running) {
      const since = state.hours ? new Date(Date.now() - Number(state.hours) * 3600e3).toISOString() : null;
      state.found = await run('Searching the archive…', '/api/v1/archive/search', { text: state.text, since });
      page.update();
    }
  };

  /** @param {Write} write */
  const preview = async ({ entry }) => {
    state.plan = await run(`Planning the undo of entry ${count(entry)}…`, '/api/v1/archive/undo-plan', { entry });
    page.update();
  };

  return () =>
    panel(
      'Undo a write',
      h('p', 'Find an accidental delete or update in the archive, and preview its undo. Nothing is changed here.'),
      h(
        'form.filter-bar',
        { role: 'search', onsubmit: search },
        h('input', {
          type: 'search',
          name: 'text',
          maxlength: 1000,
          placeholder: 'SQL or a value',
          'aria-label': 'Text to find in the archive',
          value: state.text,
          oninput: (/** @type {any} */ event) => (state.text = event.target.value),
        }),
        h(
          'select',
          {
            name: 'period',
            'aria-label': 'Period to search',
            value: state.hours,
            onchange: (/** @type {any} */ event) => (state.hours = event.target.value),
          },
          periods.map(([value, name]) => h('option', { key: value, value }, name)),
        ),
        h('button', { type: 'submit', disabled: state.running !== null }, 'Search'),
      ),
      state.running &&
        h(
          'div.actions',
          h('span.quiet', { role: 'status' }, state.running.label),
          h('button.small', { type: 'button', onclick: () => state.running?.request.abort() }, 'Cancel'),
        ),
      state.error && notice('error', failure(state.error)),
      state.plan && showPlan(state.plan),
      state.found && showMatches(state.found, state.running ? null : preview),
    );
}

/** @param {Found} found @param {((write: Write) => void) | null} preview Null while a request is running. */
export function showMatches(found, preview) {
  return [
    found.warnings.length > 0 &&
      notice(
        'warning',
        found.warnings.map(text => h('p', text)),
      ),
    found.count > found.writes.length &&
      h('p.quiet', `Showing the newest ${count(found.writes.length)} of ${count(found.count)} matches.`),
    table({
      label: 'Matching writes',
      rows: found.writes,
      key: write => write.entry,
      empty: 'No matching writes found.',
      columns: [
        { name: 'Entry', isNumber: true, cell: write => count(write.entry) },
        { name: 'Time', cell: write => when(write.time) },
        { name: 'User', isExtra: true, cell: write => write.user ?? '–' },
        { name: 'Statement', isWide: true, cell: write => h('code', write.statement) },
        {
          name: '',
          cell: write =>
            h(
              'button.small',
              {
                type: 'button',
                disabled: !preview,
                'aria-label': `Preview undo of entry ${write.entry}`,
                onclick: () => preview?.(write),
              },
              'Preview undo',
            ),
        },
      ],
    }),
  ];
}

/** @param {Plan} plan */
export function showPlan(plan) {
  return h(
    'section.undo-plan',
    {
      key: plan.entry,
      'aria-label': 'Undo plan',
      tabindex: -1,
      created: (/** @type {HTMLElement} */ element) => requestAnimationFrame(() => element.focus()),
    },
    h('h3', `Undo of entry ${count(plan.entry)}`),
    h('p', h('code', plan.statement)),
    plan.tables.map(each => [h('h4', each.name), h('ul', effectsOn(each))]),
    (plan.assumptions ?? []).map(each => h('p', `Assumption: ${each}.`)),
    !plan.complete && notice('warning', 'The undo cannot restore everything that this write changed.'),
    plan.changes
      ? [h('p', 'To undo the write, run this command. It asks for confirmation:'), command(plan.command)]
      : h('p', 'There are no rows to restore.'),
  );
}

/** @param {TablePlan} plan */
function effectsOn(plan) {
  /** @param {number} rows @param {string} text @param {string[]} [details] */
  const item = (rows, text, details = []) =>
    rows > 0 &&
    h(
      'li',
      `${plural(rows, 'row')} ${text}`,
      details.length > 0 &&
        h(
          'ul',
          details.map(detail => h('li', h('code', detail))),
          rows > details.length && h('li.quiet', `and ${count(rows - details.length)} more`),
        ),
    );

  /** @param {string} text @param {string[]} names */
  const named = (text, names) => names.length > 0 && h('li', `${text}: ${names.join(', ')}`);
  return [
    plan.recreated && h('li', 'The dropped table will be created again'),
    plan.omission && h('li', plan.omission),
    item(
      plan.inserted + plan.updated,
      `will be restored (${count(plan.inserted)} deleted, ${count(plan.updated)} changed)`,
      plan.samples,
    ),
    item(plan.renumbered, 'will get a new rowid', plan.new_rowids),
    item(plan.skipped, `will be skipped${plan.side_table ? ` and copied to ${plan.side_table}` : ''}`, plan.reasons),
    item(plan.already_restored, 'already restored'),
    item(plan.added, 'inserted by the write will be kept'),
    named('Triggers whose writes are suspended', plan.suspended_triggers),
    named('Virtual tables that triggers will update', plan.maintained_tables),
  ];
}
