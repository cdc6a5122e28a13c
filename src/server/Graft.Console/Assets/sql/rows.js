// @ts-check
// Builds the SQL that reads a table page by page and modifies individual rows.

import { quoteName } from './keywords.js';
import { isBlank, tokenize, unquote } from './tokens.js';
import { isSame, literalOf } from './values.js';

/**
 * @typedef {import('./values.js').Value} Value
 * @typedef {{name: string, type: string, not_null: boolean, default: string | null, key: number, hidden: boolean,
 *   generated: boolean}} Column
 * @typedef {{columns: string[], table: string, to: string[], on_update: string, on_delete: string}} ForeignKey
 * As resolved by `withTargets`.
 * @typedef {{name: string, unique: boolean, origin: string, partial: boolean, columns: (string | null)[],
 *   sql: string | null}} Index
 * @typedef {{name: string, type: 'table' | 'view' | 'virtual' | 'shadow', sql: string, without_rowid: boolean,
 *   strict: boolean, columns: Column[], foreign_keys: ForeignKey[], indexes: Index[],
 *   triggers: {name: string, sql: string}[], rows?: number | null, rows_exact?: boolean,
 *   bytes?: number | null, missing?: string[]}} Table As returned by `/api/v1/schema`.
 * @typedef {{sql: string, parameters: Value[], text: string}} Change `text` has the values inlined, for display.
 * @typedef {{column: string, is: string, value: Value}} Filter `is` is one of `filters`
 * @typedef {{filters?: Filter[], search?: string}} Asked `search` matches any column.
 */

/**
 * Resolves each foreign key's table and columns to their declared names. SQL may omit the columns when referencing a
 * primary key, and may spell names in a different case.
 * @param {Table[]} tables
 * @returns {Table[]}
 */
export function withTargets(tables) {
  const isName = (/** @type {string} */ one, /** @type {string | null} */ other) =>
    one.toLowerCase() === other?.toLowerCase();
  return tables.map(table => ({
    ...table,
    foreign_keys: table.foreign_keys.map(key => {
      const target = tables.find(each => isName(each.name, key.table));
      const keys = (target?.columns ?? []).filter(each => each.key > 0).sort((a, b) => a.key - b.key);
      const to = key.to.map((name, i) =>
        name === null
          ? (keys[i]?.name ?? name)
          : (target?.columns.find(each => isName(each.name, name))?.name ?? name),
      );
      const columns = key.columns.map(name => table.columns.find(each => isName(each.name, name))?.name ?? name);
      return { ...key, columns, table: target?.name ?? key.table, to };
    }),
  }));
}

/** Returns the visible columns. Virtual tables may have hidden ones. */
export const shownColumns = (/** @type {Table} */ table) => table.columns.filter(column => !column.hidden);

/**
 * Returns the key that uniquely identifies a row: the primary key or the rowid.
 * @param {Table} table
 * @returns {{columns: string[], rowid: string | null} | null} Null if there is no such key.
 */
export function keyOf(table) {
  if (table.type === 'view' || table.type === 'shadow') {
    return null;
  }

  const columns = table.columns
    .filter(column => column.key > 0)
    .sort((a, b) => a.key - b.key)
    .map(column => column.name);
  if (table.without_rowid || isRowId(table)) {
    return { columns, rowid: null };
  }

  // The primary key of such a table may be NULL, even in several rows, so use the rowid:
  // https://sqlite.org/lang_createtable.html#the_primary_key.
  const taken = new Set(table.columns.map(column => column.name.toLowerCase()));
  const rowid = ['rowid', '_rowid_', 'oid'].find(name => !taken.has(name));
  return rowid ? { columns: [], rowid } : null;
}

/** Whether the primary key is an alias for the rowid. @param {Table} table */
export function isRowId(table) {
  const keys = table.columns.filter(column => column.key > 0);
  return (
    table.type === 'table' &&
    keys.length === 1 &&
    keys[0].type.toUpperCase() === 'INTEGER' &&
    !/\bINTEGER\s+PRIMARY\s+KEY\s+DESC\b/i.test(table.sql)
  );
}

/**
 * Returns why a table's rows can't be edited, or null if they can.
 * @param {Table} table
 */
export function whyNotEditable(table) {
  return table.type === 'view'
    ? "Views can't be edited here. Edit the underlying tables instead."
    : table.type === 'shadow'
      ? "This is a shadow table that stores a virtual table's data. It can't be edited here."
      : keyOf(table)
        ? null
        : "This table has no usable primary key and its columns shadow the rowid, so rows can't be identified. " +
          'Use the SQL editor to modify them.';
}

/** The filter operators and the SQL that each generates. */
export const filters = new Map([
  [
    'contains',
    (/** @type {string} */ name, /** @type {Value} */ value) =>
      `instr(${lowered(name, String(value))}, ${lowered('?', String(value))}) > 0`,
  ],
  ['is', (/** @type {string} */ name) => `${name} IS ?`],
  ['is not', (/** @type {string} */ name) => `${name} IS NOT ?`],
  ['is less than', (/** @type {string} */ name) => `${name} < ?`],
  ['is more than', (/** @type {string} */ name) => `${name} > ?`],
  ['is NULL', (/** @type {string} */ name) => `${name} IS NULL`],
  ['is not NULL', (/** @type {string} */ name) => `${name} IS NOT NULL`],
]);

/**
 * Builds the query for one page of rows. If the rowid is the key, the rowid is the first column.
 * @param {Table} table
 * @param {Asked & {sort?: string | null, descending?: boolean, limit: number, offset?: number}} options
 * @returns {Change}
 */
export function selectRows(table, { filters: asked, search, sort = null, descending = false, limit, offset = 0 }) {
  const key = keyOf(table);
  const names = [...(key?.rowid ? [key.rowid] : []), ...shownColumns(table).map(column => quoteName(column.name))];
  const where = conditionsOf(table, { filters: asked, search });
  const order = [
    ...(sort === null ? [] : [quoteName(sort) + (descending ? ' DESC' : '')]),
    ...(key ? (key.rowid ? [key.rowid] : key.columns.filter(name => name !== sort).map(quoteName)) : []),
  ];
  return statement([
    `SELECT ${names.join(', ')}\nFROM ${quoteName(table.name)}`,
    ...where,
    order.length > 0 ? `\nORDER BY ${order.join(', ')}` : '',
    `\nLIMIT ${limit}${offset > 0 ? ` OFFSET ${offset}` : ''}`,
  ]);
}

/**
 * Builds a query that counts the rows that `selectRows` would return without a limit.
 * @param {Table} table
 * @param {Asked} asked
 */
export const countRows = (table, asked) =>
  statement([`SELECT count(*) FROM ${quoteName(table.name)}`, ...conditionsOf(table, asked)]);

/**
 * Builds an SQL expression that lowercases text. SQLite's lower() handles only ASCII, so other letters are replaced
 * individually, and only if the search contains them.
 * @param {string} text An SQL expression. @param {string} search
 */
function lowered(text, search) {
  const others = [...new Set(search.toLowerCase())].filter(small => {
    const capital = small.toUpperCase();
    return small > '\x7f' && capital !== small && capital.toLowerCase() === small;
  });
  return others.reduce(
    (all, small) => `replace(${all}, ${literalOf(small.toUpperCase())}, ${literalOf(small)})`,
    `lower(${text})`,
  );
}

/** @param {Table} table @param {Asked} asked @returns {Part[]} */
function conditionsOf(table, { filters: asked = [], search = '' }) {
  const names = search === '' ? [] : shownColumns(table).map(column => quoteName(column.name));
  // SQLite functions accept at most 1,000 arguments.
  const parts = Array.from({ length: Math.ceil(names.length / 900) }, (_, i) => names.slice(i * 900, (i + 1) * 900));
  const found = parts.flatMap((part, i) => [
    i > 0 ? ' OR ' : '(',
    ...withValue(
      `instr(${lowered(`concat_ws(char(10), ${part.join(', ')})`, search)}, ${lowered('?', search)}) > 0`,
      search,
    ),
  ]);
  const conditions = [
    ...asked.map(({ column, is, value }) =>
      withValue(
        /** @type {(name: string, value: Value) => string} */ (filters.get(is))(quoteName(column), value),
        value,
      ),
    ),
    ...(found.length > 0 ? [[...found, ')']] : []),
  ];
  return conditions.flatMap((condition, i) => [i === 0 ? '\nWHERE ' : ' AND ', ...condition]);
}

/**
 * Builds an UPDATE that applies only if the row still has the values that were read.
 * @param {Table} table
 * @param {Map<string, Value>} seen The row's values by column, including the rowid if that is the key.
 * @param {Map<string, Value>} changes
 * @returns {Change}
 */
export function updateRow(table, seen, changes) {
  const sets = [...changes].flatMap(([name, value], i) => [`${i > 0 ? ', ' : ''}${quoteName(name)} = `, { value }]);
  return statement([`UPDATE ${quoteName(table.name)}\nSET `, ...sets, ...asSeen(table, seen)]);
}

/** Builds a DELETE that applies only if the row is unchanged. @param {Table} table @param {Map<string, Value>} seen */
export const deleteRow = (table, seen) => statement([`DELETE FROM ${quoteName(table.name)}`, ...asSeen(table, seen)]);

/**
 * Builds an INSERT. Omitted columns get their defaults.
 * @param {Table} table
 * @param {Map<string, Value>} values
 */
export function insertRow(table, values) {
  const head = `INSERT INTO ${quoteName(table.name)}`;
  return values.size === 0
    ? statement([`${head} DEFAULT VALUES`])
    : statement([
        `${head}(${[...values.keys()].map(quoteName).join(', ')})\nVALUES (`,
        ...[...values.values()].flatMap((value, i) => [i > 0 ? ', ' : '', { value }]),
        ')',
      ]);
}

/** Builds a query that rereads a row by its key. @param {Table} table @param {Map<string, Value>} seen */
export const findRow = (table, seen) =>
  selectWhere(table, byKey(/** @type {NonNullable<ReturnType<typeof keyOf>>} */ (keyOf(table)), seen));

/**
 * Builds a query whose rows have the layout that `rowOf` expects.
 * @param {Table} table @param {Part[]} where @param {number} [limit]
 */
export function selectWhere(table, where, limit) {
  const rowid = keyOf(table)?.rowid;
  const names = [...(rowid ? [rowid] : []), ...shownColumns(table).map(column => quoteName(column.name))];
  return statement([
    `SELECT ${names.join(', ')}\nFROM ${quoteName(table.name)}`,
    ...where,
    limit === undefined ? '' : `\nLIMIT ${limit}`,
  ]);
}

/**
 * Converts a row from `selectRows` to a map keyed by column name.
 * @param {Table} table
 * @param {Value[]} row
 * @returns {Map<string, Value>}
 */
export function rowOf(table, row) {
  const rowid = keyOf(table)?.rowid;
  const names = [...(rowid ? [rowid] : []), ...shownColumns(table).map(column => column.name)];
  return new Map(names.map((name, i) => [name, row[i]]));
}

/**
 * Returns the columns whose values changed since the row was read.
 * @param {Map<string, Value>} seen
 * @param {Map<string, Value>} now
 */
export const differences = (seen, now) =>
  [...seen].filter(([name, value]) => !isSame(value, now.get(name) ?? null)).map(([name]) => name);

/** @typedef {string | {value: Value}} Part */

/** @param {NonNullable<ReturnType<typeof keyOf>>} key @param {Map<string, Value>} seen @returns {Part[]} */
export const byKey = ({ columns, rowid }, seen) =>
  (rowid ? [rowid] : columns).flatMap((name, i) => [
    `${i === 0 ? '\nWHERE ' : '\n  AND '}${rowid ?? quoteName(name)} = `,
    { value: seen.get(name) ?? null },
  ]);

/** @param {Table} table @param {Map<string, Value>} seen @returns {Part[]} */
function asSeen(table, seen) {
  const key = /** @type {NonNullable<ReturnType<typeof keyOf>>} */ (keyOf(table));

  const collated = collatedColumns(table.sql);
  const others = shownColumns(table).filter(column => !column.generated && !key.columns.includes(column.name));
  return [
    ...byKey(key, seen),
    ...others.flatMap(({ name }) => {
      const value = seen.get(name) ?? null;
      return [
        `\n  AND ${quoteName(name)}${collated.has(name) && typeof value === 'string' ? ' COLLATE BINARY' : ''} IS `,
        { value },
      ];
    }),
  ];
}

/**
 * Returns the columns with an explicit collation, such as `COLLATE NOCASE`, under which different strings may be equal.
 * @param {string} sql The CREATE TABLE statement.
 */
function collatedColumns(sql) {
  /** @type {Set<string>} */
  const names = new Set();
  let [name, depth] = ['', 0];
  for (const token of tokenize(sql).filter(each => !isBlank(each))) {
    const word = sql.slice(token.start, token.end);
    depth += word === '(' ? 1 : word === ')' ? -1 : 0;
    if (depth === 1 && (word === '(' || word === ',')) {
      name = '';
    } else if (depth === 1 && name === '') {
      name = unquote(word);
    } else if (/^COLLATE$/i.test(word)) {
      names.add(name);
    }
  }

  return names;
}

/** @param {string} condition @param {Value} value @returns {Part[]} */
function withValue(condition, value) {
  const at = condition.lastIndexOf('?');
  return at < 0 ? [condition] : [condition.slice(0, at), { value }, condition.slice(at + 1)];
}

/** Formats a value as an SQL literal, truncating long ones. @param {Value} value */
function shortLiteral(value) {
  const literal = literalOf(value);
  return literal.length > 200 ? `${literal.slice(0, 100)}…' /* ${literal.length} characters */` : literal;
}

/** @param {Part[]} parts @returns {Change} */
function statement(parts) {
  const text = (/** @type {(value: Value) => string} */ say) =>
    parts.map(part => (typeof part === 'string' ? part : say(part.value))).join('');
  return {
    sql: text(() => '?'),
    parameters: parts.flatMap(part => (typeof part === 'string' ? [] : [part.value])),
    text: text(shortLiteral),
  };
}
