import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formats } from '../../../../src/server/Graft.Console/Assets/sql/export.js';
import { cellText, toCsv, toInsert, toJson, toMarkdown } from '../../../../src/server/Graft.Console/Assets/sql/formats.js';
import {
  guessKind,
  isSame,
  kindOf,
  literalOf,
  parse,
  textOf,
  whyOddText,
} from '../../../../src/server/Graft.Console/Assets/sql/values.js';

const large = { $integer: '9223372036854775807' };
const whole = { $real: '1.0' };
const blob = { $blob: 'AP8=' };
const broken = { $text: '/0E=' };

test('A value round-trips through the text of its field', () => {
  for (const value of [
    5,
    -7,
    1.5,
    '',
    "it's",
    ' 12 ',
    large,
    { $integer: '-9223372036854775808' },
    whole,
    { $real: '-0.0' },
    { $real: 'Infinity' },
    { $real: '-Infinity' },
    blob,
    null,
  ]) {
    assert.deepEqual(parse(textOf(value), kindOf(value)), { value });
  }

  assert.deepEqual(parse('1E+300', 'real'), { value: { $real: '1e+300' } });
});

test('A value that does not match its type is rejected with a reason', () => {
  for (const [text, kind] of [
    ['1.5', 'integer'],
    ['9223372036854775808', 'integer'],
    ['', 'integer'],
    ['1,5', 'real'],
    ['0', 'blob'],
  ]) {
    assert.match(parse(text, kind).problem, /\.$/);
  }
});

test('Literals represent stored values exactly', () => {
  assert.deepEqual(
    [null, "it's", 'a\0b', large, whole, { $real: '-Infinity' }, { $real: '1E+300' }, blob, broken].map(literalOf),
    [
      'NULL',
      "'it''s'",
      "('a' || char(0) || 'b')",
      '9223372036854775807',
      '1.0',
      '-9e999',
      '1e+300',
      "X'00ff'",
      "CAST(X'ff41' AS TEXT)",
    ],
  );
});

test('Text is converted according to the column affinity', () => {
  assert.equal(guessKind('5', 'BIGINT', 'null'), 'integer');
  assert.equal(guessKind('five', 'INTEGER', 'integer'), 'text');
  assert.equal(guessKind('5', 'VARCHAR(5)', 'null'), 'text');
  assert.equal(guessKind('5', 'DOUBLE', 'null'), 'real');
  assert.equal(guessKind('2026-01-02', 'DATE', 'null'), 'text');
  assert.equal(guessKind('5', '', 'text'), 'text');
  assert.equal(guessKind('00ff', 'BLOB', 'null'), 'blob');
});

test('Text in a numeric column gets a warning that suggests the number', () => {
  assert.match(String(whyOddText('12,50', 'DECIMAL(10,2)')), /stored as text\. To store a number, enter 12\.50\.$/);
  assert.match(String(whyOddText('five', 'INTEGER')), /stored as text\.$/);
  assert.equal(whyOddText('12,50', 'VARCHAR(20)'), undefined);
  assert.equal(whyOddText('2026-01-02', 'DATE'), undefined);
});

test('Values are compared by content', () => {
  assert.ok(isSame({ $real: '1.0' }, whole));
  assert.ok(!isSame(1, whole));
  assert.ok(!isSame('', null));
});

test('CSV distinguishes NULL from an empty string, and escapes formulas', () => {
  const rows = [
    ['=1+1', '', null],
    ['a"b', '-5', -5],
    ['a,b\nc', '@x', large],
  ];

  assert.equal(
    toCsv(['a', 'b', 'c'], rows),
    'a,b,c\r\n\'=1+1,"",\r\n"a""b",-5,-5\r\n"a,b\nc",\'@x,9223372036854775807\r\n',
  );
  assert.match(toCsv(['a'], [['=1+1']], { keepsFormulas: true }), /\n=1\+1\r/);
});

test('JSON keeps all digits, and gives duplicate columns distinct names', () => {
  assert.equal(
    toJson(
      ['a', 'a'],
      [
        [large, whole],
        [blob, { $real: 'Infinity' }],
      ],
    ),
    '[\n  {"a": 9223372036854775807, "a_2": 1.0},\n  {"a": {"$blob":"AP8="}, "a_2": {"$real":"Infinity"}}\n]\n',
  );
});

test('Markdown shows special characters as they are', () => {
  assert.equal(
    toMarkdown(
      ['a|b', 'n'],
      [
        ['<b>\nx', 1],
        [null, 2.5],
      ],
    ),
    '| a\\|b | n |\n| --- | --: |\n| \\<b\\><br>x | 1 |\n| NULL | 2.5 |\n',
  );
});

test('INSERT quotes names and values', () => {
  assert.equal(
    toInsert(
      ['id', 'my name'],
      [
        [1, "it's"],
        [2, blob],
      ],
      'select',
    ),
    "INSERT INTO \"select\"(id, \"my name\") VALUES\n(1, 'it''s'),\n(2, X'00ff');\n",
  );
});

test('A cell is short and on one line', () => {
  assert.equal(cellText('a\nb'), 'a ⏎ b');
  assert.equal(cellText('x'.repeat(9), 3), 'xxx…');
  assert.equal(cellText(blob), "x'00ff' 2 B");
  assert.equal(cellText({ $blob: Buffer.alloc(100).toString('base64') }), `x'${'00'.repeat(16)}…' 100 B`);
});

test('Only CSV for spreadsheets starts with a UTF-8 byte order mark', () => {
  assert.deepEqual(
    formats.filter(each => each.mark).map(each => [each.name, each.mark]),
    [['CSV', '\ufeff']],
  );
});
