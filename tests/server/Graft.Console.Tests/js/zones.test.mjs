import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clock, moment, zone } from '../../../../src/server/Graft.Console/Assets/core/format.js';

test('Every time states its zone, so a copied time means the same instant', () => {
  for (const [name, time, expected] of [
    ['Europe/Berlin', '2026-05-03T14:02:00Z', '2026-05-03 16:02:00+02:00'],
    ['Europe/Berlin', '2026-01-03T14:02:00Z', '2026-01-03 15:02:00+01:00'],
    ['America/St_Johns', '2026-01-03T01:02:00Z', '2026-01-02 21:32:00-03:30'],
    ['UTC', '2026-05-03T14:02:00Z', '2026-05-03 14:02:00Z'],
  ]) {
    process.env.TZ = name;
    zone.isUtc = false;
    assert.equal(moment(time), expected);
    assert.equal(clock(time), expected.slice(11));
    zone.isUtc = true;
    assert.equal(moment(time), time.replace('T', ' '));
  }
});
