import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../../../src/server/Graft.Console/Assets/core/api.js';
import { parser } from '../../../../src/server/Graft.Console/Assets/core/events.js';
import { ago, count, figure, latency, limit, plural, size, span } from '../../../../src/server/Graft.Console/Assets/core/format.js';
import { looksOf, withLeader } from '../../../../src/server/Graft.Console/Assets/core/live.js';
import { parse, to } from '../../../../src/server/Graft.Console/Assets/core/router.js';

/** Returns the events parsed from a stream that arrives in the given chunks. */
function read(...pieces) {
  const events = [];
  const take = parser(event => events.push(event));
  pieces.forEach(take);
  return events;
}

test('An event is parsed intact at any chunk boundary', () => {
  const stream = 'id: 7\r\nevent: status\r\ndata: {"term":\r\ndata: 3}\r\n\r\n: beat\n\nevent: raft\ndata: {}\n\n';
  const expected = [
    { name: 'status', data: { term: 3 }, id: '7' },
    { name: 'raft', data: {}, id: '7' },
  ];
  for (let cut = 0; cut <= stream.length; cut++) {
    assert.deepEqual(read(stream.slice(0, cut), stream.slice(cut)), expected, `cut at ${cut}`);
  }
});

test('A truncated event is not emitted', () => {
  assert.deepEqual(read('event: status\ndata: {"term":3}\n'), []);
});

test('A route preserves the parameters in its URL', () => {
  const hash = to('rows', 'a/b & c', { from: 5, q: 'x=1?', empty: '', none: null });
  assert.deepEqual(parse(hash), { path: ['rows', 'a/b & c'], query: { from: '5', q: 'x=1?' } });
});

test('A partially typed URL still resolves to a route', () => {
  assert.deepEqual(parse('#/nodes/%E0%A4%A'), { path: ['nodes', '%E0%A4%A'], query: {} });
  assert.deepEqual(parse(''), { path: [], query: {} });
});

test('A server URL contains only the parameters that are set', () => {
  assert.equal(
    address('/db/backup', { compress: true, fmt: false, tables: 'a,b' }),
    '../db/backup?compress&tables=a%2Cb',
  );
  assert.equal(address('/api/v1/log'), '../api/v1/log');
});

test('Numbers are formatted with suitable precision', () => {
  assert.deepEqual([0, 0.123, 7.44, 12.34, 1234.5].map(figure), ['0', '0.12', '7.4', '12.3', '1,235']);
  assert.deepEqual([0, 999, 1000, 1250, 9950, 999500, 50 * 2 ** 20, 72 * 2 ** 30].map(size), [
    '0 B',
    '999 B',
    '1 KB',
    '1.3 KB',
    '10 KB',
    '1 MB',
    '52 MB',
    '77 GB',
  ]);
  assert.deepEqual([50 * 2 ** 20, 2e9, 1001].map(limit), ['50MiB', '2GB', '1001B']);
  assert.deepEqual([0.00004, 0.0019, 2].map(latency), ['40 µs', '1.9 ms', '2 s']);
  assert.deepEqual([0.34, 14, 180, 7200, 432000].map(span), ['340 ms', '14 s', '3 min', '2 h', '5 days']);
});

test('An unknown value is shown as a dash', () => {
  assert.deepEqual([count(null), size(undefined), latency(NaN), span(null), ago(null)], ['–', '–', '–', '–', '–']);
});

test('A count agrees with its noun', () => {
  assert.deepEqual([plural(1, 'entry', 'entries'), plural(1200, 'entry', 'entries')], ['1 entry', '1,200 entries']);
});

test('A new leader replaces the previous leader', () => {
  const cluster = {
    leader: 'n1',
    term: 2,
    nodes: [
      { id: 'n1', leads: true },
      { id: 'n2', leads: false },
    ],
  };
  const next = withLeader(cluster, { leader: 'n2', term: 3 });
  assert.deepEqual(next, {
    leader: 'n2',
    term: 3,
    nodes: [
      { id: 'n1', leads: false },
      { id: 'n2', leads: true },
    ],
  });
  assert.equal(cluster.nodes[0].leads, true);
});

test('A write does not change the displayed cluster state unless a node lags', () => {
  const status = (commit, lag) => ({ term: 2, commit, applied: commit, nodes: [{ id: 'n1', match: commit, lag }] });
  assert.equal(looksOf(status(7, 0)), looksOf(status(8, 0)));
  assert.notEqual(looksOf(status(7, 0)), looksOf(status(8, 3)));
});
