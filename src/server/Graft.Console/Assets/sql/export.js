// @ts-check
// Menus that copy or save rows.

import { databaseFlag } from '../core/api.js';
import { copy, showFailure, tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { plural } from '../core/format.js';
import { knownTables } from './data.js';
import { toCsv, toInsert, toJson, toMarkdown } from './formats.js';

/**
 * @typedef {import('./values.js').Value} Value
 * @typedef {{ columns: string[], rows: Value[][] }} Rows
 */

/**
 * @type {{ name: string, title: string, ending: string, write: (rows: Rows, table: string) => string,
 *   mark?: string }[]}
 * `mark`: a prefix for saved files.
 */
export const formats = [
  {
    name: 'CSV',
    title: 'For spreadsheets: text that looks like a formula is escaped with an apostrophe',
    ending: 'csv',
    write: ({ columns, rows }) => toCsv(columns, rows),
    // Without a byte order mark, Excel assumes a legacy encoding and shows `ZÃ¼rich`.
    mark: '\ufeff',
  },
  {
    name: 'CSV (raw)',
    title: 'For applications: formulas are not escaped',
    ending: 'csv',
    write: ({ columns, rows }) => toCsv(columns, rows, { keepsFormulas: true }),
  },
  {
    name: 'JSON',
    title: 'An array of objects',
    ending: 'json',
    write: ({ columns, rows }, table) => toJson(columns, rows, declaredTypes(table, columns)),
  },
  {
    name: 'Markdown',
    title: 'A table for documents or issues',
    ending: 'md',
    write: ({ columns, rows }) => toMarkdown(columns, rows),
  },
  {
    name: 'INSERT',
    title: 'SQL INSERT statements',
    ending: 'sql',
    write: ({ columns, rows }, table) => toInsert(columns, rows, table, generatedColumns(table)),
  },
];

/** @param {string} name */
const columnsOf = name => knownTables().find(each => each.name.toLowerCase() === name.toLowerCase())?.columns ?? [];

/** @param {string} table */
const generatedColumns = table => columnsOf(table).flatMap(column => (column.generated ? [column.name] : []));

/** @param {string} table @param {string[]} names */
const declaredTypes = (table, names) =>
  names.map(name => columnsOf(table).find(each => each.name === name)?.type ?? '');

/**
 * Renders a drop-down menu.
 * @param {string} name
 * @param {{ name: string, title?: string, act: () => void }[]} items
 */
export function menu(name, items) {
  const close = (/** @type {any} */ event) => {
    const details = event.currentTarget.closest('details');
    details.open = false;
    details.firstChild.focus();
  };
  return h(
    'details.menu',
    {
      key: name,
      onkeydown: (/** @type {KeyboardEvent} */ event) => event.key === 'Escape' && close(event),
      onfocusout: (/** @type {any} */ event) => {
        if (event.relatedTarget && !event.currentTarget.contains(event.relatedTarget)) {
          event.currentTarget.open = false;
        }
      },
    },
    h('summary.button.small', name),
    h(
      'div.menu-items',
      items.map(item =>
        h(
          'button.plain',
          {
            type: 'button',
            title: item.title,
            onclick: (/** @type {Event} */ event) => {
              close(event);
              item.act();
            },
          },
          item.name,
        ),
      ),
    ),
  );
}

/**
 * @param {string} table The name used in INSERT statements and in the file name.
 * @param {Rows} shown The rows to copy.
 * @param {() => Promise<Rows & { hasMore: boolean, error: string | null }>} all Loads the rows to save.
 */
export function exportMenus(table, shown, all) {
  return [
    menu(
      'Copy',
      formats.map(({ name, title, write }) => ({
        name,
        title,
        act: async () => {
          await copy(write(shown, table));
          tell(`Copied ${plural(shown.rows.length, 'row')}`);
        },
      })),
    ),
    menu(
      'Export',
      formats.map(({ name, title, ending, write, mark = '' }) => ({
        name,
        title,
        act: async () => {
          try {
            tell('Exporting…');
            const rows = await all();
            if (rows.error !== null || rows.hasMore) {
              throw new Error(rows.error ?? tooLarge(rows.rows.length));
            }

            save(`${table.replace(/[^\p{L}\p{N}_-]+/gu, '-')}.${ending}`, mark + write(rows, table));
            tell(`Exported ${plural(rows.rows.length, 'row')}`);
          } catch (error) {
            showFailure('Nothing was exported', error);
          }
        },
      })),
    ),
  ];
}

/** @param {number} rows The number of rows that fit. */
const tooLarge = rows =>
  `The result is too large for the browser, which stopped after ${plural(rows, 'row')}. Select fewer rows, or run ` +
  `graft sql${databaseFlag} --csv "QUERY" > rows.csv in a terminal.`;

/** @param {string} name @param {BlobPart} content */
export function save(name, content) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content]));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
