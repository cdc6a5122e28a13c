// @ts-check
// Values in the API's `typing=lossless` encoding, which represents stored values exactly and also works for parameters.

/**
 * @typedef {null | number | string | {$integer: string} | {$real: string} | {$blob: string} | {$text: string}} Value
 * A number without a fraction is an integer. `$real` is a whole or infinite real; `$text` isn't valid UTF-8.
 * @typedef {'null' | 'integer' | 'real' | 'text' | 'blob'} Kind
 */

/** @param {Value} value @returns {Kind} */
export function kindOf(value) {
  return value === null
    ? 'null'
    : typeof value === 'string'
      ? 'text'
      : typeof value === 'number'
        ? Number.isInteger(value)
          ? 'integer'
          : 'real'
        : '$integer' in value
          ? 'integer'
          : '$real' in value
            ? 'real'
            : '$blob' in value
              ? 'blob'
              : 'text';
}

/** @param {Value} a @param {Value} b */
export const isSame = (a, b) =>
  a === b || (a !== null && typeof a === 'object' && JSON.stringify(a) === JSON.stringify(b));

/** @param {Value} value A `$blob` or `$text` to decode from base64; any other value yields null. */
export function bytesOf(value) {
  const base64 =
    value === null || typeof value !== 'object'
      ? undefined
      : '$blob' in value
        ? value.$blob
        : '$text' in value
          ? value.$text
          : undefined;
  return base64 === undefined ? null : Uint8Array.from(atob(base64), character => character.charCodeAt(0));
}

/** @param {Uint8Array} bytes @returns {Value} */
export function blobOf(bytes) {
  let text = '';
  for (let i = 0; i < bytes.length; i += 8192) {
    text += String.fromCharCode(...bytes.subarray(i, i + 8192));
  }

  return { $blob: btoa(text) };
}

/** @param {Uint8Array} bytes */
export const hexOf = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');

/**
 * Formats a value for an edit field, without quotes or other type markers.
 * @param {Value} value
 * @returns {string}
 */
export function textOf(value) {
  if (value === null) {
    return '';
  }

  if (typeof value !== 'object') {
    return String(value);
  }

  return '$integer' in value
    ? value.$integer
    : '$real' in value
      ? value.$real.replace('E+', 'e+')
      : '$blob' in value
        ? hexOf(/** @type {Uint8Array} */ (bytesOf(value)))
        : new TextDecoder().decode(/** @type {Uint8Array} */ (bytesOf(value)));
}

/**
 * Formats a value as an SQL literal.
 * @param {Value} value
 * @returns {string}
 */
export function literalOf(value) {
  if (typeof value === 'string') {
    // SQLite treats a NUL character as the end of the SQL text.
    const parts = value.split('\0').map(part => `'${part.replaceAll("'", "''")}'`);
    return parts.length > 1 ? `(${parts.join(' || char(0) || ')})` : parts[0];
  }

  if (value === null || typeof value === 'number') {
    return value === null ? 'NULL' : String(value);
  }

  if ('$integer' in value) {
    return value.$integer;
  }

  if ('$real' in value) {
    return value.$real.replace('Infinity', '9e999').replace('E+', 'e+');
  }

  const hex = `X'${hexOf(/** @type {Uint8Array} */ (bytesOf(value)))}'`;
  return '$blob' in value ? hex : `CAST(${hex} AS TEXT)`;
}

const integerMax = 2n ** 63n - 1n;

/**
 * Parses user input as a value of the given kind.
 * @param {string} text
 * @param {Kind} kind
 * @returns {{value: Value, problem?: undefined} | {problem: string, value?: undefined}}
 */
export function parse(text, kind) {
  switch (kind) {
    case 'null':
      return { value: null };
    case 'text':
      return { value: text };
    case 'blob': {
      const hex = text.replace(/\s+/g, '').replace(/^x'(.*)'$/i, '$1');
      return /^([0-9a-f]{2})*$/i.test(hex)
        ? { value: blobOf(Uint8Array.from(hex.match(/../g) ?? [], pair => parseInt(pair, 16))) }
        : { problem: 'A blob must be pairs of hexadecimal digits, such as 00ff.' };
    }

    case 'integer': {
      const digits = text.trim();
      if (!/^[+-]?\d+$/.test(digits)) {
        return { problem: 'An integer must be a whole number, such as 42 or -7.' };
      }

      const number = BigInt(digits.replace('+', ''));
      return number > integerMax || number < -integerMax - 1n
        ? { problem: 'An integer must be between -9223372036854775808 and 9223372036854775807.' }
        : { value: Number.isSafeInteger(Number(number)) ? Number(number) : { $integer: String(number) } };
    }

    case 'real': {
      const real = text.trim().replace(/^([+-]?)inf(inity)?$/i, '$1Infinity');
      if (!/^[+-]?(Infinity|(\d+\.?\d*|\.\d+)(e[+-]?\d+)?)$/i.test(real)) {
        return { problem: 'A real must be a number without commas, such as 3.14 or 1e6.' };
      }

      const number = Number(real);
      return {
        value: Number.isFinite(number) && !Number.isInteger(number) ? number : { $real: wholeReal(number) },
      };
    }
  }
}

/** @param {number} number Formatted as the API formats a `$real`. */
function wholeReal(number) {
  const text = Object.is(number, -0) ? '-0' : String(number);
  return /[.eI]/.test(text) ? text : `${text}.0`;
}

/**
 * Infers the storage class that SQLite would give this text in a column:
 * https://sqlite.org/datatype3.html#determination_of_column_affinity.
 * @param {string} text
 * @param {string} type The column's declared type.
 * @param {Kind} before The kind of the value being replaced.
 * @returns {Kind}
 */
export function guessKind(text, type, before) {
  const declared = type.toUpperCase();
  if (/CHAR|CLOB|TEXT/.test(declared) && !/INT/.test(declared)) {
    return 'text';
  }

  if (/BLOB|^$|^ANY$/.test(declared)) {
    const isStill = parse(text, before).problem === undefined && before !== 'null';
    return isStill ? before : declared === 'BLOB' && parse(text, 'blob').problem === undefined ? 'blob' : 'text';
  }

  const isReal = /REAL|FLOA|DOUB/.test(declared);
  if (text === '') {
    return isReal ? 'real' : /INT/.test(declared) ? 'integer' : 'text';
  }

  return !isReal && parse(text, 'integer').problem === undefined
    ? 'integer'
    : parse(text, 'real').problem === undefined
      ? 'real'
      : 'text';
}

/**
 * Returns a warning about storing text in a numeric column, which breaks sums and comparisons.
 * @param {string} text
 * @param {string} type The column's declared type.
 */
export function whyOddText(text, type) {
  if (!/INT|REAL|FLOA|DOUB|DEC|NUM/i.test(type)) {
    return undefined;
  }

  const advice = /^\s*-?\d+,\d+\s*$/.test(text) ? ` To store a number, enter ${text.trim().replace(',', '.')}.` : '';
  return `This column is numeric, but the value will be stored as text.${advice}`;
}

/** Whether an empty field means NULL for this column type. @param {string} type */
export const isNeverEmpty = type => !/CHAR|CLOB|TEXT|BLOB|^$|^ANY$/i.test(type);
