// @ts-check
// Parses CSV files, as written by hand or by spreadsheets, for import into a table.

import { checkEntries } from './ambiguity.js';
import { unique } from './formats.js';
import { quoteName } from './keywords.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').Change} Change
 * @typedef {{ name: string, type: 'INTEGER' | 'REAL' | 'TEXT' }} Column
 * @typedef {{ columns: Column[], rows: (string | null)[][], records: (string | null)[][], hasCommas: boolean,
 *   mayGroup: boolean, notes: string[] }} Sheet `records`: the rows, including the empty ones.
 * `mayGroup`: a point may separate thousands.
 * `hasCommas`: the decimal separator is a comma. `notes`: which cells become NULL, or keep a column from being numeric.
 */

/** @param {Uint8Array} bytes UTF-8, or UTF-16 with a byte order mark. Anything else is refused. */
export function decode(bytes) {
  const mark = (bytes[0] << 8) | bytes[1];
  const encoding = mark === 0xfffe ? 'UTF-16LE' : mark === 0xfeff ? 'UTF-16BE' : 'UTF-8';
  /** @param {string} text @param {string} character @param {string} problem */
  const refusal = (text, character, problem) =>
    new Error(
      `Line ${text.slice(0, text.indexOf(character)).split('\n').length} ${problem}. ` +
        'Save the file as UTF-8, or use graft import with --encoding.',
    );
  let text;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw refusal(new TextDecoder(encoding).decode(bytes), '\ufffd', `is not valid ${encoding}`);
  }

  if (text.includes('\0')) {
    throw refusal(text, '\0', 'contains a NUL character');
  }

  return text;
}

/** @param {string} text The first line holds the column names. @returns {Sheet} */
export function readSheet(text) {
  const separator = separatorOf(text);
  const entries = entriesOf(text, separator);
  const lines = entries.map(entry => entry.fields);
  const [names = [], ...rest] = lines.slice(lines.findIndex(hasValues));
  const records = rest.filter(row => hasValues(row) || row.length === names.length);
  const rows = records.filter(hasValues);
  const long = rows.findIndex(row => row.length > names.length);
  if (names.length === 0 || records.length === 0) {
    throw new Error('The file must contain a header line with column names and at least one row.');
  }

  if (long >= 0) {
    throw new Error(
      `Row ${long + 1} has ${rows[long].length} fields, but the header has only ${names.length}. ` +
        'Delete any title above the header, and quote the fields that contain a separator.',
    );
  }

  checkEntries(
    entries.filter(entry => hasValues(entry.fields)),
    separator,
    missing,
  );

  const hasCommas = separator === ';';
  /** @type {string[]} */
  const notes = [];
  const columns = unique(names.map((name, i) => name?.trim() || `column_${i + 1}`)).map((name, i) => {
    const { type, note } = typeOf(
      rows.map(row => row[i] ?? null),
      hasCommas,
    );
    note && notes.push(`Column ${name} ${note}.`);
    return { name, type };
  });
  const hasDecimalComma = (/** @type {string | null} */ field) => /^-?(0,\d+|\d+,(\d\d?|\d{4,}))$/.test(field ?? '');
  const mayGroup = hasCommas || (separator !== ',' && rows.some(row => row.some(hasDecimalComma)));
  return { columns, rows, records, hasCommas, mayGroup, notes };
}

/** @param {(string | null)[]} row */
const hasValues = row => row.some(field => field !== null);

/**
 * Returns the rows to import. Empty rows count only if the file may be an export of a table that allows a row of NULLs.
 * @param {Sheet} sheet @param {Table} [table]
 */
export function rowsOf({ columns, rows, records }, table) {
  const stored = table?.columns.filter(column => !column.generated && !column.hidden);
  return stored && columns.length >= stored.length && stored.every(each => !each.not_null && !each.key)
    ? records
    : rows;
}

/** @param {string} text The separator is the most frequent candidate in the first line, outside quotes. */
function separatorOf(text) {
  const line = (/^(?:"(?:[^"]|"")*"|[^"\r\n])*/.exec(text)?.[0] ?? '').replace(/"(?:[^"]|"")*"/g, '');
  const times = (/** @type {string} */ each) => line.split(each).length;
  return [',', ';', '\t', '|'].reduce((best, each) => (times(each) > times(best) ? each : best));
}

/** Returns the records. An unquoted empty field is null. @param {string} text @param {string} separator */
function entriesOf(text, separator) {
  /** @type {import('./ambiguity.js').Entry[]} */
  const rows = [];
  let [line, breaks] = [1, 0];
  /** @type {(string | null)[]} */
  let row = [];
  const plain = new RegExp(`[^\\r\\n${separator === '|' ? '\\|' : separator}]*`, 'y');
  const quoted = /"((?:[^"]|"")*)"/y;
  for (let at = 0; at < text.length;) {
    quoted.lastIndex = plain.lastIndex = at;
    const inQuotes = quoted.exec(text);
    plain.lastIndex = inQuotes ? quoted.lastIndex : at;
    const rest = plain.exec(text)?.[0] ?? '';
    if (inQuotes && rest.trim()) {
      throw new Error(
        `Line ${line} has text after a closing quote. Double the quotes inside a field, ` +
          'or use graft import with --no-quotes if the quotes are text.',
      );
    }

    breaks += inQuotes?.[1].match(/\r\n?|\n/g)?.length ?? 0;
    row.push(inQuotes ? inQuotes[1].replaceAll('""', '"') : rest || null);
    at = plain.lastIndex;
    const isEnd = text[at] !== separator;
    at += text.startsWith('\r\n', at) ? 2 : 1;
    if (!isEnd && at >= text.length) {
      row.push(null);
    }

    if (isEnd || at >= text.length) {
      rows.push({ line, fields: row });
      [row, line, breaks] = [[], line + breaks + 1, 0];
    }
  }

  return rows;
}

/** The common markers for a missing number, as in graft import. */
const missing = /^\s*(#?N\/A|NA|N\.A\.|<NA>|NaN|NULL|\\N|None|#[A-Z/0]+[!?]|[-–—.…*?:]+)\s*$/i;

/**
 * Returns a field as a JSON number, or null if it is something else. A number with a leading zero is a code, such as a
 * postal code, and so is one that would be rounded. Thousands separators count only in front of decimals.
 * @param {string} field @param {boolean} hasCommas
 */
function numberOf(field, hasCommas) {
  const swapped = hasCommas ? field.replace(/[.,]/g, mark => (mark === '.' ? ',' : '.')) : field;
  const text = /^-?[1-9]\d{0,2}(,\d{3})+\.\d+$/.test(swapped) ? swapped.replaceAll(',', '') : swapped;
  if (/^-?(0|[1-9]\d{0,17})$/.test(text)) {
    return text;
  }

  const digits = text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '');
  const stored = () => Number(text).toExponential(Math.max(digits.length - 1, 0));
  const isExact = () => stored().replace(/e.*|\D/g, '') === (digits || '0');
  return /^-?(0|[1-9]\d*)(\.\d+(e[-+]?\d+)?|e[-+]\d+)$/i.test(text) && digits.length <= 100 && isExact() ? text : null;
}

/** @param {(string | null)[]} fields @param {boolean} hasCommas @returns {{ type: Column['type'], note?: string }} */
function typeOf(fields, hasCommas) {
  const cell = (/** @type {string} */ field) => `“${field.slice(0, 40)}” in row ${fields.indexOf(field) + 1}`;
  const texts = fields.filter(field => field !== null);
  const values = texts.filter(text => !missing.test(text));
  const numbers = values.map(text => numberOf(text, hasCommas));
  const isInteger = (/** @type {string | null} */ number) => /^-?\d+$/.test(number ?? '');
  const type = numbers.every(isInteger) ? 'INTEGER' : 'REAL';
  const isRounded = (/** @type {string | null} */ number) =>
    type === 'REAL' && isInteger(number) && !Number.isSafeInteger(Number(number));
  const others = values.filter((_, i) => numbers[i] === null || isRounded(numbers[i]));
  if (values.length === 0 || others.length > 0) {
    const isNearly = 2 * others.length <= values.length || others.every(text => /^-?\d[\d.,]*$/.test(text));
    const note = isNearly && others[0] ? `is text because of ${cell(others[0])}; graft import has more options` : '';
    return { type: 'TEXT', note };
  }

  const marker = texts.find(text => missing.test(text));
  return { type, note: marker && `is numeric, so ${cell(marker)} and similar cells are imported as NULL` };
}

/**
 * Returns the kind of values that an existing column takes, by the same rules as graft import.
 * @param {string} declared The column's type. @param {Column['type']} found The type of the file's fields.
 * @param {(string | null)[]} fields
 */
function kindFor(declared, found, fields) {
  const isBoolean = (/** @type {string | null} */ field) => !field || missing.test(field) || booleanOf(field) !== null;
  return /CHAR|CLOB|TEXT/i.test(declared)
    ? 'TEXT'
    : /BLOB|BYTEA|BINARY(?!_)/i.test(declared)
      ? 'BLOB'
      : /BOOL/i.test(declared) || (/INT/i.test(declared) && fields.every(isBoolean))
        ? 'BOOLEAN'
        : found === 'TEXT' && /INT|REAL|FLOA|DOUB|NUM|DEC|MONEY/i.test(declared)
          ? 'NUMERIC'
          : found;
}

/**
 * Finds a field such as 1.250, which SQLite reads as 1.25, unless another field has a decimal point beyond doubt.
 * @param {(string | null)[]} fields
 */
function findAmbiguous(fields) {
  const isGrouped = (/** @type {string | null} */ field) => /^\s*[-+]?[1-9]\d{0,2}\.\d{3}\s*$/.test(field ?? '');
  const hasPoint = fields.some(field => /^-?\d*\.\d+$/.test(field ?? '') && !isGrouped(field));
  return hasPoint ? -1 : fields.findIndex(isGrouped);
}

/** @param {string} field */
const booleanOf = field =>
  /^\s*(t|true|y|yes|on)\s*$/i.test(field) ? '1' : /^\s*(f|false|n|no|off)\s*$/i.test(field) ? '0' : null;

/**
 * Converts a field to JSON. A blob becomes an array that contains its hexadecimal digits.
 * @param {string} field @param {string} kind @param {boolean} hasCommas
 */
function jsonOf(field, kind, hasCommas) {
  const text = JSON.stringify(field);
  switch (kind) {
    case 'TEXT':
      return text;
    case 'BLOB': {
      const match = /^(?:x'([\da-f]*)'|\\x([\da-f]*))$/i.exec(field);
      const hex = match?.[1] ?? match?.[2];
      return hex !== undefined && hex.length % 2 === 0 ? `["${hex}"]` : text;
    }

    case 'BOOLEAN':
      return booleanOf(field) ?? (field === '' || missing.test(field) ? 'null' : text);
    case 'NUMERIC':
      return /^[-+]?inf(inity)?$/i.test(field) ? `${field[0] === '-' ? '-' : ''}9e999` : text;
    default:
      return numberOf(field, hasCommas) ?? 'null';
  }
}

/**
 * Returns the statements that import the rows.
 * @param {Sheet} sheet @param {string} name @param {Table} [table] The existing table with this name, if any.
 * @returns {Change[]}
 */
export function storeSheet(sheet, name, table) {
  const rows = rowsOf(sheet, table);
  const targets = sheet.columns.flatMap((column, at) => {
    const same = table?.columns.find(each => each.name.trim().toLowerCase() === column.name.toLowerCase());
    if (table && !same) {
      throw new Error(`Table ${table.name} has no writable column named ${column.name}.`);
    }

    const fields = rows.map(row => row[at] ?? null);
    const type = same ? kindFor(same.type, column.type, fields) : column.type;
    const grouped = (type === 'NUMERIC' || type === 'REAL') && sheet.mayGroup ? findAmbiguous(fields) : -1;
    if (grouped >= 0 && !same?.generated) {
      throw new Error(
        `“${fields[grouped]}” in row ${grouped + 1} is ambiguous. Remove the point if it separates thousands, ` +
          'replace it with a comma if it separates decimals, or use graft import with --decimal.',
      );
    }

    const values = fields.map(field => (field === null ? 'null' : jsonOf(field, type, sheet.hasCommas)));
    return same?.generated ? [] : [{ name: (same ?? column).name, type, values }];
  });
  if (targets.length === 0) {
    throw new Error('The file contains only generated columns.');
  }

  const json = `[${rows.map((_, row) => `[${targets.map(({ values }) => values[row]).join()}]`).join()}]`;
  const selected = targets.map(({ type }, i) =>
    type === 'BLOB' ? `coalesce(unhex(value ->> '$[${i}][0]'), value ->> ${i})` : `value ->> ${i}`,
  );
  const change = (/** @type {string} */ sql, /** @type {string[]} */ parameters = []) => ({
    sql,
    parameters,
    text: sql,
  });
  return [
    ...(table
      ? []
      : [
          change(
            `CREATE TABLE ${quoteName(name)}(\n  ${targets
              .map(column => `${quoteName(column.name)} ${column.type}`)
              .join(',\n  ')}\n)`,
          ),
        ]),
    change(
      `INSERT INTO ${quoteName(table?.name ?? name)}(${targets.map(column => quoteName(column.name)).join(', ')})\n` +
        `SELECT ${selected.join(', ')}\nFROM json_each(?)`,
      [json],
    ),
  ];
}
