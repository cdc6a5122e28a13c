// @ts-check
// Describes a statement's effect on the data, for the warning shown before a write.

import { isBlank, tokenize, unquote } from './tokens.js';

/** @param {string} sql */
const wordsOf = sql =>
  tokenize(sql)
    .filter(token => !isBlank(token))
    .map(token => sql.slice(token.start, token.end));

/**
 * Returns the table whose rows a statement modifies, or null for other statements or if the table is uncertain.
 * @param {import('./tokens.js').Statement} statement
 */
export function targetOf({ sql, verb }) {
  if (!/^(INSERT|REPLACE|UPDATE|DELETE)$/.test(verb)) {
    return null;
  }

  const words = wordsOf(sql);
  const upper = words.map(word => word.toUpperCase());
  let at = upper.indexOf(verb) + 1;
  at += upper[at] === 'OR' ? 2 : 0;
  at += upper[at] === 'INTO' || upper[at] === 'FROM' ? 1 : 0;
  return unquote(words[words[at + 1] === '.' ? at + 2 : at] ?? '') || null;
}

/**
 * Returns a warning if a statement looks destructive; otherwise null.
 * @param {import('./tokens.js').Statement} statement
 */
export function dangerOf(statement) {
  const { sql, verb } = statement;
  const words = wordsOf(sql);
  const upper = words.map(word => word.toUpperCase());
  const target = targetOf(statement) ?? 'its table';
  if (verb === 'DELETE' && !upper.includes('WHERE')) {
    return `This DELETE has no WHERE clause and will delete all rows in ${target}.`;
  }

  if (verb === 'UPDATE' && !upper.includes('WHERE')) {
    return `This UPDATE has no WHERE clause and will update all rows in ${target}.`;
  }

  if (verb === 'DROP') {
    const name = unquote(words.at(-1) ?? '');
    return upper[1] === 'TABLE' ? `This will drop table ${name} and all its rows.` : `This will drop ${name}.`;
  }

  return verb === 'ALTER' && upper.includes('DROP') ? `This will drop a column and all its values.` : null;
}
