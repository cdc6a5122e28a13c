// @ts-check
// Tokenizes SQL and splits it into statements, following the rules of SQLite's tokenize.c.

import { keywords } from './keywords.js';

/**
 * @typedef {'space' | 'comment' | 'keyword' | 'name' | 'text' | 'blob' | 'number' | 'parameter' | 'operator'
 *   | 'wrong'} Kind
 * @typedef {{kind: Kind, start: number, end: number}} Token `wrong`: an illegal token, such as an unclosed string.
 */

// The token kinds and their patterns. Order matters: for example, a comment must match before a minus sign.
/** @type {[Kind | 'word', RegExp][]} */
const kinds = [
  ['space', /[ \t\n\f\r\uFEFF]+/],
  ['comment', /--[^\n]*|\/\*[^]*?(?:\*\/|$)/],
  ['blob', /[xX]'(?:[0-9a-fA-F]{2})*'/],
  ['text', /'[^']*(?:''[^']*)*'(?!')/],
  ['name', /"[^"]*(?:""[^"]*)*"(?!")|`[^`]*(?:``[^`]*)*`(?!`)|\[[^\]]*\]/],
  ['number', /0[xX][0-9a-fA-F_]+|(?:\d[\d_]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:[eE][+-]?\d[\d_]*)?/],
  ['parameter', /\?\d*|[:@#$][A-Za-z0-9_$\u0080-\uFFFF]+/],
  ['word', /[A-Za-z_\u0080-\uFFFF][A-Za-z0-9_$\u0080-\uFFFF]*/],
  ['operator', /->>|->|\|\||<=|<>|<<|>=|>>|==|!=|[-+*\/%&|~<>=(),;.]/],
  ['wrong', /['"`[][^]*|[^]/],
];

const pattern = new RegExp(kinds.map(([, look]) => `(${look.source})`).join('|'), 'y');
const letters = /[A-Za-z0-9_$\u0080-\uFFFF]+/y;

/**
 * Splits SQL into tokens that cover the text without gaps.
 * @param {string} sql
 * @returns {Token[]}
 */
export function tokenize(sql) {
  /** @type {Token[]} */
  const tokens = [];
  for (let start = 0; start < sql.length;) {
    pattern.lastIndex = start;
    const match = /** @type {RegExpExecArray} */ (pattern.exec(sql));
    let end = pattern.lastIndex;
    let kind = kinds[match.findIndex((group, i) => i > 0 && group !== undefined) - 1][0];
    letters.lastIndex = end;
    if (kind === 'word') {
      kind = keywords.has(match[0].toUpperCase()) ? 'keyword' : 'name';
    } else if (kind === 'number' && letters.test(sql)) {
      // SQLite treats 12abc as a single illegal token.
      [kind, end] = ['wrong', letters.lastIndex];
    }

    tokens.push({ kind, start, end });
    start = end;
  }

  return tokens;
}

/** @param {Token} token */
export const isBlank = token => token.kind === 'space' || token.kind === 'comment';

/**
 * Removes the quotes from an identifier.
 * @param {string} text
 */
export function unquote(text) {
  const quote = text[0];
  return quote === '['
    ? text.slice(1, -1)
    : quote === '"' || quote === '`' || quote === "'"
      ? text.slice(1, -1).replaceAll(quote + quote, quote)
      : text;
}

/**
 * @typedef {object} Statement
 * @property {string} sql Excludes the trailing semicolon and surrounding whitespace and comments.
 * @property {number} start The statement's offset in the text.
 * @property {number} end
 * @property {number} next The offset after the semicolon.
 * @property {string} verb The first word in upper case (including `EXPLAIN`); for WITH, the main statement's verb.
 * @property {boolean} writes Whether the statement may modify data. BEGIN and similar statements count as writes.
 */

/**
 * Splits SQL into statements. Semicolons between a trigger's BEGIN and END don't terminate a statement.
 * @param {string} text
 * @returns {Statement[]}
 */
export function split(text) {
  /** @type {Statement[]} */
  const statements = [];
  /** @type {Token[]} */
  let own = [];
  for (const token of tokenize(text)) {
    if (isBlank(token)) {
      continue;
    }

    if (text[token.start] === ';' && token.kind === 'operator' && !isInsideTrigger(text, own)) {
      if (own.length > 0) {
        statements.push(describe(text, own, token.end));
      }

      own = [];
    } else {
      own.push(token);
    }
  }

  if (own.length > 0) {
    statements.push(describe(text, own, text.length));
  }

  return statements;
}

/**
 * Returns the statement that contains an offset, or the last one if the offset is past them all.
 * @param {Statement[]} statements
 * @param {number} place
 */
export function statementAt(statements, place) {
  return statements.find(statement => place < statement.next) ?? statements.at(-1);
}

/** @param {string} text @param {Token} [token] */
const wordOf = (text, token) => (token ? text.slice(token.start, token.end).toUpperCase() : '');

/** @param {string} text @param {Token[]} own */
function isInsideTrigger(text, own) {
  let at = 0;
  if (wordOf(text, own[at]) === 'EXPLAIN') {
    at += wordOf(text, own[1]) === 'QUERY' ? 3 : 1;
  }

  if (wordOf(text, own[at]) !== 'CREATE') {
    return false;
  }

  at += /^TEMP(ORARY)?$/.test(wordOf(text, own[at + 1])) ? 2 : 1;
  return (
    wordOf(text, own[at]) === 'TRIGGER' && !(wordOf(text, own.at(-1)) === 'END' && wordOf(text, own.at(-2)) === ';')
  );
}

/** @param {string} text @param {Token[]} own @param {number} next @returns {Statement} */
function describe(text, own, next) {
  const start = own[0].start;
  const end = /** @type {Token} */ (own.at(-1)).end;
  const verb = verbOf(text, own);
  return { sql: text.slice(start, end), start, end, next, verb, writes: mayWrite(text, own, verb) };
}

/** @param {string} text @param {Token[]} own */
function verbOf(text, own) {
  const first = wordOf(text, own[0]);
  if (first !== 'WITH') {
    return first;
  }

  // Each common table expression ends with a parenthesis, and the verb follows the last one.
  for (let i = 1, depth = 0; i < own.length; i++) {
    const word = wordOf(text, own[i]);
    depth += word === '(' ? 1 : word === ')' ? -1 : 0;
    if (
      depth === 0 &&
      word === ')' &&
      /^(SELECT|VALUES|INSERT|REPLACE|UPDATE|DELETE)$/.test(wordOf(text, own[i + 1]))
    ) {
      return wordOf(text, own[i + 1]);
    }
  }

  return 'SELECT';
}

const tellingPragmas =
  /^(table_x?info|table_list|index_(list|x?info)|foreign_key_(list|check)|integrity_check|quick_check)$/i;

/** @param {string} text @param {Token[]} own @param {string} verb */
function mayWrite(text, own, verb) {
  if (verb === 'PRAGMA') {
    const at = own.findIndex(token => /^[=(]$/.test(wordOf(text, token)));
    return at > 0 && !tellingPragmas.test(text.slice(own[at - 1].start, own[at - 1].end));
  }

  return !/^(SELECT|VALUES|EXPLAIN)$/.test(verb);
}
