// @ts-check
// SQL autocompletion: suggests tables, columns, functions and keywords at the caret, most likely first.

import { functions, keywords, phrases, quoteName } from './keywords.js';
import { isBlank, tokenize, unquote } from './tokens.js';

/**
 * @typedef {import('./tokens.js').Token} Token
 * @typedef {import('./rows.js').Table} Table
 * @typedef {'column' | 'table' | 'view' | 'alias' | 'join' | 'function' | 'keyword'} ItemKind
 * @typedef {{label: string, insert: string, kind: ItemKind, detail: string}} Item
 * @typedef {{from: number, to: number, items: Item[]}} Completion An item replaces the text from `from` to `to`.
 * @typedef {{name: string, alias: string, columns: {name: string, type: string}[], table?: Table}} Source
 */

const itemsMax = 60;
const beforeTable = new Set(['FROM', 'JOIN', 'INTO', 'UPDATE', 'TABLE', 'REFERENCES', 'ANALYZE', 'REINDEX']);
const clauses = new Set([
  'SELECT',
  'FROM',
  'WHERE',
  'ON',
  'SET',
  'BY',
  'HAVING',
  'VALUES',
  'LIMIT',
  'RETURNING',
  'USING',
]);

/**
 * @param {string} text
 * @param {number} caret
 * @param {Table[]} tables
 * @returns {Completion}
 */
export function complete(text, caret, tables) {
  const all = statementTokens(text, caret);
  const current = all.find(token => token.start < caret && caret <= token.end);
  const nothing = { from: caret, to: caret, items: [] };
  if (current && !/^(name|keyword|space|operator)$/.test(current.kind) && !isOpenName(text, current)) {
    return nothing;
  }

  const isWord = current !== undefined && /^(name|keyword|wrong)$/.test(current.kind);
  const from = isWord ? current.start : caret;
  const typed = text
    .slice(from, caret)
    .replace(/^["`[]/, '')
    .toLowerCase();
  const before = all.filter(token => token.end <= from && !isBlank(token));
  const words = before.map(token => text.slice(token.start, token.end));
  const sources = findSources(
    text,
    all.filter(token => !isBlank(token) && token !== current),
    tables,
  );
  const items = words.at(-1) === '.' ? behindPoint(words, sources, tables) : anywhere(words, sources, tables, typed);
  const to = isWord ? (current.kind === 'wrong' ? caret : current.end) : caret;
  return { from, to, items: rank(items, typed, text.slice(from, caret)) };
}

/** @param {string} text @param {Token} token Checked for being an unterminated quoted name. */
const isOpenName = (text, token) => token.kind === 'wrong' && /["`[]/.test(text[token.start]);

/** @param {string} text @param {number} caret */
function statementTokens(text, caret) {
  const tokens = tokenize(text);
  const isEnd = (/** @type {Token} */ token) => text[token.start] === ';' && token.kind === 'operator';
  const first = tokens.findLastIndex(token => isEnd(token) && token.end <= caret) + 1;
  const last = tokens.findIndex((token, i) => i >= first && isEnd(token));
  return tokens.slice(first, last < 0 ? undefined : last);
}

/**
 * Finds the tables that a statement references, including those after the caret, since SELECT comes before FROM.
 * @param {string} text
 * @param {Token[]} tokens Excludes whitespace and comments.
 * @param {Table[]} tables
 * @returns {Source[]}
 */
function findSources(text, tokens, tables) {
  const word = (/** @type {number} */ i) => (tokens[i] ? text.slice(tokens[i].start, tokens[i].end) : '');
  const isName = (/** @type {number} */ i) => tokens[i]?.kind === 'name';
  const common = findCommon(word, isName, tokens.length);
  /** @type {Source[]} */
  const sources = [];
  for (let i = 0; i < tokens.length; i++) {
    if (!/^(FROM|JOIN|INTO|UPDATE)$/i.test(word(i))) {
      continue;
    }

    do {
      i += /^OR$/i.test(word(i + 1)) ? 3 : word(i + 2) === '.' ? 3 : 1;
      if (!isName(i)) {
        break;
      }

      const name = unquote(word(i));
      const at = /^AS$/i.test(word(i + 1)) ? i + 2 : i + 1;
      const alias = isName(at) ? unquote(word(at)) : '';
      i = alias ? at : i;
      const table = common.find(source => isEqual(source.name, name)) ?? tableNamed(tables, name);
      if (table) {
        sources.push({ ...table, alias });
      }
    } while (word(i + 1) === ',' && ++i);
  }

  return [...sources, ...common.filter(source => !sources.some(other => other.name === source.name))];
}

/**
 * Finds common table expressions. Their columns are known only if listed explicitly.
 * @param {(i: number) => string} word
 * @param {(i: number) => boolean} isName
 * @param {number} count
 * @returns {Source[]}
 */
function findCommon(word, isName, count) {
  /** @type {Source[]} */
  const found = [];
  for (let i = 1; i < count; i++) {
    if (!isName(i) || !/^(WITH|RECURSIVE|,)$/i.test(word(i - 1)) || !/^(AS|\()$/i.test(word(i + 1))) {
      continue;
    }

    const columns = [];
    let next = i + 1;
    if (word(next) === '(') {
      for (next++; isName(next); next += word(next + 1) === ',' ? 2 : 1) {
        columns.push({ name: unquote(word(next)), type: '' });
      }

      next++;
    }

    if (/^AS$/i.test(word(next)) && /^(\(|NOT|MATERIALIZED)$/i.test(word(next + 1))) {
      found.push({ name: unquote(word(i)), alias: '', columns });
    }
  }

  return found;
}

/** @param {string} a @param {string} b */
const isEqual = (a, b) => a.toLowerCase() === b.toLowerCase();

/** @param {Table[]} tables @param {string} name @returns {Source | undefined} */
function tableNamed(tables, name) {
  const table = tables.find(each => isEqual(each.name, name));
  return table && { name: table.name, alias: '', columns: table.columns.filter(column => !column.hidden), table };
}

/** @param {string[]} words @param {Source[]} sources @param {Table[]} tables @returns {Item[]} */
function behindPoint(words, sources, tables) {
  const owner = unquote(words.at(-2) ?? '');
  if (isEqual(owner, 'main')) {
    return tables.map(tableItem);
  }

  const source =
    sources.find(each => isEqual(each.alias, owner)) ??
    sources.find(each => isEqual(each.name, owner)) ??
    tableNamed(tables, owner);
  return source ? source.columns.map(column => columnItem(column, source)) : [];
}

/** @param {string[]} words @param {Source[]} sources @param {Table[]} tables @param {string} typed @returns {Item[]} */
function anywhere(words, sources, tables, typed) {
  const last = words.at(-1)?.toUpperCase() ?? '';
  const clause =
    words.findLast(word => clauses.has(word.toUpperCase()) || beforeTable.has(word.toUpperCase()))?.toUpperCase() ??
    '';
  const common = sources
    .filter(source => !source.table)
    .map(source => tableItem({ name: source.name, type: 'table' }));
  if (beforeTable.has(last) || (last === ',' && clause === 'FROM')) {
    return [...common, ...tables.filter(table => table.type !== 'shadow').map(tableItem)];
  }

  const target = words.findLastIndex(word => /^INTO$/i.test(word));
  if (target >= 0 && words[target + 2] === '(' && !words.slice(target).includes(')')) {
    return sources
      .filter(source => isEqual(source.name, unquote(words[target + 1])))
      .flatMap(source => source.columns.map(column => columnItem(column, source)));
  }

  const isStart = words.length === 0 || /^EXPLAIN|PLAN$/.test(last);
  const columns = isStart ? [] : sources.flatMap(source => source.columns.map(column => columnItem(column, source)));
  const aliases = isStart
    ? []
    : sources.map(
        source =>
          /** @type {Item} */ ({
            label: source.alias || source.name,
            insert: quoteName(source.alias || source.name),
            kind: 'alias',
            detail: source.alias ? source.name : 'table',
          }),
      );
  const others =
    typed && !isStart && sources.length === 0
      ? tables.flatMap(table =>
          table.columns.filter(column => !column.hidden).map(column => columnItem(column, table)),
        )
      : [];
  return [
    ...(last === 'ON' ? joins(sources) : []),
    ...columns,
    ...aliases,
    ...others,
    ...(typed ? spoken(typed, isStart) : []),
  ];
}

/** Suggests join conditions based on foreign keys. @param {Source[]} sources @returns {Item[]} */
function joins(sources) {
  return sources.flatMap(from =>
    (from.table?.foreign_keys ?? []).flatMap(key =>
      sources
        .filter(to => isEqual(to.name, key.table) && to !== from)
        .map(to => {
          const name = (/** @type {Source} */ source, /** @type {string} */ column) =>
            `${quoteName(source.alias || source.name)}.${quoteName(column)}`;
          const insert = key.columns
            .map((column, i) => `${name(from, column)} = ${name(to, key.to[i])}`)
            .join(' AND ');
          return /** @type {Item} */ ({ label: insert, insert, kind: 'join', detail: 'foreign key' });
        }),
    ),
  );
}

/**
 * Suggests functions and keywords.
 * @param {string} typed
 * @param {boolean} isStart
 * @returns {Item[]}
 */
function spoken(typed, isStart) {
  const called = isStart
    ? []
    : [...functions].map(
        ([name, detail]) =>
          /** @type {Item} */ ({
            label: name,
            insert: detail.endsWith('()') ? `${name}()` : `${name}(`,
            kind: 'function',
            detail,
          }),
      );
  const said = [...phrases, ...keywords]
    .filter(word => word.toLowerCase().startsWith(typed))
    .map(word => /** @type {Item} */ ({ label: word, insert: word, kind: 'keyword', detail: '' }));
  return [...said, ...called];
}

/** @param {{name: string, type: string}} table @returns {Item} */
const tableItem = table => ({
  label: table.name,
  insert: quoteName(table.name),
  kind: table.type === 'view' ? 'view' : 'table',
  detail: table.type,
});

/** @param {{name: string, type: string}} column @param {{name: string}} source @returns {Item} */
const columnItem = (column, source) => ({
  label: column.name,
  insert: quoteName(column.name),
  kind: 'column',
  detail: [source.name, column.type.toLowerCase()].filter(part => part).join(' · '),
});

/** @param {Item[]} items @param {string} typed @param {string} asTyped @returns {Item[]} */
function rank(items, typed, asTyped) {
  const isSmall = asTyped !== '' && asTyped === typed;
  const order = { join: 0, column: 1, table: 1, view: 1, alias: 2, keyword: 3, function: 4 };
  const seen = new Set();
  return items
    .map(item => ({ item, fit: fitOf(item.label.toLowerCase(), typed) }))
    .filter(({ item, fit }) => {
      const key = `${item.kind} ${item.insert} ${item.detail}`;
      return fit < 4 && !seen.has(key) && seen.add(key);
    })
    .sort((a, b) => a.fit - b.fit || order[a.item.kind] - order[b.item.kind])
    .slice(0, itemsMax)
    .map(({ item }) =>
      item.kind === 'keyword' && isSmall
        ? { ...item, label: item.label.toLowerCase(), insert: item.insert.toLowerCase() }
        : item,
    );
}

/**
 * Ranks how well a name matches the typed text: 0 is best, 4 is no match.
 * @param {string} label
 * @param {string} typed
 */
function fitOf(label, typed) {
  const at = label.indexOf(typed);
  return at === 0 ? (label === typed ? 0 : 1) : at > 0 ? (/[a-z0-9]/.test(label[at - 1]) ? 3 : 2) : 4;
}
