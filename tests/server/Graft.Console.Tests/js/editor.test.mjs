import assert from 'node:assert/strict';
import { test } from 'node:test';
import { complete } from '../../../../src/server/Graft.Console/Assets/sql/complete.js';
import { dangerOf, targetOf } from '../../../../src/server/Graft.Console/Assets/sql/danger.js';
import { History } from '../../../../src/server/Graft.Console/Assets/sql/history.js';
import { parseLines } from '../../../../src/server/Graft.Console/Assets/sql/lines.js';
import { locate } from '../../../../src/server/Graft.Console/Assets/sql/locate.js';
import { planTree } from '../../../../src/server/Graft.Console/Assets/sql/plan.js';
import { split } from '../../../../src/server/Graft.Console/Assets/sql/tokens.js';

const table = (name, columns, foreign_keys = []) => ({
  name,
  type: 'table',
  columns: columns.map(column => ({ name: column, type: 'TEXT', hidden: false })),
  foreign_keys,
});
const tables = [
  table('customer', ['id', 'name', 'select']),
  table('invoice', ['id', 'customer', 'net_total'], [{ columns: ['customer'], table: 'customer', to: ['id'] }]),
];

/** Returns the completions at the position of `|`. */
const offer = sql => {
  const caret = sql.indexOf('|');
  return complete(sql.replace('|', ''), caret, tables).items.map(item => item.insert);
};

test('Tables are suggested after FROM', () => {
  assert.deepEqual(offer('SELECT * FROM |'), ['customer', 'invoice']);
  assert.deepEqual(offer('SELECT * FROM customer, in|'), ['invoice']);
});

test('Columns are suggested from the tables named anywhere in the statement', () => {
  assert.deepEqual(offer('SELECT net| FROM invoice'), ['net_total']);
  assert.ok(offer('SELECT total| FROM invoice i').includes('net_total'));
  assert.deepEqual(offer('SELECT net| FROM customer; SELECT * FROM invoice'), []);
});

test('An alias has the columns of its table, quoted where they must be', () => {
  assert.deepEqual(offer('SELECT c.| FROM invoice i JOIN customer AS c'), ['id', 'name', '"select"']);
  assert.deepEqual(offer('WITH recent(day, n) AS (SELECT 1, 2) SELECT recent.| FROM recent'), ['day', 'n']);
});

test('ON offers the foreign key', () => {
  assert.equal(offer('SELECT * FROM invoice i JOIN customer c ON |')[0], 'i.customer = c.id');
});

test('The columns of INSERT are those of its table', () => {
  assert.deepEqual(offer('INSERT INTO invoice(id, |) VALUES (1)'), ['id', 'customer', 'net_total']);
});

test('Keyword completions keep the typed case', () => {
  assert.equal(offer('sel|')[0], 'select');
  assert.equal(offer('SEL|')[0], 'SELECT');
});

test('Nothing is suggested inside a string or a comment', () => {
  assert.deepEqual(offer("SELECT 'nam|' FROM customer"), []);
  assert.deepEqual(offer('SELECT 1 -- nam|'), []);
});

test('An error is marked at the position that SQLite reports', async () => {
  const marked = async (sql, message, errorOf) => {
    const place = await locate(sql, message, errorOf);
    return place && sql.slice(place.start, place.end);
  };

  assert.equal(await marked('SELECT * FORM t', 'near "FORM": syntax error'), 'FORM');
  assert.equal(await marked('SELECT c.nme FROM c', 'no such column: c.nme'), 'nme');
  assert.equal(await marked('SELECT * FROM main."tood"', 'no such table: main.tood'), '"tood"');
  assert.equal(await marked('SELECT 1 FROM', 'incomplete input'), 'FROM');
  assert.equal(await marked('SELECT 1', 'database is locked'), null);
});

test('The offending occurrence of a repeated word is marked', async () => {
  const sql = 'SELECT a, b, c,, d, e, f FROM t';
  const message = 'near ",": syntax error';
  let questions = 0;

  const place = await locate(sql, message, async text => {
    questions++;
    return text.includes(',,') ? message : 'incomplete input';
  });

  assert.equal(place.start, sql.indexOf(',,') + 1);
  assert.ok(questions <= 3);
});

test('A query plan is a tree that describes its slow steps', () => {
  const steps = planTree([
    { id: 2, parent: 0, detail: 'SCAN invoice' },
    { id: 4, parent: 0, detail: 'CORRELATED SCALAR SUBQUERY 1' },
    { id: 7, parent: 4, detail: 'SEARCH customer USING INTEGER PRIMARY KEY (rowid=?)' },
    { id: 9, parent: 0, detail: 'USE TEMP B-TREE FOR ORDER BY' },
    { id: 10, parent: 0, detail: 'SOMETHING NEW' },
  ]);

  assert.deepEqual(
    steps.map(step => step.badge),
    ['scan', 'none', 'sort', 'none'],
  );
  assert.equal(steps[0].meaning, 'Reads all rows of invoice.');
  assert.equal(steps[1].steps[0].badge, 'search');
  assert.equal(steps[3].meaning, '');
});

test('The history deduplicates statements and keeps pinned ones', () => {
  const kept = new Map();
  const history = new History({
    getItem: key => kept.get(key) ?? null,
    setItem: (key, value) => void kept.set(key, value),
  });
  history.add('SELECT 1', 1, true);
  history.pin('SELECT 1', true);

  for (let i = 0; i < 300; i++) {
    history.add(`SELECT a${i}`, i, true);
  }

  history.add('SELECT a299', 999, false);

  assert.equal(history.entries.length, 201);
  assert.equal(history.find('').at(0).sql, 'SELECT 1');
  assert.deepEqual(
    history.find('select A299').map(entry => entry.time),
    [999],
  );
  history.clear();
  assert.deepEqual(
    history.entries.map(entry => entry.sql),
    ['SELECT 1'],
  );
});

test('The history works without browser storage', () => {
  const full = new History({
    getItem: () => '{',
    setItem: () => {
      throw new Error('full');
    },
  });

  full.add('SELECT 1', 1, true);

  assert.deepEqual(full.entries, []);
});

test('Rows are streamed line by line, up to the limit', async () => {
  const answer =
    '{"item":0,"columns":["a"],"types":["text"]}\n["é"]\n[{"$blob":"AA=="}]\n[3]\n{"end":true,"index":7}\n';
  const bytes = new TextEncoder().encode(answer);
  const readerOf = end => {
    let place = 0;
    return {
      read: async () =>
        place >= end
          ? { done: true }
          : { done: false, value: bytes.slice(place, (place = Math.min(end, place + 5))) },
    };
  };

  const [all, two, broken] = await Promise.all([
    parseLines(readerOf(bytes.length), 3, 1000),
    parseLines(readerOf(bytes.length), 2, 1000),
    parseLines(readerOf(60), 3, 1000),
  ]);

  assert.deepEqual(all, { columns: ['a'], rows: [['é'], [{ $blob: 'AA==' }], [3]], hasMore: false, error: null });
  assert.deepEqual([two.rows.length, two.hasMore], [2, true]);
  assert.match(broken.error, /Incomplete response/);
});

test('Destructive statements are detected', () => {
  const danger = sql => dangerOf(split(sql)[0]);

  assert.match(danger('DELETE FROM "my table"'), /all rows in my table/);
  assert.match(danger('UPDATE a SET b = 1'), /all rows in a/);
  assert.match(danger('DROP TABLE IF EXISTS a'), /table a and all its rows/);
  assert.match(danger('UPDATE OR IGNORE t SET b = 1'), /all rows in t\./);
  assert.match(danger('DELETE FROM main.t'), /all rows in t\./);
  assert.equal(danger('DELETE FROM a WHERE b = 1'), null);
  assert.equal(danger('INSERT INTO a VALUES (1)'), null);
});

test('The table that a statement changes is known before it runs', () => {
  const target = sql => targetOf(split(sql)[0]);

  assert.equal(target('INSERT OR IGNORE INTO main."my table" VALUES (1)'), 'my table');
  assert.equal(target('WITH a AS (SELECT 1) UPDATE b SET c = 1'), 'b');
  assert.equal(target('DELETE FROM [a b]'), 'a b');
  assert.equal(target('CREATE TABLE a(b)'), null);
});
