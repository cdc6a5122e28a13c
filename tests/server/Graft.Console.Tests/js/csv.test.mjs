import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, readSheet, storeSheet } from '../../../../src/server/Graft.Console/Assets/sql/csv.js';

test('CSV files saved by spreadsheets are parsed', () => {
  const german = readSheet('\ufeffOrt;Preis;PLZ\r\n"Zürich; ""City""";1,5;08001\r\n;2;\r\n\r\n'.slice(1));

  assert.deepEqual(german.columns, [
    { name: 'Ort', type: 'TEXT' },
    { name: 'Preis', type: 'REAL' },
    { name: 'PLZ', type: 'TEXT' },
  ]);
  assert.deepEqual(german.rows, [
    ['Zürich; "City"', '1,5', '08001'],
    [null, '2', null],
  ]);
  assert.deepEqual(readSheet('a,b\n1,"x\ny"\n2,').rows, [
    ['1', 'x\ny'],
    ['2', null],
  ]);
});

test('A file must be UTF-8, or have a byte order mark', () => {
  assert.throws(() => decode(new Uint8Array([0x0a, 0x5a, 0xfc])), /Line 2 is not valid UTF-8.*--encoding/);
  assert.throws(() => decode(new Uint8Array([0x5a, 0x00])), /Line 1 contains a NUL/);
  assert.equal(decode(new Uint8Array([0xfe, 0xff, 0x00, 0x5a])), 'Z');
  assert.equal(decode(new Uint8Array([0xef, 0xbb, 0xbf, 0x5a, 0xc3, 0xbc])), 'Zü');
  assert.equal(decode(new Uint8Array([0xff, 0xfe, 0x5a, 0x00])), 'Z');
});

test('Rows are imported into a new table, or into an existing table with the same columns', () => {
  const sheet = readSheet('id;order;price\n9007199254740993;x;1,5\n');
  const column = (name, type) => ({ name, type, generated: false });
  const table = { name: 'Sale', columns: [column('ID', 'TEXT'), column('order', ''), column('price', 'REAL')] };

  const [create, insert] = storeSheet(sheet, 'sale');
  const [added] = storeSheet(sheet, 'sale', table);

  assert.equal(create.sql, 'CREATE TABLE sale(\n  id INTEGER,\n  "order" TEXT,\n  price REAL\n)');
  assert.equal(
    insert.sql,
    'INSERT INTO sale(id, "order", price)\nSELECT value ->> 0, value ->> 1, value ->> 2\nFROM json_each(?)',
  );
  assert.deepEqual(insert.parameters, ['[[9007199254740993,"x",1.5]]']);
  assert.match(added.sql, /^INSERT INTO Sale\(ID, /);
  assert.deepEqual(added.parameters, ['[["9007199254740993","x",1.5]]']);
  assert.throws(() => storeSheet(readSheet('color\nred\n'), 'sale', table), /has no writable column named color/);
});

test('Numbers stay numbers despite markers, and a note names the cell that keeps a column as text', () => {
  const sheet = readSheet(
    'rate,sum,id,pi,land\n1.5e-3,"1,234.50",9007199254740993,3.14159265358979323846,NA\nN/A,7,0.5,1,DE\n',
  );

  assert.deepEqual(
    sheet.columns.map(column => column.type),
    ['REAL', 'REAL', 'TEXT', 'TEXT', 'TEXT'],
  );
  assert.deepEqual(storeSheet(sheet, 't')[1].parameters, [
    '[[1.5e-3,1234.50,"9007199254740993","3.14159265358979323846","NA"],[null,7,"0.5","1","DE"]]',
  ]);
  assert.deepEqual(
    sheet.notes.map(note => /“(.*)” in row (\d)/.exec(note).slice(1).join()),
    ['N/A,2', '9007199254740993,1', '3.14159265358979323846,1'],
  );
});

test('A row with more fields than the header is rejected with its row number', () => {
  assert.throws(() => readSheet('a,b\n1,2\n1,2,3\n'), /Row 2 has 3 fields, but the header has only 2/);
  assert.throws(() => readSheet('a,b\n'), /at least one row/);
});

test('A line that may not be a row is refused with its number', () => {
  for (const [text, problem] of [
    ['id,n\n1,"a\nb"\n\ufeffID,n\n2,c\n', /Line 4 repeats the header/],
    ['id,name\n--,----\n1,a\n', /Line 2 only underlines/],
    ['Sales,January\n\nitem,n\nx,1\ny,2\n', /Line 3 looks like a header/],
    ['part,price\n,$\nx,1\ny,2\n', /Line 2 looks like a header/],
    ['part,n\n,-\nx,3\ny,4\n', /Line 2 looks like a header/],
    ['part,n\nx,1\ny,2\nTotal,3\n', /Line 4 looks like a row of totals/],
    ['Staff,\nname,city\nada,london\n', /Line 1 has no names/],
    ['id\tt\ty\n1\t"a\t9\n2\tb\t8\n3\t12"\t7\n', /Line 2 starts a quoted field/],
    ['id,t\n1,"big" al\n', /Line 2 has text after a closing quote/],
  ]) {
    assert.throws(() => readSheet(text), problem);
  }

  assert.equal(readSheet('name,address\nann,"1 Main St\nSpringfield, IL"\n').rows.length, 1);
  assert.equal(readSheet('name,score\nann,N/A\nbob,5\ncy,7\n').rows.length, 3);
  assert.equal(readSheet('boss,name,pay\n,ann,N/A\nann,bob,5\nann,cy,7\n').rows.length, 3);
});

test('A point before three digits between semicolons is refused for a numeric column', () => {
  const table = { name: 't', columns: ['a', 'b'].map(name => ({ name, type: 'REAL', generated: false })) };

  assert.throws(() => storeSheet(readSheet('a;b\n1;800\n2;1.250\n'), 't', table), /“1.250” in row 2 is ambiguous/);
  assert.throws(() => storeSheet(readSheet('a\tb\n0,5\t1.250\n'), 't'), /“1.250” in row 1 is ambiguous/);
  assert.equal(storeSheet(readSheet('a;b\n1;0.5\n2;1.250\n'), 't', table).length, 1);
});
