import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstField } from '../../../../src/server/Graft.Console/Assets/sql/rowform.js';
import {
  deleteRow,
  differences,
  findRow,
  insertRow,
  keyOf,
  rowOf,
  selectRows,
  updateRow,
  whyNotEditable,
} from '../../../../src/server/Graft.Console/Assets/sql/rows.js';

const column = (name, type = 'TEXT', key = 0, more = {}) => ({
  name,
  type,
  key,
  not_null: false,
  default: null,
  hidden: false,
  generated: false,
  ...more,
});
const table = (columns, more = {}) => ({
  name: 'customer',
  type: 'table',
  sql: '',
  without_rowid: false,
  strict: false,
  columns,
  foreign_keys: [],
  ...more,
});

const customer = table([column('id', 'INTEGER', 1), column('name'), column('long', 'TEXT', 0, { generated: true })]);
const country = table([column('code', 'TEXT', 1), column('part', 'INT', 2), column('name')], {
  name: 'country',
  without_rowid: true,
});
const plain = table([column('rowid'), column('a b')], { name: 'odd "t"' });

test('An update identifies the row and its original values', () => {
  const seen = rowOf(customer, [7, 'Ada', 'Ada!']);

  const change = updateRow(customer, seen, new Map([['name', null]]));

  assert.equal(change.text, "UPDATE customer\nSET name = NULL\nWHERE id = 7\n  AND name IS 'Ada'");
  assert.equal(change.sql, 'UPDATE customer\nSET name = ?\nWHERE id = ?\n  AND name IS ?');
  assert.deepEqual(change.parameters, [null, 7, 'Ada']);
});

test('A table without a rowid is changed by all columns of its key', () => {
  assert.equal(
    deleteRow(country, rowOf(country, ['CH', 1, 'Switzerland'])).text,
    "DELETE FROM country\nWHERE code = 'CH'\n  AND part = 1\n  AND name IS 'Switzerland'",
  );
});

test('A table without a primary key is updated by rowid', () => {
  assert.deepEqual(keyOf(plain), { columns: [], rowid: '_rowid_' });
  assert.equal(
    selectRows(plain, { limit: 100 }).text,
    'SELECT _rowid_, rowid, "a b"\nFROM "odd ""t"""\nORDER BY _rowid_\nLIMIT 100',
  );
  assert.equal(
    deleteRow(plain, rowOf(plain, [3, 'x', null])).text,
    'DELETE FROM "odd ""t"""\nWHERE _rowid_ = 3\n  AND rowid IS \'x\'\n  AND "a b" IS NULL',
  );
});

test("A key that may be NULL isn't trusted", () => {
  assert.deepEqual(keyOf(table([column('code', 'TEXT', 1)])), { columns: [], rowid: 'rowid' });
  assert.deepEqual(keyOf(table([column('id', 'INT', 1)])), { columns: [], rowid: 'rowid' });
  assert.deepEqual(
    keyOf(table([column('id', 'INTEGER', 1)], { sql: 'CREATE TABLE a(id INTEGER PRIMARY KEY DESC)' })),
    {
      columns: [],
      rowid: 'rowid',
    },
  );
});

test('Rows that cannot be identified are not editable, and the reason is given', () => {
  assert.match(whyNotEditable(table([column('rowid'), column('_ROWID_'), column('oid')])), /no usable primary key/);
  assert.match(whyNotEditable(table([column('a')], { type: 'view' })), /Views can't be edited/);
  assert.equal(whyNotEditable(customer), null);
});

test('With a collation texts are compared byte by byte', () => {
  const nocase = table([column('id', 'INTEGER', 1), column('name')], {
    sql: 'CREATE TABLE customer(name TEXT COLLATE NOCASE)',
  });

  assert.match(deleteRow(nocase, rowOf(nocase, [1, 'Ada'])).text, /name COLLATE BINARY IS 'Ada'$/);
});

test('A new row has only the values that were given', () => {
  assert.equal(insertRow(customer, new Map([['name', "it's"]])).text, "INSERT INTO customer(name)\nVALUES ('it''s')");
  assert.equal(insertRow(customer, new Map()).text, 'INSERT INTO customer DEFAULT VALUES');
});

test('A page of rows is filtered and has a deterministic order', () => {
  const page = selectRows(customer, {
    filters: [
      { column: 'name', is: 'contains', value: 'a?' },
      { column: 'id', is: 'is NULL', value: null },
    ],
    sort: 'name',
    descending: true,
    limit: 50,
    offset: 100,
  });

  assert.equal(
    page.text,
    "SELECT id, name, long\nFROM customer\nWHERE instr(lower(name), lower('a?')) > 0 AND id IS NULL\n" +
      'ORDER BY name DESC, id\nLIMIT 50 OFFSET 100',
  );
  assert.deepEqual(page.parameters, ['a?']);
});

test('A concurrent change is detected by exact value', () => {
  const seen = rowOf(customer, [1, { $real: '1.0' }, '']);

  assert.deepEqual(differences(seen, rowOf(customer, [1, 1, ''])), ['name']);
  assert.equal(findRow(customer, seen).text, 'SELECT id, name, long\nFROM customer\nWHERE id = 1');
});

test('A search matches non-ASCII letters in either case', () => {
  const page = selectRows(customer, { search: 'Zürich', limit: 50 });
  const filtered = selectRows(customer, { filters: [{ column: 'name', is: 'contains', value: 'É?' }], limit: 50 });

  const where = text => /WHERE (.*)/.exec(text)[1];
  assert.equal(
    where(page.text),
    "(instr(replace(lower(concat_ws(char(10), id, name, long)), 'Ü', 'ü'), " +
      "replace(lower('Zürich'), 'Ü', 'ü')) > 0)",
  );
  assert.equal(where(filtered.text), "instr(replace(lower(name), 'É', 'é'), replace(lower('É?'), 'É', 'é')) > 0");
});

test('A form does not initially focus a key column', () => {
  const { columns } = customer;

  assert.equal(firstField(columns), 'name');
  assert.equal(firstField(columns, 'id'), 'name');
  assert.equal(firstField([column('id', 'INTEGER', 1)], 'id'), 'id');
});
