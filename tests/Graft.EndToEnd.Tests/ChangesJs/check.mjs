// Subscribes with eventsource and receives webhooks with standardwebhooks, while the first node, the leader, is killed.
// Usage: node check.mjs PID_OF_FIRST_NODE URL URL URL
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { EventSource } from 'eventsource';
import { Webhook } from 'standardwebhooks';

const [pid, ...nodes] = process.argv.slice(2);
const batch = 20_000;

async function post(node, path, body) {
  const response = await fetch(node + path, { method: 'POST', body: JSON.stringify(body) });
  const result = await response.text();
  assert.ok(response.ok && !result.includes('"error":"'), result);
  return JSON.parse(result);
}

async function until(condition) {
  console.log(`Waiting for ${condition}`);
  while (!condition()) {
    await sleep(20);
  }
}

// Repeating this statement changes nothing, so it can be retried during the election.
const insert = (first, last) => [
  `WITH RECURSIVE n(i) AS (SELECT ${first} UNION ALL SELECT i + 1 FROM n WHERE i < ${last})
   INSERT OR IGNORE INTO t SELECT i, hex(randomblob(200)) FROM n`,
];

await post(nodes[0], '/api/v1/settings', { changes: true });
await post(nodes[0], '/db/execute', ['CREATE TABLE t(id INTEGER PRIMARY KEY, filler TEXT)']);

const bodies = new Map();
const posted = [];
const receiver = createServer(async (request, response) => {
  // The leader can be killed in the middle of a request.
  const body = await text(request).catch(() => null);
  if (body === null) {
    return;
  }

  const message = new Webhook(secret).verify(body, request.headers);
  assert.throws(() => new Webhook(secret).verify(`${body} `, request.headers));
  const id = request.headers['webhook-id'];
  if (bodies.has(id)) {
    assert.equal(body, bodies.get(id));
  } else {
    bodies.set(id, body);
    posted.push(...message.data.changes.map(change => change.after.id));
  }

  response.end();
}).listen(0, '127.0.0.1');
await once(receiver, 'listening');
const { secret } = await post(nodes[0], '/api/v1/webhooks', {
  name: 'check',
  url: `http://127.0.0.1:${receiver.address().port}/`,
});

// Each connection goes to the next node, as it would behind a load balancer.
const resumedAt = [];
const source = new EventSource(`${nodes[0]}/api/v1/changes?table=t`, {
  fetch(url, init) {
    const node = nodes[resumedAt.length % nodes.length];
    resumedAt.push(init.headers['Last-Event-ID']);
    return fetch(String(url).replace(nodes[0], node), init);
  },
});
const streamed = [];
source.onmessage = event => {
  const change = JSON.parse(event.data);
  if (change.op === 'insert' && streamed.push(change.after.id) === 100) {
    process.kill(Number(pid), 'SIGKILL');
  }
};
source.onerror = error => assert.notEqual(source.readyState, EventSource.CLOSED, error.message);
await once(source, 'heartbeat');

// The node may be killed before it responds. Any earlier failure may mean that the rows weren't inserted.
while (streamed.length < 100 && !(await post(nodes[0], '/db/execute', insert(1, batch)).catch(console.log))) {
  await sleep(100);
}

await until(() => streamed.length >= 100);
while (!(await post(nodes[1], '/db/execute', insert(batch + 1, batch + 10)).catch(console.log))) {
  await sleep(100);
}

await until(() => streamed.at(-1) === batch + 10 && posted.at(-1) === batch + 10);
const expected = Array.from({ length: batch + 10 }, (_, i) => i + 1);
assert.deepEqual(streamed, expected);
assert.deepEqual(posted, expected);
assert.ok(resumedAt.length > 1);
console.log(`Resumed at ${resumedAt[1]}. Every change arrived once.`);
process.exit(0);
