// @ts-check
// Formats query results as text for copying or saving.

import { quoteName } from './keywords.js';
import { bytesOf, hexOf, kindOf, literalOf, textOf } from './values.js';

/** @typedef {import('./values.js').Value} Value */

/**
 * Formats rows as RFC 4180 CSV. As in PostgreSQL, NULL is an empty field and an empty string is `""`.
 * @param {string[]} columns
 * @param {Value[][]} rows
 * @param {{keepsFormulas?: boolean}} [options] Spreadsheets evaluate text that starts with `=`, `+`, `-` or `@`.
 *     Such text is prefixed with an apostrophe unless `keepsFormulas` is set.
 */
export function toCsv(columns, rows, { keepsFormulas = false } = {}) {
  const field = (/** @type {string} */ text) => {
    const isFormula = !keepsFormulas && /^[=+\-@\t\r]/.test(text) && !/^[+-]?[\d.]+(e[+-]?\d+)?$/i.test(text);
    const safe = isFormula ? `'${text}` : text;
    return safe === '' || /[",\r\n]|^\s|\s$/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
  };
  const cell = (/** @type {Value} */ value) =>
    value === null ? '' : kindOf(value) === 'blob' ? `x'${textOf(value)}'` : field(textOf(value));
  const lines = [columns, ...rows].map(row => row.map(cell).join(','));
  return `${lines.join('\r\n')}\r\n`;
}

/**
 * Formats rows as a JSON array of objects. Integers keep all their digits even if a reader would round them. Blobs,
 * infinities and invalid UTF-8 stay wrapped in an object, so that an import can tell them from text.
 * @param {string[]} columns
 * @param {Value[][]} rows
 * @param {string[]} [types] The declared types of the columns.
 */
export function toJson(columns, rows, types = []) {
  const names = unique(columns).map(name => JSON.stringify(name));
  const lines = rows.map(row => `  {${row.map((value, i) => `${names[i]}: ${jsonOf(value, types[i])}`).join(', ')}}`);
  return lines.length > 0 ? `[\n${lines.join(',\n')}\n]\n` : '[]\n';
}

/** @param {Value} value @param {string} [type] */
function jsonOf(value, type = '') {
  // As a string, this text would be imported as one of PostgreSQL's blobs or numbers.
  if (
    typeof value === 'string' &&
    (/BLOB|BYTEA|BINARY(?!_)/i.test(type)
      ? /^\\x[\da-fA-F]*$/.test(value)
      : /INT|REAL|FLOA|DOUB|NUM|DEC|MONEY/i.test(type) && /^(-?Infinity|NaN)$/.test(value))
  ) {
    return JSON.stringify({ $text: btoa(value) });
  }

  if (value === null || typeof value !== 'object') {
    return JSON.stringify(value);
  }

  return '$integer' in value
    ? value.$integer
    : '$real' in value && !/Infinity/.test(value.$real)
      ? value.$real
      : JSON.stringify(value);
}

/**
 * Formats rows as a Markdown table, with numeric columns right-aligned.
 * @param {string[]} columns
 * @param {Value[][]} rows
 */
export function toMarkdown(columns, rows) {
  const cell = (/** @type {Value} */ value) =>
    value === null
      ? 'NULL'
      : textOf(value)
          .replace(/[\\|`*_<>[\]]/g, '\\$&')
          .replace(/\r?\n|\r/g, '<br>');
  const isNumber = (/** @type {number} */ column) =>
    rows.length > 0 &&
    rows.every(row => /null|integer|real/.test(kindOf(row[column]))) &&
    rows.some(row => row[column] !== null);
  const line = (/** @type {string[]} */ cells) => `| ${cells.join(' | ')} |\n`;
  return (
    line(columns.map(cell)) +
    line(columns.map((_, i) => (isNumber(i) ? '--:' : '---'))) +
    rows.map(row => line(row.map(cell))).join('')
  );
}

/**
 * Formats rows as INSERT statements of up to 500 rows each.
 * @param {string[]} columns
 * @param {Value[][]} rows
 * @param {string} table
 * @param {string[]} [generated] The table's generated columns, which accept no values.
 */
export function toInsert(columns, rows, table, generated = []) {
  const isStored = (/** @type {unknown} */ _, /** @type {number} */ i) => !generated.includes(columns[i]);
  const names = unique(columns).filter(isStored).map(quoteName);
  const head = `INSERT INTO ${quoteName(table)}(${names.join(', ')}) VALUES\n`;
  // An import rejects an empty SQL file, because a failed export leaves one.
  let text = rows.length === 0 ? '-- no rows\n' : '';
  for (let i = 0; i < rows.length; i += 500) {
    text += `${head}${rows
      .slice(i, i + 500)
      .map(row => `(${row.filter(isStored).map(literalOf).join(', ')})`)
      .join(',\n')};\n`;
  }

  return text;
}

/**
 * Makes names unique by adding suffixes. Result columns may share a name, but object properties can't.
 * @param {string[]} names
 */
export function unique(names) {
  /** @type {Set<string>} */
  const taken = new Set();
  return names.map(name => {
    let own = name;
    for (let i = 2; taken.has(own); i++) {
      own = `${name}_${i}`;
    }

    taken.add(own);
    return own;
  });
}

/**
 * Formats a value for a grid cell: on one line, truncated to `most` characters.
 * @param {Value} value
 * @param {number} [most]
 */
export function cellText(value, most = 300) {
  if (value === null) {
    return 'NULL';
  }

  if (typeof value === 'object' && '$blob' in value) {
    const bytes = /** @type {Uint8Array} */ (bytesOf({ $blob: value.$blob.slice(0, 32) }));
    const length = Math.floor((value.$blob.length * 3) / 4) - (/=*$/.exec(value.$blob)?.[0].length ?? 0);
    return `x'${hexOf(bytes.subarray(0, 16))}${length > 16 ? '…' : ''}' ${length.toLocaleString('en')} B`;
  }

  const text = textOf(value);
  return (text.length > most ? `${text.slice(0, most)}…` : text).replace(/\r?\n|\r/g, ' ⏎ ');
}
