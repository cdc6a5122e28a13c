import assert from 'node:assert/strict';
import { test } from 'node:test';
import { get } from '../../../../src/server/Graft.Console/Assets/core/api.js';

test("A node's error keeps its names, and stays a sentence without the default group's ID", async t => {
  for (const [sent, shown] of [
    ['reader lacks the permission write', 'reader lacks the permission write'],
    ['g1 lacks the permission read:g1', 'g1 lacks the permission read:g1'],
    ['leader not found: No leader can be elected for g1. No quorum.', 'No leader can be elected. No quorum.'],
  ]) {
    t.mock.method(globalThis, 'fetch', async () => new Response(sent, { status: 503 }));

    await assert.rejects(get('/status'), { message: shown });
  }
});
