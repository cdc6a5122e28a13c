// @ts-check
// The tables page: the list of tables, and each table's rows and structure.

import '../sql/style.js';
import { focusHeading } from '../core/a11y.js';
import { heading, notice, pending, table as list } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { count, plural, size } from '../core/format.js';
import { Context } from '../core/page.js';
import { go, to } from '../core/router.js';
import { fetchTables } from '../sql/data.js';
import { importFile } from '../sql/importform.js';
import rows from '../sql/rowspage.js';
import { whyNotWrite } from '../sql/rights.js';
import structure from '../sql/structure.js';

/** @typedef {import('../sql/rows.js').Table} Table */

/** The list's filter and sort order, preserved while the user views a table. */
const shown = { search: '', order: 'name', hasInternal: false };

/** @type {import('../core/page.js').Create} */
export default function schema(page) {
  /** @type {Context | null} */
  let inner = null;
  /** @type {import('../core/page.js').View} */
  let view;
  let openedPath = '';

  const show = () => {
    const path = page.place.path.slice(1).join('\n');
    if (inner && path === openedPath) {
      inner.place = page.place;
      view.moved?.();
      return;
    }

    const isFirst = inner === null;
    inner?.leave();
    openedPath = path;
    inner = new Context(page.place, () => page.update());
    const [, name, part] = page.place.path;
    view = name === undefined ? tables(inner) : part === 'structure' ? structure(inner, name) : rows(inner, name);
    if (name !== undefined) {
      document.title = `${name} · Graft`;
    }

    if (!isFirst) {
      page.update();
      requestAnimationFrame(() => requestAnimationFrame(focusHeading));
    }
  };

  page.onLeave(() => inner?.leave());
  show();
  return { isLive: true, moved: show, render: () => h('div.page', { key: openedPath }, view.render()) };
}

/** @param {Context} page @returns {import('../core/page.js').View} */
function tables(page) {
  const quick = page.load(signal => fetchTables(signal));
  // Counting rows is slow in a large database, so the names are fetched separately and shown first.
  const sized = page.load(signal => fetchTables(signal, true));
  const change = (/** @type {Partial<typeof shown>} */ changes) => {
    Object.assign(shown, changes);
    page.update();
  };

  const take = async (/** @type {Table[]} */ all) => {
    const name = await importFile(all);
    name !== null && go(to('schema', name));
  };

  return {
    render() {
      const all = sized.data ?? quick.data;
      return [
        heading(
          'Tables',
          all &&
            whyNotWrite() === null &&
            h('button', { type: 'button', onclick: () => take(all) }, 'Import a CSV file'),
          all && all.length > 0 && h('a.button', { href: to('sql') }, 'New query'),
        ),
        all === null ? pending(quick) : all.some(table => !isInternal(table)) ? tableList(all, change) : nothing(),
      ];
    },
  };
}

/** @param {Table} table */
const isInternal = table => table.type === 'shadow' || table.name.startsWith('sqlite_');

/** @param {Table} table */
const isCounted = table => table.rows !== null && table.rows !== undefined;

/** @param {Table[]} all @param {(changes: Partial<typeof shown>) => void} change */
function tableList(all, change) {
  const words = shown.search
    .toLowerCase()
    .split(/\s+/)
    .filter(word => word);
  const fits = (/** @type {Table} */ table) =>
    words.every(
      word =>
        table.name.toLowerCase().includes(word) ||
        table.columns.some(column => column.name.toLowerCase().includes(word)),
    );
  const found = all
    .filter(table => (shown.hasInternal || !isInternal(table)) && fits(table))
    .sort((a, b) =>
      shown.order === 'size'
        ? (b.bytes ?? 0) - (a.bytes ?? 0)
        : shown.order === 'rows'
          ? (b.rows ?? 0) - (a.rows ?? 0)
          : a.name.localeCompare(b.name, undefined, { numeric: true }),
    );
  return [
    h(
      'div.filters',
      h('input', {
        type: 'search',
        placeholder: 'Search tables and columns',
        'aria-label': 'Search tables and columns',
        value: shown.search,
        oninput: (/** @type {any} */ event) => change({ search: event.target.value }),
      }),
      h(
        'label.check',
        h('span', 'Sort by'),
        h(
          'select',
          { onchange: (/** @type {any} */ event) => change({ order: event.target.value }) },
          ['name', 'rows', 'size'].map(order =>
            h('option', { value: order, selected: order === shown.order }, order),
          ),
        ),
      ),
      all.some(isInternal) &&
        h(
          'label.check',
          h('input', {
            type: 'checkbox',
            checked: shown.hasInternal,
            onchange: (/** @type {any} */ event) => change({ hasInternal: event.target.checked }),
          }),
          'Show internal tables',
        ),
    ),
    h(
      'section.panel',
      { 'aria-label': 'Tables' },
      list({
        label: 'Tables',
        empty: 'No tables or columns match your search.',
        rows: found,
        key: table => table.name,
        columns: [
          {
            name: 'Name',
            isWide: true,
            cell: table => [
              h('a', { href: to('schema', table.name) }, table.name),
              table.type !== 'table' && h('span.tag.beside', table.type),
            ],
          },
          {
            name: 'Rows',
            isNumber: true,
            // Views have no row count.
            cell: table => `${table.rows_exact === false && isCounted(table) ? 'about ' : ''}${count(table.rows)}`,
          },
          { name: 'Size', isNumber: true, title: 'Excluding indexes', cell: table => size(table.bytes) },
          {
            name: 'Columns',
            isNumber: true,
            cell: table => h('a', { href: to('schema', table.name, 'structure') }, count(table.columns.length)),
          },
          { name: 'Indexes', isNumber: true, cell: table => count(table.indexes.length) },
        ],
      }),
    ),
    h('p.quiet.small-text', found.length === all.length ? '' : `${plural(found.length, 'table')} shown.`),
  ];
}

function nothing() {
  const why = whyNotWrite();
  return notice(
    'info',
    h('p', h('strong', 'This database has no tables yet.')),
    why
      ? h('p', why)
      : [
          h('p', 'Restore an existing SQLite file, or create a table with SQL.'),
          h(
            'div.actions',
            h('a.button.primary', { href: to('backups') }, 'Restore an SQLite file'),
            h(
              'a.button',
              {
                href: to('sql', {
                  q: 'CREATE TABLE todo(\n  id INTEGER PRIMARY KEY,\n  text TEXT NOT NULL\n)',
                }),
              },
              'Create a table',
            ),
          ),
        ],
  );
}
