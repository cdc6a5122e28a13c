// @ts-check
// SQL syntax highlighting: splits text into pieces with one class each. Callers render them as text nodes.

import { isBlank, tokenize } from './tokens.js';
import { functions } from './keywords.js';

/** @typedef {{text: string, kind: string}} Piece `kind` is empty for unhighlighted text. */

/**
 * Splits SQL into consecutive pieces that cover the whole text.
 * @param {string} sql
 * @param {{start: number, end: number} | null} [mark] The range of an error, to underline.
 * @returns {Piece[]}
 */
export function highlight(sql, mark = null) {
  const tokens = tokenize(sql);
  /** @type {Piece[]} */
  const pieces = [];
  tokens.forEach((token, i) => {
    const kind =
      token.kind === 'name' && isCall(sql, tokens, i) ? 'function' : plain.has(token.kind) ? '' : token.kind;
    for (const [start, end, isMarked] of cut(token, mark)) {
      add(pieces, sql.slice(start, end), isMarked ? `${kind} error`.trim() : kind);
    }
  });
  return pieces;
}

const plain = new Set(['space', 'name', 'operator']);

/** @param {Piece[]} pieces @param {string} text @param {string} kind */
function add(pieces, text, kind) {
  const last = pieces.at(-1);
  if (last?.kind === kind) {
    last.text += text;
  } else {
    pieces.push({ text, kind });
  }
}

/** @param {string} sql @param {import('./tokens.js').Token[]} tokens @param {number} i */
function isCall(sql, tokens, i) {
  const next = tokens.slice(i + 1, i + 4).find(token => !isBlank(token));
  return (
    next !== undefined &&
    sql[next.start] === '(' &&
    functions.has(sql.slice(tokens[i].start, tokens[i].end).toLowerCase())
  );
}

/**
 * Splits a token into up to three parts, so that a mark can start or end inside it.
 * @param {{start: number, end: number}} token
 * @param {{start: number, end: number} | null} mark
 * @returns {[number, number, boolean][]}
 */
function cut(token, mark) {
  if (!mark || mark.end <= token.start || mark.start >= token.end) {
    return [[token.start, token.end, false]];
  }

  const [from, to] = [Math.max(mark.start, token.start), Math.min(mark.end, token.end)];
  /** @type {[number, number, boolean][]} */
  const parts = [
    [token.start, from, false],
    [from, to, true],
    [to, token.end, false],
  ];
  return parts.filter(([start, end]) => end > start);
}
