// @ts-check
// The freshness indicator: which node supplied the displayed data, and how long ago.

import { h } from '../core/dom.js';
import { nodeName, span } from '../core/format.js';
import { age, live, servingNode } from '../core/live.js';

const lateAfter = 3;
const staleAfter = 10;

/** Classifies the age of the displayed data as `fresh`, `late` or `stale`. */
export function trust() {
  const seconds = age();
  return seconds < lateAfter ? 'fresh' : seconds < staleAfter ? 'late' : 'stale';
}

export function freshness() {
  const server = servingNode();
  const name = server ? nodeName(server) : (live.server?.address ?? location.host);
  const text =
    live.heard === 0
      ? 'connecting…'
      : live.isPaused
        ? 'paused'
        : trust() === 'fresh'
          ? 'live'
          : `updated ${span(Math.floor(age()))} ago`;
  return h(
    'p.stamp',
    {
      class: live.isPaused ? 'late' : live.heard === 0 ? 'late' : trust(),
      title: `This page shows the cluster state as reported by ${name}.`,
    },
    h('span.dot', { 'aria-hidden': 'true' }),
    h('span.stamp-node', h('span.wordy', 'served by '), h('strong', name)),
    h('span.stamp-age', text),
  );
}
