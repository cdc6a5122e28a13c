// @ts-check
// Finds the rows that a deletion affects through foreign keys, and builds the statements that restore them.

import { plural } from '../core/format.js';
import { quoteName } from './keywords.js';
import { byKey, insertRow, keyOf, rowOf, selectWhere, updateRow } from './rows.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').ForeignKey} ForeignKey
 * @typedef {import('./rows.js').Change} Change
 * @typedef {import('./rows.js').Part} Part
 * @typedef {import('./values.js').Value} Value
 * @typedef {Map<string, Value>} Row
 * @typedef {{ table: Table, row: Row }} Found
 * @typedef {(change: Change, rowsMax: number, table: Table) => Promise<{ rows: Value[][], hasMore: boolean }>} Read
 * @typedef {object} Reach
 * @property {Found[]} deleted The row itself and the rows deleted by cascade.
 * @property {(Found & { columns: Set<string> })[]} detached Rows that remain but lose the reference in these columns.
 * @property {Found[]} preventing Rows that block the deletion.
 * @property {boolean} isWhole Whether the lists are complete and the deletion can be undone.
 * @property {string} [failure] The error message, if the referencing rows couldn't be read.
 */

/** The maximum number of rows that an undo restores. */
export const rowsMax = 1000;
const questionsMax = 100;

/**
 * Finds all rows affected by deleting one row.
 * @param {Table} table @param {Row} seen @param {Table[]} tables @param {Read} read
 * @returns {Promise<Reach>}
 */
export async function reachOf(table, seen, tables, read) {
  /** @type {Map<string, Found>} */
  const deleted = new Map([[idOf(table, seen), { table, row: seen }]]);
  /** @type {Map<string, Found & { columns: Set<string> }>} */
  const detached = new Map();
  /** @type {Map<string, Found>} */
  const preventing = new Map();
  let isWhole = true;
  const key = /** @type {NonNullable<ReturnType<typeof keyOf>>} */ (keyOf(table));
  // Each group is a condition that selects rows to be deleted. The list grows during iteration.
  const groups = [{ table, where: byKey(key, seen) }];
  let questions = 0;
  for (const group of groups) {
    for (const { other, key } of keysTo(group.table, tables)) {
      if (++questions > questionsMax || deleted.size > rowsMax || key.to.some(name => name === null)) {
        isWhole = false;
        continue;
      }

      const names = (/** @type {string[]} */ columns) => columns.map(quoteName).join(', ');
      const where = [
        `\nWHERE (${names(key.columns)}) IN (SELECT ${names(key.to)} FROM ${quoteName(group.table.name)}`,
        ...group.where,
        ')',
      ];
      const found = await read(selectWhere(other, where, rowsMax + 1), rowsMax + 1, other);
      isWhole &&= !found.hasMore && found.rows.length <= rowsMax;
      isWhole &&= keyOf(other) !== null && key.on_delete !== 'SET DEFAULT';
      let hasNew = false;
      for (const row of found.rows.map(values => rowOf(other, values))) {
        const id = idOf(other, row);
        if (key.on_delete === 'CASCADE') {
          hasNew ||= !deleted.has(id);
          deleted.set(id, { table: other, row });
        } else if (/^SET /.test(key.on_delete)) {
          const columns = new Set([...(detached.get(id)?.columns ?? []), ...key.columns]);
          detached.set(id, { table: other, row, columns });
        } else {
          preventing.set(id, { table: other, row });
        }
      }

      if (hasNew) {
        groups.push({ table: other, where });
      }
    }
  }

  const left = (/** @type {Map<string, any>} */ rows) =>
    [...rows].filter(([id]) => !deleted.has(id)).map(([, row]) => row);
  return {
    deleted: [...deleted.values()],
    detached: left(detached),
    preventing: left(preventing),
    isWhole: isWhole && deleted.size <= rowsMax,
  };
}

/** Describes the effects of a deletion in sentences. Returns none for an unreferenced row. @param {Reach} reach */
export function sentencesOf({ deleted, detached, preventing, isWhole, failure }) {
  return [
    failure !== undefined && "The referencing rows couldn't be checked, so more rows may be deleted or changed.",
    deleted.length > 1 &&
      `${isWhole ? '' : 'At least '}${plural(deleted.length, 'row')} will be deleted: ${countsOf(deleted)}.`,
    detached.length > 0 && `${countsOf(detached)} will no longer reference the deleted data.`,
    preventing.length > 0 &&
      `${countsOf(preventing)} still ${preventing.length === 1 ? 'references' : 'reference'} the data to be deleted. ` +
        `Delete or update ${preventing.length === 1 ? 'that row' : 'those rows'} first.`,
    !isWhole && "This deletion can't be undone, because not all related rows can be restored. Download a backup first.",
  ].filter(text => text !== false);
}

/** Says whether the deletion repeats the check, which covers only complete reads. @param {Reach} reach */
export const guaranteeOf = ({ isWhole }) =>
  isWhole
    ? 'The referencing rows are checked in the same transaction.'
    : 'The deletion may proceed even if the referencing rows have changed.';

/** Formats the row count per table: `1 row in customer, 2 rows in invoice`. @param {Found[]} rows */
export function countsOf(rows) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  rows.forEach(({ table: { name } }) => counts.set(name, (counts.get(name) ?? 0) + 1));
  return [...counts].map(([name, number]) => `${plural(number, 'row')} in ${name}`).join(', ');
}

/**
 * Returns the statements that undo the deletion, or null if no undo is possible.
 * @param {Reach} reach @returns {Change[] | null}
 */
export function undoOf({ deleted, detached, isWhole }) {
  return !isWhole
    ? null
    : [
        ...inOrder(deleted).map(({ table, row }) => {
          const computed = new Set(table.columns.filter(column => column.generated).map(column => column.name));
          return insertRow(table, new Map([...row].filter(([name]) => !computed.has(name))));
        }),
        ...detached.map(({ table, row, columns }) => {
          const without = new Map([...row].map(([name, value]) => [name, columns.has(name) ? null : value]));
          return updateRow(table, without, new Map([...row].filter(([name]) => columns.has(name))));
        }),
      ];
}

/** Sorts rows so that referenced (parent) rows come first. @param {Found[]} rows @returns {Found[]} */
function inOrder(rows) {
  const nameOf = (
    /** @type {string} */ table,
    /** @type {string[]} */ columns,
    /** @type {(Value | undefined)[]} */ at,
  ) => JSON.stringify([table, columns, at]);
  const wanted = new Map(
    rows.flatMap(({ table }) => table.foreign_keys).map(key => [nameOf(key.table, key.to, []), key]),
  );
  /** @type {Map<string, Found>} */
  const targets = new Map();
  for (const found of rows) {
    for (const { table, to } of wanted.values()) {
      if (table === found.table.name) {
        targets.set(
          nameOf(
            table,
            to,
            to.map(name => found.row.get(name)),
          ),
          found,
        );
      }
    }
  }

  /** @type {Set<Found>} */
  const begun = new Set();
  /** @type {Found[]} */
  const ordered = [];
  const add = (/** @type {Found} */ found) => {
    if (!begun.has(found)) {
      begun.add(found);
      for (const { table, columns, to } of found.table.foreign_keys) {
        const target = targets.get(
          nameOf(
            table,
            to,
            columns.map(name => found.row.get(name)),
          ),
        );
        target && add(target);
      }

      ordered.push(found);
    }
  };
  rows.forEach(add);
  return ordered;
}

/** @param {Table} table @param {Row} row */
function idOf(table, row) {
  const key = keyOf(table);
  const names = key?.rowid ? [key.rowid] : (key?.columns ?? [...row.keys()]);
  return JSON.stringify([table.name, ...names.map(name => row.get(name) ?? null)]);
}

/** Returns the foreign keys that reference a table. @param {Table} table @param {Table[]} tables */
const keysTo = (table, tables) =>
  tables.flatMap(other => other.foreign_keys.filter(key => key.table === table.name).map(key => ({ other, key })));
