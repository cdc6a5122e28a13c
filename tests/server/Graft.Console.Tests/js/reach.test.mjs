import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guaranteeOf, reachOf, sentencesOf, undoOf } from '../../../../src/server/Graft.Console/Assets/sql/reach.js';
import { withTargets } from '../../../../src/server/Graft.Console/Assets/sql/rows.js';

const column = (name, key = 0) => ({ name, type: 'INTEGER', key, hidden: false, generated: false });
const table = (name, columns, foreign_keys = []) => ({
  name,
  type: 'table',
  sql: '',
  without_rowid: false,
  columns: [column('id', 1), ...columns.map(each => column(each))],
  foreign_keys,
});
const key = (columns, to, on_delete, more = {}) => ({
  columns: [columns],
  table: 'shop',
  to: [to],
  on_delete,
  ...more,
});

const shop = table('shop', ['name']);
const visit = table('visit', ['shop'], [key('shop', null, 'CASCADE', { table: 'Shop' })]);
const note = table('note', ['visit', 'text'], [key('visit', 'ID', 'CASCADE', { table: 'visit' })]);
const friend = table('friend', ['shop'], [key('shop', 'id', 'SET NULL')]);
const rent = table('rent', ['shop'], [key('shop', 'id', 'NO ACTION')]);
const one = new Map([
  ['id', 1],
  ['name', 'A'],
]);

/** Returns a response for each table that is read. */
const given = rows => async change => ({ rows: rows[/FROM (\w+)/.exec(change.sql)[1]] ?? [], hasMore: false });

test('A foreign key resolves its target, even if the name is omitted or differs in case', () => {
  const [, first, second] = withTargets([shop, visit, note]);

  assert.deepEqual([first.foreign_keys[0].table, first.foreign_keys[0].to], ['shop', ['id']]);
  assert.deepEqual(second.foreign_keys[0].to, ['id']);
});

test('Cascaded deletes are counted, and undo restores parent rows first', async () => {
  const tables = withTargets([note, visit, shop, friend]);
  const read = given({
    visit: [[5, 1]],
    note: [
      [7, 5, 70],
      [8, 5, 80],
    ],
    friend: [[9, 1]],
  });

  const reach = await reachOf(tables[2], one, tables, read);

  assert.deepEqual(sentencesOf(reach), [
    '4 rows will be deleted: 1 row in shop, 1 row in visit, 2 rows in note.',
    '1 row in friend will no longer reference the deleted data.',
  ]);
  assert.deepEqual(
    undoOf(reach).map(change => change.text.replaceAll('\n', ' ')),
    [
      "INSERT INTO shop(id, name) VALUES (1, 'A')",
      'INSERT INTO visit(id, shop) VALUES (5, 1)',
      'INSERT INTO note(id, visit, text) VALUES (7, 5, 70)',
      'INSERT INTO note(id, visit, text) VALUES (8, 5, 80)',
      'UPDATE friend SET shop = 1 WHERE id = 9   AND shop IS NULL',
    ],
  );
});

test('Dependent rows are found with one query per foreign key', async () => {
  const tables = withTargets([shop, visit, note]);
  const asked = [];
  const answer = given({ visit: [[5, 1]] });

  await reachOf(tables[0], one, tables, change => {
    asked.push(change.text.replaceAll('\n', ' '));
    return answer(change);
  });

  assert.deepEqual(asked, [
    'SELECT id, shop FROM visit WHERE (shop) IN (SELECT id FROM shop WHERE id = 1) LIMIT 1001',
    'SELECT id, visit, text FROM note WHERE (visit) IN ' +
      '(SELECT id FROM visit WHERE (shop) IN (SELECT id FROM shop WHERE id = 1)) LIMIT 1001',
  ]);
});

test('A row that is still referenced is reported as not deletable', async () => {
  const tables = withTargets([shop, rent]);

  const reach = await reachOf(tables[0], one, tables, given({ rent: [[3, 1]] }));

  assert.deepEqual(sentencesOf(reach), [
    '1 row in rent still references the data to be deleted. Delete or update that row first.',
  ]);
});

test('Undo restores parent rows first within one table, even with a self-reference', async () => {
  const [tree] = withTargets([table('tree', ['above'], [key('above', 'id', 'CASCADE', { table: 'tree' })])]);
  const root = new Map([
    ['id', 9],
    ['above', 9],
  ]);

  const reach = await reachOf(
    tree,
    root,
    [tree],
    given({
      tree: [
        [1, 3],
        [3, 9],
        [9, 9],
      ],
    }),
  );

  assert.deepEqual(
    undoOf(reach).map(change => change.parameters[0]),
    [9, 3, 1],
  );
});

test('Undo is not offered when there are too many dependent rows', async () => {
  const tables = withTargets([shop, visit]);

  const reach = await reachOf(tables[0], one, tables, async () => ({ rows: [[5, 1]], hasMore: true }));

  assert.equal(undoOf(reach), null);
  assert.match(sentencesOf(reach).at(0), /^At least 2 rows will be deleted/);
  assert.match(sentencesOf(reach).at(-1), /Download a backup first/);
});

test('Undo is not offered when the query for detached rows reaches its limit', async () => {
  const tables = withTargets([shop, friend]);
  const rows = Array.from({ length: 1001 }, (_, id) => [id, 1]);

  assert.equal(undoOf(await reachOf(tables[0], one, tables, given({ friend: rows }))), null);
});

test('A check in the same transaction is promised only after a complete read', async () => {
  const tables = withTargets([shop, visit]);
  const read = hasMore => reachOf(tables[0], one, tables, async () => ({ rows: [[5, 1]], hasMore }));

  assert.match(guaranteeOf(await read(false)), /same transaction/);
  assert.match(guaranteeOf(await read(true)), /may proceed/);
});
