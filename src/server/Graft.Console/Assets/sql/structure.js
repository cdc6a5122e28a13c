// @ts-check
// The structure view of a table: the definition and the related tables.

import { notice, panel, pending, table as list } from '../core/blocks.js';
import { h, own } from '../core/dom.js';
import { to } from '../core/router.js';
import { fetchTables } from './data.js';
import { coloured } from './editor.js';
import { isRowId } from './rows.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').ForeignKey} ForeignKey
 */

/**
 * Renders the header shared by a table's pages.
 * @param {string} name
 * @param {'rows' | 'structure'} part
 * @param {...import('../core/dom.js').Child} actions
 */
export function tableHead(name, part, ...actions) {
  const tab = (/** @type {string} */ title, /** @type {string} */ href, /** @type {boolean} */ isHere) =>
    h('a', { href, 'aria-current': isHere ? 'page' : undefined }, title);
  return [
    h(
      'header.page-head',
      h('h1', h('a.parent', { href: to('schema') }, 'Tables'), ' ', name),
      h('div.page-actions', actions),
    ),
    h(
      'nav.parts',
      { 'aria-label': name },
      tab('Rows', to('schema', name), part === 'rows'),
      tab('Structure', to('schema', name, 'structure'), part === 'structure'),
    ),
  ];
}

/** @param {string} name */
export const noTable = name =>
  notice(
    'warning',
    h('p', `Table ${name} doesn't exist, or you don't have permission to read it.`),
    h('a.button', { href: to('schema') }, 'All tables'),
  );

/** @param {import('../core/page.js').Context} page @param {string} name @returns {import('../core/page.js').View} */
export default function structure(page, name) {
  const tables = page.load(signal => fetchTables(signal));
  return {
    render() {
      const table = tables.data?.find(each => each.name === name);
      return [
        tableHead(name, 'structure'),
        pending(tables),
        table && missingParts(table),
        tables.data && (table ? parts(table, tables.data) : noTable(name)),
      ];
    },
  };
}

/** @param {Table} table @param {Table[]} all */
function parts(table, all) {
  const keyOf = (/** @type {string} */ column) => table.foreign_keys.find(key => key.columns.includes(column));
  const referring = all.flatMap(other =>
    other.foreign_keys
      .filter(key => key.table.toLowerCase() === table.name.toLowerCase())
      .map(key => ({ other, key })),
  );
  return [
    panel(
      'Columns',
      list({
        label: 'Columns',
        rows: table.columns.filter(column => !column.hidden),
        key: column => column.name,
        columns: [
          { name: 'Name', cell: column => [h('code', column.name), column.key > 0 && h('span.tag.beside', 'key')] },
          { name: 'Type', cell: column => (column.type ? h('code', column.type) : 'any') },
          {
            name: 'Nullable',
            cell: column =>
              column.not_null || (column.key > 0 && (table.without_rowid || isRowId(table))) ? 'no' : 'yes',
          },
          {
            name: 'Default',
            cell: column =>
              column.generated ? 'generated' : column.default === null ? '–' : h('code', column.default),
          },
          { name: 'References', cell: column => reference(keyOf(column.name), column.name) },
        ],
      }),
    ),
    table.indexes.length > 0 &&
      panel(
        'Indexes',
        list({
          label: 'Indexes',
          rows: table.indexes,
          key: index => index.name,
          columns: [
            {
              name: 'Columns',
              isWide: true,
              cell: index => h('code', index.columns.map(column => column ?? '(expression)').join(', ')),
            },
            {
              name: 'Type',
              cell: index => [
                index.origin === 'pk' ? 'primary key' : index.unique ? 'unique' : 'index',
                index.partial && ', partial',
              ],
            },
            { name: 'Name', cell: index => h('code', { title: index.sql ?? undefined }, index.name) },
          ],
        }),
      ),
    referring.length > 0 &&
      panel(
        'Referenced by',
        list({
          label: 'Referenced by',
          rows: referring,
          key: ({ other, key }) => `${other.name} ${key.columns}`,
          columns: [
            {
              name: 'Table',
              cell: ({ other }) => h('a', { href: to('schema', other.name, 'structure') }, other.name),
            },
            { name: 'Columns', cell: ({ key }) => h('code', key.columns.join(', ')) },
            { name: 'On delete', cell: ({ key }) => onDelete(key) },
          ],
        }),
      ),
    table.triggers.map(trigger =>
      panel(
        `Trigger ${trigger.name}`,
        own(trigger.sql, () => ({ element: coloured(trigger.sql) })),
      ),
    ),
    table.sql &&
      panel(
        'SQL',
        own(table.sql, () => ({ element: coloured(table.sql) })),
      ),
  ];
}

/** @param {ForeignKey} key */
const onDelete = key =>
  key.on_delete === 'CASCADE'
    ? 'cascade'
    : key.on_delete === 'SET NULL'
      ? 'set NULL'
      : key.on_delete === 'SET DEFAULT'
        ? 'set default'
        : 'rejected while referenced';

/** @param {ForeignKey | undefined} key @param {string} column */
function reference(key, column) {
  const at = key?.to[key.columns.indexOf(column)];
  return key ? h('a', { href: to('schema', key.table, 'structure') }, `${key.table}${at ? `.${at}` : ''}`) : '–';
}

/**
 * Reports the parts of a table's schema that the node couldn't read, which would otherwise look empty.
 * @param {import('./rows.js').Table} table
 */
export function missingParts({ missing = [], columns }) {
  // The columns of tables, views and virtual tables are read separately, so only one kind may be affected.
  return missing
    .filter(part => columns.length === 0 || !/^[a-z ]+ columns/.test(part))
    .map(part => notice('error', h('p', { role: 'alert' }, `The node couldn't read the ${part}.`)));
}
