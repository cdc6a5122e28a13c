// @ts-check
// Data access for the pages: lossless values, and only as many rows as are displayed.

import { ApiError, call, consolePrefix, get, post } from '../core/api.js';
import { live } from '../core/live.js';
import { parseLines } from './lines.js';
import { Writer } from './once.js';
import { withTargets } from './rows.js';

/**
 * @typedef {import('./values.js').Value} Value
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').Change} Change
 * @typedef {object} Result The result of a statement.
 * @property {string[]} columns Empty for a write that returns nothing.
 * @property {Value[][]} rows
 * @property {boolean} hasMore Whether more rows exist than were returned.
 * @property {string | null} error
 * @property {number | null} changed The number of rows that a write changed; null for a read.
 * @property {string | null} index The log index that a read observed, or the log index of a write.
 * @property {number} began Milliseconds until the response started.
 * @property {number} took Milliseconds until the response was complete.
 */

/** The read consistency levels, from the strongest to the one that works without a quorum. */
export const levels = [
  {
    name: 'linearizable',
    title: 'Linearizable',
    says: 'Sees every write acknowledged before the read started. Requires a quorum.',
    query: { level: 'linearizable' },
  },
  {
    name: 'lease',
    title: 'Lease',
    says: 'Faster than linearizable, with the same guarantee as long as all clocks run at about the same rate.',
    query: { level: 'weak' },
  },
  {
    name: 'bounded',
    title: 'Bounded (5 s)',
    says: 'May miss writes from the last 5 seconds. Usually served without contacting other nodes.',
    query: { level: 'none', freshness: '5s' },
  },
  {
    name: 'local',
    title: 'Stale',
    says: "Reads this node's local data, even without a quorum. Recent writes may be missing.",
    query: { level: 'none' },
  },
];

/** The selected consistency level, which applies to all pages until the console is closed. */
export const reading = { level: levels[0].name };

/** @param {string} name */
export const levelOf = name => levels.find(level => level.name === name) ?? levels[0];

/** The limits of a result that the browser holds in memory. */
export const allRows = 1_000_000;
const charactersMax = 64 << 20;

// The console ends a read at its own limits. The node's lower defaults would fail the query instead.
const unlimited = 2 ** 31 - 1;

const writer = new Writer({
  open: async () => (await post('/api/v1/sessions', undefined, { query: { lifetime: '1h' } })).session,
  wait: milliseconds => new Promise(done => setTimeout(done, milliseconds)),
});

/**
 * Reads up to `rowsMax` rows. The node stops the query at that limit, or when the signal is aborted.
 * @param {string | [string, ...Value[]]} statement
 * @param {{ rowsMax?: number, level?: string, signal?: AbortSignal, seconds?: number }} [options]
 * @returns {Promise<Result>}
 */
export async function read(statement, { rowsMax = 1000, level = reading.level, signal, seconds = 60 } = {}) {
  const start = performance.now();
  const response = await call('POST', '/db/query', {
    query: {
      typing: 'lossless',
      format: 'ndjson',
      max_rows: unlimited,
      max_bytes: unlimited,
      db_timeout: `${seconds}s`,
      timeout: '15s',
      ...levelOf(level).query,
    },
    body: [statement],
    timeout: 0,
    signal,
  });
  const began = performance.now() - start;
  const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
  const cancel = () => void reader.cancel();
  signal?.addEventListener('abort', cancel);
  try {
    signal?.throwIfAborted();
    const answer = await parseLines(reader, rowsMax, charactersMax);
    signal?.throwIfAborted();
    return {
      ...answer,
      changed: null,
      index: response.headers.get('X-Graft-Index')?.split('.').at(-1) ?? null,
      began,
      took: performance.now() - start,
    };
  } finally {
    signal?.removeEventListener('abort', cancel);
    cancel();
  }
}

/**
 * Reads rows, and throws if the statement fails.
 * @param {Change} change
 * @param {Parameters<typeof read>[1]} [options]
 */
export async function readChange({ sql, parameters }, options) {
  const result = await read([consolePrefix + sql, ...parameters], options);
  if (result.error !== null) {
    throw new ApiError(result.error, 200);
  }

  return result;
}

/**
 * Runs a batch that contains writes. The batch is atomic, even if it has its own BEGIN and COMMIT.
 * @param {(string | [string, ...Value[]])[]} statements
 * @param {{ signal?: AbortSignal }} [options]
 * @returns {Promise<Result[]>} Up to the first error. If the commit fails, its error follows the statements' results.
 * @throws {ApiError} Also if the node rejects the batch as a whole.
 */
export async function write(statements, { signal } = {}) {
  const start = performance.now();
  const send = (/** @type {object} */ more) =>
    writer.write(key =>
      call('POST', '/db/execute', {
        query: { typing: 'lossless', all_results: true, transaction: true, timeout: '30s', ...more },
        headers: { 'Idempotency-Key': key },
        body: statements,
        timeout: 0,
        signal,
      }),
    );
  let response = await send({});
  let answer = await response.json();
  if (answer.results?.some((/** @type {any} */ each) => /the request is too expensive/.test(each.error))) {
    // Retry with a larger budget. A write of more than ten million steps waits until no other such write is running.
    response = await send({ step_budget: 100_000_000, timeout: '120s' });
    answer = await response.json();
  }

  if (answer.error) {
    throw new ApiError(answer.error, 200);
  }

  const took = performance.now() - start;
  return (answer.results ?? []).map((/** @type {any} */ each) => ({
    columns: each.columns ?? [],
    rows: each.values ?? [],
    hasMore: false,
    error: each.error ?? null,
    changed: each.columns ? null : (each.rows_affected ?? 0),
    index: response.headers.get('X-Graft-Index')?.split('.').at(-1) ?? null,
    began: took,
    took,
  }));
}

/**
 * Applies one change, and throws if it is rejected.
 * @param {Change} change
 * @param {AbortSignal} [signal]
 * @returns {Promise<Result>}
 */
export const writeChange = async (change, signal) => (await writeChanges([change], signal))[0];

/**
 * Applies all changes atomically, and throws if any is rejected.
 * @param {Change[]} changes
 * @param {AbortSignal} [signal]
 */
export async function writeChanges(changes, signal) {
  const results = await write(
    changes.map(({ sql, parameters }) => [sql, ...parameters]),
    { signal },
  );
  const refused = results.find(result => result.error !== null);
  if (refused) {
    throw new ApiError(refused.error ?? '', 200);
  }

  return results;
}

/** @type {Table[]} The most recently fetched tables, for synchronous callers. */
let known = [];

export const knownTables = () => known;

/** @param {AbortSignal} [signal] @param {boolean} [withSizes] @returns {Promise<Table[]>} */
export async function fetchTables(signal, withSizes = false) {
  // Without a leader, the pages still list the tables, so that the user can choose a stale read of one.
  const query = { sizes: withSizes, ...levelOf(live.cluster?.leader === null ? 'local' : reading.level).query };
  const { tables, missing } = await get('/api/v1/schema', { signal, query, timeout: 30_000 });
  known = withTargets(tables).map(table => ({ ...table, missing }));
  return known;
}

/**
 * Fetches SQLite's query plan for a statement.
 * @param {string} sql
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ plan?: { id: number, parent: number, detail: string }[], error?: string }>}
 */
export const explain = (sql, signal) => post('/api/v1/plan', { sql }, { signal });
