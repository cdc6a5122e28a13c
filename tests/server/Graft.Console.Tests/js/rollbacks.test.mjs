import assert from 'node:assert/strict';
import { test } from 'node:test';
import { undoneByScript } from '../../../../src/server/Graft.Console/Assets/sql/rollbacks.js';
import { split } from '../../../../src/server/Graft.Console/Assets/sql/tokens.js';

const undone = sql => [...undoneByScript(split(sql))].sort();

test('ROLLBACK undoes the statements of its own transaction', () => {
  assert.deepEqual(undone('BEGIN; a; COMMIT; b; BEGIN; c; SAVEPOINT s; d; RELEASE s; ROLLBACK; e'), [5, 6, 7, 8]);
  assert.deepEqual(undone('SAVEPOINT s; a; RELEASE s; SAVEPOINT s; b; ROLLBACK TRANSACTION'), [4]);
});

test('ROLLBACK TO undoes the statements after the latest savepoint of that name, and keeps the savepoint', () => {
  assert.deepEqual(undone('SAVEPOINT s; a; SAVEPOINT "S"; b; ROLLBACK TO s; RELEASE s; c; RELEASE s'), [3]);
  assert.deepEqual(undone('SAVEPOINT s; a; ROLLBACK TO s; b; ROLLBACK TO SAVEPOINT s; c; RELEASE s'), [1, 2, 3]);
});
