import assert from 'node:assert/strict';
import { test } from 'node:test';
import { showMatches, showPlan } from '../../../../src/server/Graft.Console/Assets/parts/undo.js';
import { h } from '../../../../src/server/Graft.Console/Assets/core/dom.js';

const textsOf = node => (node.tag === '#text' ? [node.props.text] : node.children.flatMap(textsOf));
const markup = '<img src=x onerror=alert(1)>';
const write = { entry: 7, time: '2026-05-03T14:02:11.000Z', user: null, statement: markup };

test('A plan shows skipped rows and the command, with data as text', () => {
  const table = {
    ...{ name: 'orders', inserted: 2, updated: 0, already_restored: 0, added: 0, skipped: 3, renumbered: 0 },
    ...{ recreated: false, omission: null, side_table: 'saved', samples: [], reasons: ['id=1: changed later'] },
    ...{ new_rowids: [], suspended_triggers: [], maintained_tables: [] },
  };

  const texts = textsOf(showPlan({ ...write, tables: [table], changes: true, complete: false, command: 'graft x' }));

  for (const text of [markup, '3 rows will be skipped and copied to saved', 'and 2 more', 'graft x']) {
    assert.ok(texts.includes(text), text);
  }
  assert.ok(texts.some(text => text.includes('cannot restore everything')));
});

test('An incomplete search says what it left out', () => {
  const found = { writes: [write], count: 5, complete: false, warnings: ['Entries 2 to 3 are missing.'] };

  const texts = textsOf(h('div', showMatches(found, null)));

  for (const text of [markup, 'Entries 2 to 3 are missing.', 'Showing the newest 1 of 5 matches.']) {
    assert.ok(texts.includes(text), text);
  }
});
