import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { examine, unpack } from '../../../../src/server/Graft.Console/Assets/parts/given.js';

/** A database of two pages. `journal` is 2 for a WAL. */
function database(journal = 1) {
  const file = Buffer.alloc(8192);
  file.write('SQLite format 3\0', 'latin1');
  file.writeUInt16BE(4096, 16);
  file.writeUInt8(journal, 18);
  file.writeUInt32BE(7, 24);
  file.writeUInt32BE(2, 28);
  file.writeUInt32BE(7, 92);
  return file;
}

const kindOf = async (content, name = 'shop.db') => (await examine(new Blob([content]), name)).kind;

test('A database is detected by its header, even when compressed', async () => {
  assert.equal(await kindOf(database()), 'database');
  const unpacked = await examine(new Blob([gzipSync(database())]), 'shop.db.gz');
  assert.equal(unpacked.kind, 'database');
  assert.equal(unpacked.body.size, 8192);
});

test('A compressed file that exceeds the size limit is rejected', async () => {
  const packed = new Blob([gzipSync(database())]);
  assert.match((await unpack(packed, 'shop.db.gz', 8000)).why, /decompresses to more than/);
  assert.equal((await unpack(packed, 'shop.db.gz', 8192)).kind, 'database');
});

test('A database in WAL mode gets a note about its WAL file', async () => {
  assert.equal((await examine(new Blob([database(1)]), 'shop.db')).note, '');
  assert.match((await examine(new Blob([database(2)]), 'shop.db')).note, /shop\.db-wal/);
});

test('SQL is detected by its first keyword', async () => {
  for (const text of [
    'PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;',
    '-- a dump\n\n/* of\nyesterday */ create table t(a);',
    '\ufeffINSERT INTO t VALUES (1);',
    'BEGIN;',
  ]) {
    assert.equal(await kindOf(text, 'shop.sql'), 'sql', text);
  }
});

test('A file that is neither a database nor SQL is rejected with its type and advice', async () => {
  const cases = [
    ['', /is empty/],
    [database().subarray(0, 5000), /truncated: expected 8\.2 KB, but found 5 KB/],
    [database().subarray(0, 50), /truncated/],
    [gzipSync(database()).subarray(0, 30), /truncated or corrupt/],
    [Buffer.from('377f0682002de218', 'hex'), /journal/],
    [Buffer.from('504b0304140000', 'hex'), /ZIP/],
    [Buffer.from('fd377a585a000004', 'hex'), /compressed with xz/],
    ['%PDF-1.7\n', /PDF/],
    [Buffer.from('89504e470d0a1a0a', 'hex'), /image/],
    [Buffer.concat([Buffer.alloc(257), Buffer.from('ustar\0')]), /tar archive/],
    [Buffer.from(Array.from({ length: 4096 }, (_, i) => (i * 7919) % 251)), /encrypted/],
    ['id,name\n1,Ada\n', /CSV/],
    ['start,end\n1,2\n', /CSV/],
    ['{"id":1}\n', /JSON/],
  ];
  for (const [content, expected] of cases) {
    const { kind, why } = await examine(new Blob([content]), 'shop.db');
    assert.deepEqual([kind, expected.test(why)], ['refused', true], why);
  }

  assert.equal((await examine(new Blob(['a;b\n']), "it's.csv")).command, "graft import 'it'\\''s.csv'");
});
