import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Writer } from '../../../../src/server/Graft.Console/Assets/sql/once.js';

const failure = (status, outcome, message = 'No.') => Object.assign(new Error(message), { status, outcome });

/** Writes against the given sequence of responses, and reports the idempotency keys used. */
const run = async answers => {
  let sessions = 0;
  const keys = [];
  const writer = new Writer({ open: async () => String(++sessions), wait: async () => {} });
  const send = async key => {
    keys.push(key);
    const answer = answers.shift();
    if (answer instanceof Error) {
      throw answer;
    }

    return answer;
  };
  const results = [];
  while (answers.length > 0) {
    results.push(await writer.write(send).catch(error => error.message));
  }

  return { keys, results };
};

test('A write whose response is lost is retried with the same sequence number', async () => {
  const { keys, results } = await run([failure(0), failure(504, 'unknown'), 'done', 'next']);

  assert.deepEqual(keys, ['1/1', '1/1', '1/1', '1/2']);
  assert.deepEqual(results, ['done', 'next']);
});

test('A request for a session is retried if its response is lost', async () => {
  const failures = [failure(0), failure(504, 'unknown')];
  const open = async () => (failures.length > 0 ? Promise.reject(failures.shift()) : '7');

  const key = await new Writer({ open, wait: async () => {} }).write(async key => key);

  assert.equal(key, '7/1');
});

test('A write that got no session is not reported as possibly applied', async () => {
  const writer = new Writer({ open: () => Promise.reject(failure(0)), wait: async () => {} });

  await assert.rejects(writer.write(assert.fail), { message: 'No.' });
});

test('A rejected write is not retried', async () => {
  const { keys, results } = await run([failure(503, 'rejected'), 'next']);

  assert.deepEqual(keys, ['1/1', '1/2']);
  assert.equal(results[0], 'No.');
});

test('A write whose key another request has used fails for good, and the next one gets a new session', async () => {
  const { keys, results } = await run([failure(0), failure(422, 'rejected'), 'next']);

  assert.deepEqual(keys, ['1/1', '1/1', '2/2']);
  assert.deepEqual(results, ['No.', 'next']);
});

test('A new session is opened when the first one expires', async () => {
  const { keys } = await run([failure(409), 'done']);

  assert.deepEqual(keys, ['1/1', '2/2']);
});

test('If the outcome of a write stays unknown, the user is told to check the data', async () => {
  const { results } = await run([failure(0), failure(0), failure(0), failure(0), failure(0)]);
  const expired = await run([failure(0), failure(409)]);
  const rejected = await run([failure(504, 'unknown'), failure(503, 'rejected')]);

  assert.match(rejected.results[0], /may still have been applied/);
  assert.match(results[0], /may still have been applied/);
  assert.match(expired.results[0], /may still have been applied/);
});
