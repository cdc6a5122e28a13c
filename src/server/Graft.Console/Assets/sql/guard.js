// @ts-check
// Makes a statement conditional on earlier reads. The node checks the conditions and writes in one transaction, so no
// lock is held while the user decides, and the request can be retried like any other.

import { quoteName } from './keywords.js';
import { rowOf } from './rows.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').Change} Change
 * @typedef {import('./values.js').Value} Value
 */

/** A longer value is compared by its length and this many bytes, to limit the size of the request. */
const bytesCompared = 1024;

/** Records reads, and the SQL conditions under which their results are still current. */
export class Guard {
  /** @type {{ sql: string, parameters: Value[] }[]} */
  #conditions = [];

  /** Requires that no foreign key is added or changed. @param {Table[]} tables The current schema. */
  watchForeignKeys(tables) {
    // A user who gets no definitions may not read sqlite_schema either.
    if (tables.some(table => table.sql)) {
      const known = tables.map(table => table.sql).filter(sql => /references/i.test(sql));
      this.#conditions.push({
        sql:
          "NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'table' AND substr(name, 1, 7) <> '_graft_' " +
          `AND instr(lower(sql), 'references') AND sql NOT IN (${known.map(() => '?').join(', ')}))`,
        parameters: known,
      });
    }
  }

  /**
   * Runs a query, and requires that its rows don't change. An incomplete result adds no condition.
   * @param {Table} table
   * @param {Change} query A query from `selectWhere`.
   * @param {number} limit The query's limit.
   * @param {(query: Change) => Promise<{ rows: Value[][], hasMore: boolean }>} run
   */
  async read(table, query, limit, run) {
    const fingerprinted = `SELECT ${fingerprintOf(table)} AS fingerprint, * FROM (${query.sql})`;
    const { rows, hasMore } = await run({ ...query, sql: fingerprinted });
    if (!hasMore && rows.length < limit) {
      const expected = rows.map(([fingerprint]) => fingerprint).sort();
      this.#conditions.push({
        sql: `(SELECT group_concat(fingerprint, ';' ORDER BY fingerprint) FROM (${fingerprinted})) IS ?`,
        parameters: [...query.parameters, expected.join(';') || null],
      });
    }

    return { rows: rows.map(row => row.slice(1)), hasMore };
  }

  /** Adds the conditions to a statement that ends with a WHERE clause. @param {Change} change @returns {Change} */
  protect(change) {
    const all = [change, ...this.#conditions];
    const sql = all.map(each => each.sql).join(' AND ');
    return { ...change, sql, parameters: all.flatMap(each => each.parameters) };
  }
}

/** Builds an expression that encodes a row in ASCII, which SQLite and JavaScript sort alike. @param {Table} table */
function fingerprintOf(table) {
  const values = [...rowOf(table, []).keys()]
    .map(quoteName)
    .map(
      name =>
        `iif(typeof(${name}) IN ('text', 'blob'), typeof(${name}) || octet_length(${name}) || ':' || ` +
        `hex(substr(CAST(${name} AS BLOB), 1, ${bytesCompared})), quote(${name}))`,
    );
  // SQLite limits both the arguments of a function and the depth of an expression.
  return Array.from(
    { length: Math.ceil(values.length / 100) },
    (_, i) => `concat_ws(',', ${values.slice(i * 100, (i + 1) * 100).join(', ')})`,
  ).join(" || ',' || ");
}
