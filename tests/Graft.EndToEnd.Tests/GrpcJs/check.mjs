// Sends words to a cluster, using only graft.proto and the gRPC library's own retries when a node fails. Runs until the
// file "lost" signals the failure. Arguments: graft.proto, the timeout of a call ("60s") and the node addresses.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import assert from 'node:assert/strict';

const require = createRequire(import.meta.url);
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');

const [proto, timeout, ...nodes] = process.argv.slice(2);
const { graft } = grpc.loadPackageDefinition(loader.loadSync(proto, { longs: String, enums: String, defaults: true }));

// Each write has a sequence number, so the library can retry it automatically.
const service = {
  loadBalancingConfig: [{ round_robin: {} }],
  methodConfig: [{
    name: [{ service: 'graft.v1.Group' }],
    waitForReady: true,
    retryPolicy: {
      maxAttempts: 5,
      initialBackoff: '0.2s',
      maxBackoff: '2s',
      backoffMultiplier: 3,
      retryableStatusCodes: ['UNAVAILABLE'],
    },
  }],
};
const group = new graft.v1.Group(`ipv4:${nodes.join(',')}`, grpc.credentials.createInsecure(), {
  'grpc.service_config': JSON.stringify(service),
});

const call = (method, request) => new Promise((resolve, reject) => {
  const deadline = Date.now() + 1000 * parseInt(timeout, 10);
  group[method](request, { deadline }, (error, response) => (error ? reject(error) : resolve(response)));
});

const { session } = await call('openSession', {});
const answers = new Set();
let last = '0';
let count = 0;
for (let more = 100; more > 0; more -= existsSync('lost') ? 1 : 0) {
  const number = ++count;
  const command = Buffer.from(JSON.stringify({ word: `word${number}` }));
  const { answer, index } = await call('write', { command, session, number, answeredBelow: number });
  answers.add(answer.toString());
  last = index;
}

// A write that was applied twice would be counted twice.
const query = Buffer.from('{"words":1}');
const { answer } = await call('read', { query, consistency: 'CONSISTENCY_AT_LEAST', atLeast: last });
assert.equal(answers.size, count);
assert.equal(JSON.parse(answer).count, count);

// A repeated request returns the same result.
const again = { command: Buffer.from('{"word":"again"}'), session, number: count + 1 };
assert.deepEqual(await call('write', again), await call('write', again));

// A rejected request reports the reason.
await assert.rejects(call('write', { command: again.command }), { code: grpc.status.INVALID_ARGUMENT });
group.close();
console.log(`All of it went: ${count} words`);
