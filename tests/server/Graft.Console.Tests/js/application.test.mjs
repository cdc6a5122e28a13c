import assert from 'node:assert/strict';
import { test } from 'node:test';

const stored = new Map();
globalThis.sessionStorage = {
  getItem: name => stored.get(name) ?? null,
  setItem: (name, value) => stored.set(name, value),
  removeItem: name => stored.delete(name),
};
const { address, chooseDatabase } = await import('../../../../src/server/Graft.Console/Assets/core/api.js');
const { summary } = await import('../../../../src/server/Graft.Console/Assets/pages/application.js');

test('Only requests for data name the chosen database', () => {
  chooseDatabase('data/shop.db');

  assert.equal(address('/db/query', { timings: true }), '../db/query?database=data%2Fshop.db&timings');
  assert.equal(address('/api/v1/schema'), '../api/v1/schema?database=data%2Fshop.db');
  assert.equal(address('/db/backup', { database: 'other.db' }), '../db/backup?database=other.db');
  assert.equal(address('/api/v1/cluster'), '../api/v1/cluster');
});

test('The summary names the machine on which the application waits', () => {
  const nodes = [
    { name: 'ann', state: 'standby' },
    { name: 'bob', state: 'waiting' },
  ];

  assert.deepEqual(summary({ name: 'site', nodes }), ['error', "site can't start yet on bob. The reason is below."]);
});
