import assert from 'node:assert/strict';
import { test } from 'node:test';
import { split, statementAt, tokenize, unquote } from '../../../../src/server/Graft.Console/Assets/sql/tokens.js';
import { highlight } from '../../../../src/server/Graft.Console/Assets/sql/highlight.js';

const kinds = sql =>
  tokenize(sql)
    .filter(token => token.kind !== 'space')
    .map(token => `${token.kind} ${sql.slice(token.start, token.end)}`);

test('Each token has the kind that SQLite gives it', () => {
  assert.deepEqual(kinds("SELECT \"a\"\"b\", [c d], `e`, x'00ff', 'it''s' -- end"), [
    'keyword SELECT',
    'name "a""b"',
    'operator ,',
    'name [c d]',
    'operator ,',
    'name `e`',
    'operator ,',
    "blob x'00ff'",
    'operator ,',
    "text 'it''s'",
    'comment -- end',
  ]);
  assert.deepEqual(kinds("a->>'$.b' || ?1 + :id - .5e-3 * 0xFF/* no end"), [
    'name a',
    'operator ->>',
    "text '$.b'",
    'operator ||',
    'parameter ?1',
    'operator +',
    'parameter :id',
    'operator -',
    'number .5e-3',
    'operator *',
    'number 0xFF',
    'comment /* no end',
  ]);
});

test('Input that SQLite rejects is a single invalid token', () => {
  assert.deepEqual(kinds("12abc 'a''b"), ['wrong 12abc', "wrong 'a''b"]);
});

test('Tokens cover every text without gaps', () => {
  const characters = 'aX1\'"`[]()-/*;.,?:@$ \n\u00e9\u{1f642}\0';
  let seed = 1;
  for (let round = 0; round < 2000; round++) {
    let sql = '';
    for (let i = 0; i < 12; i++) {
      seed = (seed * 48271) % 2147483647;
      sql += [...characters][seed % [...characters].length];
    }

    assert.equal(
      tokenize(sql)
        .map(token => sql.slice(token.start, token.end))
        .join(''),
      sql,
    );
    assert.equal(
      highlight(sql, { start: 3, end: 7 })
        .map(piece => piece.text)
        .join(''),
      sql,
    );
  }
});

test('A megabyte of text is tokenized quickly', () => {
  const sql = `INSERT INTO t VALUES ('${"it''s ".repeat(150_000)}');${'SELECT 1, a FROM b;\n'.repeat(5000)}`;

  const statements = split(sql);

  assert.equal(statements.length, 5001);
});

test('A statement ends at its semicolon, and a trigger at the semicolon after END', () => {
  const text =
    "SELECT ';'; -- no; end\n CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE WHEN 1 THEN 2 END; END; SELECT 2";

  const statements = split(text);

  assert.deepEqual(
    statements.map(statement => statement.sql),
    ["SELECT ';'", 'CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE WHEN 1 THEN 2 END; END', 'SELECT 2'],
  );
  assert.equal(statementAt(statements, 3), statements[0]);
  assert.equal(statementAt(statements, text.length), statements[2]);
  assert.equal(text.slice(statements[1].start, statements[1].end), statements[1].sql);
});

test('Only statements that cannot write count as reads', () => {
  const reads = [
    'SELECT 1',
    'values (1)',
    'WITH a AS (SELECT 1) SELECT * FROM a',
    'EXPLAIN DELETE FROM a',
    'PRAGMA table_info(a)',
    'PRAGMA user_version',
  ];
  const writes = [
    'DELETE FROM a',
    'WITH a(x) AS (VALUES(1)), "delete" AS (SELECT 2) INSERT INTO b SELECT * FROM a',
    'PRAGMA user_version = 3',
    'PRAGMA user_version(3)',
    'BEGIN',
    'REPLACE INTO a VALUES (1)',
    'DROP TABLE a',
    'SELEC 1',
  ];

  assert.deepEqual(
    reads.filter(sql => split(sql)[0].writes),
    [],
  );
  assert.deepEqual(
    writes.filter(sql => !split(sql)[0].writes),
    [],
  );
});

test('Identifiers are unquoted', () => {
  assert.deepEqual(['a', '"a""b"', '[a b]', '`c`'].map(unquote), ['a', 'a"b', 'a b', 'c']);
});

test('Functions and errors are highlighted differently', () => {
  assert.deepEqual(highlight('SELECT count(*), counter', { start: 17, end: 24 }), [
    { text: 'SELECT', kind: 'keyword' },
    { text: ' ', kind: '' },
    { text: 'count', kind: 'function' },
    { text: '(*), ', kind: '' },
    { text: 'counter', kind: 'error' },
  ]);
});
