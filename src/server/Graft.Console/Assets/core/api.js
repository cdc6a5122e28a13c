// @ts-check
// HTTP client for the node that served this page. Failures become an ApiError with a human-readable message.

/**
 * @typedef {Record<string, string | number | boolean | null | undefined>} Query
 * @typedef {{ query?: Query, body?: any, signal?: AbortSignal, timeout?: number,
 *   headers?: Record<string, string> }} Options
 * `query`: URL parameters; true gives a parameter without a value, and false, null and undefined are omitted.
 * `body`: strings and files are sent as is, anything else as JSON. `timeout`: in ms, 15 s by default; 0 for none.
 */

/** Starts the queries that the console generates, so that the node leaves them out of its statement statistics. */
export const consolePrefix = '/* console */ ';

/** A failed request. `status` is 0 if no response arrived. */
export class ApiError extends Error {
  /** @param {string} message @param {number} status @param {Headers} [headers] */
  constructor(message, status, headers) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    /** Whether the node appears to be running. If so, it may still serve reads from its local data. */
    this.isThere = true;
    /** The outcome of a write: `rejected` means that nothing was applied, `unknown` that the write may have been. */
    this.outcome = headers?.get('X-Graft-Outcome') ?? null;
  }
}

/** @type {Set<() => void>} */
const loginWatchers = new Set();

/** @param {() => void} act Called for each response with status 401. */
export function onUnauthorized(act) {
  loginWatchers.add(act);
}

/** @param {string} path @param {Options} [options] @returns {Promise<any>} */
export const get = (path, options) => json('GET', path, options);

/** @param {string} path @param {any} [body] @param {Options} [options] @returns {Promise<any>} */
export const post = (path, body, options) => json('POST', path, { ...options, body });

/** @param {string} path @param {Options} [options] @returns {Promise<any>} */
export const del = (path, options) => json('DELETE', path, options);

/**
 * Sends a request and returns the raw response, for callers that need its headers or stream its body.
 * @param {string} method @param {string} path @param {Options} [options]
 * @returns {Promise<Response>} A response with a success status.
 */
export function call(method, path, options = {}) {
  return send(method, path, options, async response => response);
}

/**
 * Like `call`, but returns the body, which the timeout also covers.
 * @param {string} method @param {string} path @param {Options} [options]
 */
export function callForText(method, path, options = {}) {
  return send(method, path, options, response => response.text());
}

/**
 * @template T
 * @param {string} method @param {string} path @param {Options} options
 * @param {(response: Response) => Promise<T>} read Runs within the timeout.
 */
async function send(method, path, options, read) {
  const { body, signal, timeout = 15000 } = options;
  const isPlain = body === undefined || typeof body === 'string' || body instanceof Blob;
  const controller = new AbortController();
  const timer = timeout > 0 ? setTimeout(() => controller.abort(), timeout) : undefined;
  const stop = () => controller.abort();
  signal?.addEventListener('abort', stop);
  try {
    signal?.throwIfAborted();
    const response = await fetch(address(path, options.query), {
      method,
      body: isPlain ? body : JSON.stringify(body),
      headers: {
        'X-Graft': 'console',
        ...(isPlain ? {} : { 'Content-Type': 'application/json' }),
        ...options.headers,
      },
      signal: controller.signal,
      cache: 'no-store',
    });
    if (!response.ok) {
      throw new ApiError(await sentenceOf(response), response.status, response.headers);
    }

    return await read(response);
  } catch (error) {
    if (error instanceof ApiError) {
      if (error.status === 401 && !path.startsWith('/api/v1/login')) {
        loginWatchers.forEach(act => act());
      }

      throw error;
    }

    if (signal?.aborted) {
      throw error;
    }

    const noResponse = new ApiError(
      controller.signal.aborted
        ? `The request timed out after ${timeout / 1000} s. This node may be overloaded, or may have lost quorum.`
        : `Cannot reach this node (${location.host}). It may have stopped, or the network may be down.`,
      0,
    );
    noResponse.isThere = controller.signal.aborted;
    throw noResponse;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', stop);
  }
}

/** @param {unknown} error The error to test. A cancellation needs no error message. */
export function isCancelled(error) {
  return error instanceof DOMException && error.name === 'AbortError';
}

/** Hook that replaces node ids in server messages with node names. Set by the module that knows the names. */
export const names = { in: (/** @type {string} */ text) => text };

/** @param {unknown} error @returns {string} The message to display. */
export function sentence(error) {
  return names.in(error instanceof Error ? error.message : String(error));
}

/**
 * The named database that this tab shows; null for the default. It is in the URL so that links preserve it. Commands
 * to copy include the name, so invalid characters become `%`, which is harmless in a shell and matches no database.
 */
export const namedDatabase =
  new URLSearchParams(globalThis.location?.search).get('db')?.replace(/[^\w.-]/g, '%') || null;

/** The option that makes a suggested command act on this tab's database. */
export const databaseFlag = namedDatabase ? ` --database ${namedDatabase}` : '';

const databaseKey = 'graft database';

/** @returns {string | null} The database of a graft run application that this tab shows; null for the default. */
export function chosenDatabase() {
  try {
    return sessionStorage.getItem(databaseKey);
  } catch {
    // Storage may be blocked.
    return null;
  }
}

/** @param {string} name The database that this tab's data pages show from now on. */
export function chooseDatabase(name) {
  sessionStorage.setItem(databaseKey, name);
}

/**
 * Returns the URL of a server path relative to this page, because a proxy may serve `/ui/` under a path prefix.
 * @param {string} path The path as documented, such as `/api/v1/log`.
 * @param {Query} [query]
 */
export function address(path, query = {}) {
  const isOfData = /^\/(db\/|api\/v1\/(schema|plan)$)/.test(path);
  const isOfCluster = /^\/api\/v1\/(cluster|databases|events|leader|login|members|metrics|timeline)\b/.test(path);
  const database = isOfCluster ? null : (namedDatabase ?? (isOfData ? chosenDatabase() : null));
  const parts = Object.entries(/** @type {Query} */ ({ database, ...query }))
    .filter(([, value]) => value !== undefined && value !== null && value !== false)
    .map(
      ([name, value]) => encodeURIComponent(name) + (value === true ? '' : `=${encodeURIComponent(String(value))}`),
    );
  return `..${path}${parts.length > 0 ? '?' : ''}${parts.join('&')}`;
}

/** @param {string} method @param {string} path @param {Options} [options] */
async function json(method, path, options) {
  const text = await callForText(method, path, options);
  return text.length > 0 ? JSON.parse(text) : null;
}

/** @param {Response} response */
async function sentenceOf(response) {
  const text = (await response.text().catch(() => '')).trim();
  if (text.startsWith('{')) {
    try {
      const body = JSON.parse(text);
      return body.error ?? body.results?.find((/** @type {any} */ each) => each.error)?.error ?? text;
    } catch {
      return text;
    }
  }

  // Strip the default group's ID and the prefix that exists for rqlite clients. Don't capitalize the message, because
  // it may start with a name.
  return text
    ? text.replace(/^leader not found: /, '').replace(/ (of|for) g1\b/g, '')
    : response.status === 401
      ? 'Authentication required. Log in first.'
      : response.status === 404
        ? `This node's version of Graft does not support ${new URL(response.url).pathname}.`
        : `The node responded with HTTP status ${response.status} and no error message.`;
}
