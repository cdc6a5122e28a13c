// @ts-check
// Turns EXPLAIN QUERY PLAN output into a tree with a cost label on each step: https://sqlite.org/eqp.html.

/**
 * @typedef {'scan' | 'search' | 'sort' | 'build' | 'none'} Badge
 * @typedef {object} Step
 * @property {string} detail SQLite's description of the step.
 * @property {Badge} badge `scan` reads all rows, `search` uses an index, `sort` and `build` create a temporary table.
 * @property {string} meaning A plain-language explanation; empty if none is needed.
 * @property {Step[]} steps
 */

/** @type {[RegExp, Badge, (match: RegExpExecArray) => string][]} */
const meanings = [
  [/^SCAN (\d+ )?CONSTANT ROWS?$/, 'none', () => 'Uses constant values from the statement.'],
  [/^SCAN (\S+) VIRTUAL TABLE INDEX/, 'search', match => `Queries virtual table ${match[1]}.`],
  [
    /^SCAN (.+) USING COVERING INDEX (.+)$/,
    'scan',
    match => `Scans all of covering index ${match[2]} without reading table ${match[1]}.`,
  ],
  [
    /^SCAN (.+) USING INDEX (.+)$/,
    'scan',
    match => `Reads all rows of ${match[1]} in the order of index ${match[2]}.`,
  ],
  [/^SCAN (.+?)( LEFT-JOIN)?$/, 'scan', match => `Reads all rows of ${match[1]}.`],
  [
    /^SEARCH (.+) USING AUTOMATIC .*INDEX \((.+)\)/,
    'build',
    match => `Builds a temporary index on ${match[1]}. A permanent index on the same columns would be faster.`,
  ],
  [/^SEARCH (.+) USING INTEGER PRIMARY KEY/, 'search', match => `Looks up rows of ${match[1]} by rowid.`],
  [/^SEARCH (.+) USING PRIMARY KEY/, 'search', match => `Looks up rows of ${match[1]} by primary key.`],
  [/^SEARCH (.+) USING COVERING INDEX (.+?) \(/, 'search', match => `Reads only covering index ${match[2]}.`],
  [/^SEARCH (.+) USING INDEX (.+?) \(/, 'search', match => `Looks up rows of ${match[1]} using index ${match[2]}.`],
  [/^SEARCH /, 'search', () => ''],
  [
    /^USE TEMP B-TREE FOR (.+)$/,
    'sort',
    match => `Sorts ${/ORDER BY/.test(match[1]) ? 'the result' : 'rows'}, because no index provides this order.`,
  ],
  [/^MATERIALIZE (.+)$/, 'build', match => `Materializes ${match[1]} as a temporary table.`],
  [/^CORRELATED /, 'none', () => 'Runs once for each row of the outer query.'],
  [/^MULTI-INDEX OR$/, 'none', () => 'Uses a separate index lookup for each OR term.'],
  [/^BLOOM FILTER ON (.+?) \(/, 'build', match => `Skips rows that can't match any row of ${match[1]}.`],
];

/**
 * @param {{id: number, parent: number, detail: string}[]} rows
 * @returns {Step[]}
 */
export function planTree(rows) {
  /** @type {Map<number, Step>} */
  const byId = new Map();
  /** @type {Step[]} */
  const top = [];
  for (const { id, parent, detail } of rows) {
    const step = { detail, ...explain(detail), steps: [] };
    byId.set(id, step);
    (byId.get(parent)?.steps ?? top).push(step);
  }

  return top;
}

/** @param {string} detail */
function explain(detail) {
  for (const [look, badge, say] of meanings) {
    const match = look.exec(detail);
    if (match) {
      return { badge, meaning: say(match) };
    }
  }

  return { badge: /** @type {Badge} */ ('none'), meaning: '' };
}
