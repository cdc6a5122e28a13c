// @ts-check
// Follows a script's transactions and savepoints: https://sqlite.org/lang_savepoint.html.

import { isBlank, tokenize, unquote } from './tokens.js';

/**
 * Returns the indexes of the statements that the script's own ROLLBACK or ROLLBACK TO undoes.
 * @param {import('./tokens.js').Statement[]} statements A script that ran without an error.
 */
export function undoneByScript(statements) {
  /** @type {Set<number>} */
  const undone = new Set();
  /** @type {{ name: string | null, from: number }[]} The transaction and its savepoints. */
  const open = [];
  statements.forEach(({ sql, verb }, i) => {
    if (verb === 'BEGIN' || verb === 'SAVEPOINT') {
      open.push({ name: verb === 'BEGIN' ? null : (wordsOf(sql).at(-1) ?? ''), from: i + 1 });
    } else if (/^(COMMIT|END|RELEASE|ROLLBACK)$/.test(verb)) {
      const words = wordsOf(sql);
      const isNamed = verb === 'RELEASE' || words.includes('to');
      const depth = isNamed ? open.findLastIndex(each => each.name === words.at(-1)) : 0;
      if (verb === 'ROLLBACK' && open[depth]) {
        for (let each = open[depth].from; each < i; each++) {
          undone.add(each);
        }
      }

      // ROLLBACK TO keeps its savepoint.
      open.splice(verb === 'ROLLBACK' && isNamed ? depth + 1 : depth);
    }
  });
  return undone;
}

/** @param {string} sql */
const wordsOf = sql =>
  tokenize(sql)
    .filter(token => !isBlank(token))
    .map(token => unquote(sql.slice(token.start, token.end)).toLowerCase());
