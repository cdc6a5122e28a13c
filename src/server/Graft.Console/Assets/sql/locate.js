// @ts-check
// Locates an error in a statement from SQLite's error message.

import { isBlank, tokenize, unquote } from './tokens.js';

// Error messages that name the offending identifier.
const missing = [
  /^no such (?:column|table|function|index|view|trigger|collation sequence): (.+)$/s,
  /^(?:ambiguous column name|misuse of aggregate): (.+)$/s,
  /^table .+ has no column named (.+)$/s,
  /^wrong number of arguments to function (.+)\(\)$/s,
];

/**
 * Returns the range that an error message refers to, or null if it can't be determined.
 * @param {string} sql
 * @param {string} message
 * @param {(sql: string) => Promise<string | undefined>} errorOf Returns SQLite's error for the given SQL.
 * @returns {Promise<{start: number, end: number} | null>}
 */
export async function locate(sql, message, errorOf) {
  const tokens = tokenize(sql).filter(token => !isBlank(token));
  const near = /^(?:near|unrecognized token:) "(.*)"(?:: syntax error)?$/s.exec(message)?.[1];
  const name = missing.map(look => look.exec(message)?.[1]).find(found => found !== undefined);
  const last = name?.split('.').at(-1)?.replace(/\(\)$/, '').toLowerCase();
  const found =
    message === 'incomplete input'
      ? tokens.slice(-1)
      : tokens.filter(token => {
          const text = sql.slice(token.start, token.end);
          return near !== undefined ? text === near : last !== undefined && unquote(text).toLowerCase() === last;
        });

  // The token may occur several times. Binary search for the shortest prefix that produces the same syntax error.
  let [first, end] = [0, near === undefined ? 0 : found.length - 1];
  while (first < end) {
    const middle = (first + end) >> 1;
    if ((await errorOf(sql.slice(0, found[middle].end))) === message) {
      end = middle;
    } else {
      first = middle + 1;
    }
  }

  return found.length > 0 ? { start: found[first].start, end: found[first].end } : null;
}
