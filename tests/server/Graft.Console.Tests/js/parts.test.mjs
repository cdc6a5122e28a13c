import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textOf } from '../../../../src/server/Graft.Console/Assets/pages/timeline.js';
import { ceiling, line, thin } from '../../../../src/server/Graft.Console/Assets/parts/chart.js';
import { connections } from '../../../../src/server/Graft.Console/Assets/parts/connect.js';
import { firstSince, matches, merge } from '../../../../src/server/Graft.Console/Assets/parts/entries.js';
import { verdict } from '../../../../src/server/Graft.Console/Assets/parts/health.js';
import { Pace, progressOf } from '../../../../src/server/Graft.Console/Assets/parts/joining.js';
import { reigns, squeeze } from '../../../../src/server/Graft.Console/Assets/parts/lanes.js';
import { lagOf } from '../../../../src/server/Graft.Console/Assets/parts/members.js';
import { explain, failureOf } from '../../../../src/server/Graft.Console/Assets/parts/restore.js';

const at = seconds => new Date(seconds * 1000).toISOString();
const cluster = (voters, reachable, leader = 'n1') => ({
  leader,
  quorum: { voters, needed: Math.floor(voters / 2) + 1, reachable, tolerance: Math.floor((voters - 1) / 2) },
});

test('A node leads until another one does, or until it is lost', () => {
  const events = [
    { id: 1, time: at(0), kind: 'started', term: 0 },
    { id: 2, time: at(10), kind: 'leader', term: 2, leader: 'a' },
    { id: 3, time: at(100), kind: 'lost', term: 2 },
    { id: 4, time: at(101), kind: 'election', term: 3 },
    { id: 5, time: at(102), kind: 'leader', term: 3, leader: 'b' },
    { id: 6, time: at(200), kind: 'leader', term: 4, leader: 'a' },
  ];
  assert.deepEqual(reigns(events, 300000), [
    { leader: 'a', term: 2, from: 10000, to: 100000 },
    { leader: null, term: 2, from: 100000, to: 102000 },
    { leader: 'b', term: 3, from: 102000, to: 200000 },
    { leader: 'a', term: 4, from: 200000, to: 300000 },
  ]);
});

test('An outage starts at the last contact with the leader, not when it is detected', () => {
  const led = { id: 1, time: at(10), kind: 'leader', term: 2, leader: 'a' };
  const lost = { time: at(100.7), kind: 'lost', term: 2, previous: at(100) };
  const stands = { time: at(100.7), kind: 'election', term: 3 };
  const leads = { id: 4, time: at(100.708), kind: 'leader', term: 3, leader: 'b' };
  for (const events of [
    [led, lost, stands, leads],
    [led, stands, lost, leads],
  ]) {
    assert.deepEqual(
      reigns(events, 200000).map(({ leader, from, to }) => [leader, from, to]),
      [
        ['a', 10000, 100000],
        [null, 100000, 100708],
        ['b', 100708, 200000],
      ],
    );
  }
});

test('No leader is shown for the time that the recording node was down', () => {
  const events = [
    { id: 1, time: at(10), kind: 'leader', term: 2, leader: 'a' },
    { id: 2, time: at(500), kind: 'started', term: 2, previous: at(20) },
    { id: 3, time: at(501), kind: 'leader', term: 2, leader: 'a' },
  ];
  assert.deepEqual(
    reigns(events, 600000).map(reign => [reign.from, reign.to]),
    [
      [10000, 20000],
      [501000, 600000],
    ],
  );
});

test('A short period stays visible next to a long one', () => {
  const place = squeeze([0, 86400000, 86402000]);
  assert.deepEqual([place(0), place(86402000)], [0, 1]);
  assert.ok(place(86400000) < 0.98);
  assert.ok(place(43200000) < place(86400000));
});

test('The page displays the evaluation of the node, and makes none of its own', () => {
  assert.equal(verdict(cluster(3, 3)).word, 'Unknown');
  assert.match(verdict({ ...cluster(5, 4), health: 'DEGRADED', can_lose: 1 }).sentence, /tolerates 1 voter failure/);
  const full = verdict({ ...cluster(3, 3), health: 'DEGRADED', can_lose: 0, can_write: false });
  assert.deepEqual([full.level, full.canLose], ['error', 0]);
  assert.match(full.sentence, /^Writes fail/);
  const slow = verdict({ ...cluster(3, 3), health: 'DEGRADED', can_write: false, can_write_unblocked: true });
  assert.equal(slow.level, 'warning');
  assert.match(slow.sentence, /^Writes to a named database wait/);
});

test('A halted cluster shows the explanation of the node', () => {
  assert.equal(
    verdict({ ...cluster(3, 3), health: 'HALTED', explanation: 'It applies nothing.' }).sentence,
    'It applies nothing.',
  );
});

test('An unknown health is a warning that promises no fault tolerance', () => {
  const { level, word, sentence } = verdict({ ...cluster(3, 3), health: 'UNKNOWN', can_lose: 0 });
  assert.deepEqual([level, word], ['warning', 'Unknown']);
  assert.match(sentence, /could not verify/);
});

test('Downsampling keeps the peaks', () => {
  const values = Array.from({ length: 1000 }, (_, i) => (i === 777 ? 50 : 1));
  const fewer = thin(values, 100);
  assert.equal(fewer.length, 100);
  assert.equal(Math.max(...fewer), 50);
});

test('A line has a gap where data is missing', () => {
  assert.equal(line([1, 1, null, 2, 2], 2), 'M0.0 50.0L25.0 50.0M75.0 0.0L100.0 0.0');
});

test('A scale ends at a round number', () => {
  assert.deepEqual(
    [0, 0.0084, 3, 120, 5].map(top => ceiling(top)),
    [1, 0.01, 5, 200, 5],
  );
  assert.equal(ceiling(100e6, 'bytes'), 2 ** 27);
});

test('The log page keeps each entry once, and drops those at the far end', () => {
  const entries = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => ({ index: from + i }));
  assert.deepEqual(
    merge(entries(3, 5), entries(4, 8), 'new', 4).map(each => each.index),
    [8, 7, 6, 5],
  );
  assert.deepEqual(
    merge(entries(3, 5), entries(1, 3), 'old', 4).map(each => each.index),
    [4, 3, 2, 1],
  );
});

test('A log entry is found by its words, index and values', () => {
  const entry = {
    index: 4217,
    term: 7,
    kind: 'Command',
    text: 'INSERT INTO users VALUES (?)',
    values: [["'Ada'"]],
  };
  const by = text => matches(entry, { kind: '', text, showsOwn: false });
  assert.deepEqual([by('users insert'), by('4217'), by('ada'), by('orders')], [true, true, true, false]);
  assert.equal(matches({ index: 1, kind: 'NoOp' }, { kind: '', text: '', showsOwn: false }), false);
});

test('A new member is ready when it has caught up', () => {
  const node = { reachable: true, role: 'learner' };
  assert.equal(progressOf({ ...node, phase: 'snapshot', snapshot_bytes: 63, snapshot_total: 100 }).part, 0.63);
  assert.ok(progressOf({ ...node, lag: 801 }).part < 1);
  assert.equal(progressOf({ ...node, lag: 0 }).part, 1);
});

test('The remaining time is estimated from the catch-up rate', () => {
  const pace = new Pace();
  assert.equal(pace.guess(1000, 0), null);
  assert.equal(pace.guess(800, 2000), 8);
  assert.equal(new Pace().guess(5, 0), null);
});

test('A rejected restore reports the reason', () => {
  assert.equal(failureOf('{"results":[{"error":"it is no database"}]}'), 'it is no database');
  assert.equal(failureOf('{"error":"it is damaged"}'), 'it is damaged');
  assert.equal(failureOf('{"results":[]}'), '');
  assert.equal(failureOf('no JSON'), '');
});

test('A corrupt file gets recovery advice instead of a list of pages', () => {
  const failure = 'the database is damaged: *** in database main *** Tree 2 page 2 cell 248: invalid page number 7';
  assert.match(explain(failure, 'shop.db'), /^shop\.db is corrupt.*sqlite3 shop\.db \.recover > rescued\.sql$/);
  assert.equal(explain(failure.replace('damaged', 'corrupt'), 'shop.db'), explain(failure, 'shop.db'));
  assert.equal(explain('no such table: y', 'shop.sql'), 'no such table: y');
});

test('The first entry since a given time is found, even after compacted entries', async () => {
  const read = async index => (index < 40 ? undefined : { index, time: at(index) });
  assert.equal(await firstSince(70500, 1000, read), 71);
  assert.equal(await firstSince(0, 1000, read), 40);
  assert.equal(await firstSince(5000000, 1000, read), 1000);
});

test('The lag of a node is unknown until the leader has heard from it', () => {
  const picture = { ...cluster(3, 2), observed_by: 'n1', commit: 21, applied: 21 };

  assert.equal(lagOf({ id: 'n2', reachable: false, match: 0, lag: 21 }, picture), undefined);
  assert.equal(lagOf({ id: 'n2', reachable: false, match: 20, lag: 1 }, picture), 1);
  assert.equal(lagOf({ id: 'n2', reachable: true, match: 0, lag: 21 }, picture), 21);
});

test("The lag of a node includes its lag in the application's data", () => {
  const picture = { ...cluster(3, 2), observed_by: 'n1', commit: 21, applied: 21 };
  const node = { reachable: true, match: 21, lag: 0, application: { lag: 3001 } };

  assert.equal(lagOf({ ...node, id: 'n1' }, picture), 3001);
  assert.equal(lagOf({ ...node, id: 'n2' }, picture), 3001);
});

test('HTTP clients connect through the proxy, and drivers to the nodes that store data', () => {
  const nodes = [
    { address: 'a:1', role: 'voter' },
    { address: 'b:1', role: 'witness' },
    { address: 'c:1', role: 'learner' },
  ];
  const page = 'https://ann:secret@example.com/graft/ui/?secret#/secret';

  assert.deepEqual(connections(nodes, { page, usesTls: true, needsLogin: true }), [
    ['.NET', 'Host=a:1,c:1;TLS=True;Token=TOKEN'],
    ['Python', 'graft.connect("graft://a:1,c:1?tls=true", token="TOKEN")'],
    ['asyncio', 'await graft.aio.connect("graft://a:1,c:1?tls=true", token="TOKEN")'],
    [
      'Django',
      '"ENGINE": "graft.django", "HOST": "a:1,c:1", "NAME": "default", "OPTIONS": {"tls": True, "token": "TOKEN"}',
    ],
    ['Go', 'sql.Open("graft", "graft://:TOKEN@a:1,c:1?tls=true")'],
    ['libSQL', 'https://example.com/graft/'],
    ['HTTP', `curl -H 'Authorization: Bearer TOKEN' -d '["SELECT 1"]' 'https://example.com/graft/db/query'`],
  ]);
});

test('Clients trust a private CA, unless they connect through a proxy', () => {
  const lines = page =>
    connections([{ address: 'a:1', role: 'voter' }], { page, usesTls: true, privateCa: true, needsLogin: false })
      .filter(([, text]) => text.includes('ca.pem'))
      .map(([client]) => client);

  assert.deepEqual(lines('https://a:1/ui/'), ['.NET', 'Python', 'asyncio', 'Django', 'Go', 'Node.js', 'HTTP']);
  assert.deepEqual(lines('https://example.com/ui/'), ['.NET', 'Python', 'asyncio', 'Django', 'Go']);
});

test('A membership change lists the members by name', () => {
  const text = 'n1: the members are now n1:voter (old voter), b:1:voter, c:1:joining (membership change at index 9).';

  assert.equal(
    textOf({ kind: 'members', text }, [{ address: 'b:1', name: 'n2' }]),
    'The members are changing to n1, n2, c:1 (joining).',
  );
});
