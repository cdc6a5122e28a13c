// @ts-check
// Shared page components: headings, copyable commands, error notices, and tables that become cards on phones.

import { sentence } from './api.js';
import { copy } from './dialog.js';
import { h } from './dom.js';
import { ago, moment } from './format.js';

/** @typedef {import('./dom.js').Child} Child */

/** @param {string} title @param {...Child} actions Controls shown to the right of the title. */
export function heading(title, ...actions) {
  return h('header.page-head', h('h1', title), h('div.page-actions', actions));
}

/** @param {string} title @param {...Child} children The content of the titled section. */
export function panel(title, ...children) {
  return h('section.panel', { 'aria-label': title }, h('h2', title), children);
}

/** @param {string} text A shell command, shown with a copy button. */
export function command(text) {
  return h(
    'div.command',
    h('code', text),
    h(
      'button.small',
      { type: 'button', 'aria-label': `Copy the command: ${text}`, onclick: () => copy(text) },
      'Copy',
    ),
  );
}

/**
 * Renders a message box with an icon for its level.
 * @param {'error' | 'warning' | 'info' | 'ok'} level
 * @param {...Child} children
 */
export function notice(level, ...children) {
  const signs = { error: '✕', warning: '!', info: 'i', ok: '✓' };
  return h(`div.notice.${level}`, h('span.sign', { 'aria-hidden': 'true' }, signs[level]), h('div', children));
}

/** @param {string} text The error message. In a long message, all but the first sentences are collapsed. */
export function failure(text) {
  const [head, rest = ''] = /^(.{80,}?\.)\s+(.{80,})$/s.exec(text)?.slice(1) ?? [text];
  return [h('p', { role: 'alert' }, head), rest && h('details', h('summary', 'More'), h('p', rest))];
}

/**
 * Renders the placeholder for data that is still loading or failed to load.
 * @param {import('./page.js').Loaded<any>} loaded
 * @returns {Child} Null if there is data and no error.
 */
export function pending(loaded) {
  const { data, error, isBusy, at, reload } = loaded;
  loaded.isShown = true;
  return error
    ? notice(
        'error',
        failure(sentence(error)),
        data !== null && h('p', `The data shown was last updated ${ago(at)}.`),
        h('button.small', { type: 'button', disabled: isBusy, onclick: reload }, 'Try again'),
      )
    : data === null
      ? h('p.quiet', { 'aria-busy': 'true' }, 'Loading…')
      : null;
}

/** @param {string | number | null | undefined} time Shown as a relative time, with the exact time in a tooltip. */
export function when(time) {
  return time === null || time === undefined
    ? '–'
    : h('time', { datetime: new Date(time).toISOString(), title: moment(time) }, ago(time));
}

/**
 * @template T
 * @typedef {object} Column
 * @property {string} name
 * @property {(row: T) => Child} cell
 * @property {boolean} [isNumber]
 * @property {boolean} [isWide] Fills the remaining width.
 * @property {boolean} [isExtra] Hidden on phones.
 * @property {string} [title]
 */

/**
 * Renders a table. On phones each row is a card: the first cell is the title, and the others are labeled with their
 * column name.
 * @template T
 * @param {{ label: string, columns: Column<T>[], rows: T[], key: (row: T) => string | number, empty?: string,
 *   onOpen?: (row: T) => void }} table
 */
export function table({ label, columns, rows, key, empty = 'Nothing here yet.', onOpen }) {
  if (rows.length === 0) {
    return h('p.quiet', { key: label }, empty);
  }

  /** @param {Column<T>} column */
  const style = column => [column.isNumber && 'number', column.isWide && 'wide', column.isExtra && 'extra'];
  return h(
    'div.table-room',
    { key: label },
    h(
      'table.cards',
      { 'aria-label': label },
      h(
        'thead',
        h(
          'tr',
          columns.map(column =>
            column.name ? h('th', { scope: 'col', class: style(column), title: column.title }, column.name) : h('td'),
          ),
        ),
      ),
      h(
        'tbody',
        rows.map(row =>
          h(
            'tr',
            { key: key(row), class: onOpen && 'opens', onclick: onOpen && (() => onOpen(row)) },
            columns.map((column, i) =>
              h(
                i === 0 ? 'th' : 'td',
                {
                  scope: i === 0 ? 'row' : undefined,
                  class: style(column),
                  'data-name': column.name,
                },
                column.cell(row),
              ),
            ),
          ),
        ),
      ),
    ),
  );
}
