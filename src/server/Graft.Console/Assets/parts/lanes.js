// @ts-check
// The leadership chart, with one lane per node. Long periods without a change are compressed and labelled with their
// duration.

import { h } from '../core/dom.js';
import { clock, moment, nodeName, offset, shortId, span } from '../core/format.js';
import { has, member } from '../core/live.js';
import { to } from '../core/router.js';

/**
 * @typedef {{ id: number, time: string, kind: string, term?: number, leader?: string, text: string,
 *   previous?: string }} Happening
 * @typedef {{ leader: string | null, term: number, from: number, to: number }} Reign
 * A period with one leader, or with none (`leader` is null).
 */

/**
 * Derives the leadership periods from the events that one node recorded.
 * @param {Happening[]} events The oldest first.
 * @param {number} now
 * @returns {Reign[]}
 */
export function reigns(events, now) {
  /** @type {Reign[]} */
  const found = [];
  let open = /** @type {Reign | null} */ (null);
  /** @param {number} at */
  const end = at => {
    if (open && at > open.from) {
      found.push({ ...open, to: at });
    }

    open = null;
  };

  /** @param {number} from @param {number} term */
  const lose = (from, term) => {
    if (open === null || open.leader !== null) {
      const since = Math.max(open?.from ?? 0, from);
      end(since);
      open = { leader: null, term, from: since, to: since };
      return;
    }

    // The election event may be recorded before the leader loss that triggered the election.
    const before = found.at(-1);
    if (before?.to === open.from && from < open.from) {
      before.to = open.from = Math.max(before.from, from);
    }
  };

  for (const { kind, time, term = 0, leader = null, previous } of events) {
    const at = Date.parse(time);
    if (kind === 'leader') {
      if (open?.leader !== leader || open.term !== term) {
        end(at);
        open = { leader, term, from: at, to: at };
      }
    } else if (kind === 'lost' || kind === 'stepdown' || (kind === 'election' && open?.leader)) {
      // A node detects the loss half a second or more after the leader's last message.
      lose(previous ? Date.parse(previous) : at, term);
    } else if (kind === 'stopped') {
      end(at);
    } else if (kind === 'started') {
      end(previous ? Date.parse(previous) : at);
    }
  }

  end(now);
  return found;
}

/**
 * Maps times to positions from 0 to 1, scaling each interval between consecutive times logarithmically.
 * @param {number[]} moments
 * @returns {(at: number) => number}
 */
export function squeeze(moments) {
  const points = [...new Set(moments)].sort((a, b) => a - b);
  const places = [0];
  for (let i = 1; i < points.length; i++) {
    places.push(places[i - 1] + Math.log2(1.05 + (points[i] - points[i - 1]) / 3000));
  }

  const all = places.at(-1) || 1;
  return at => {
    const i = points.findIndex(point => point >= at);
    if (i <= 0) {
      return i === 0 ? 0 : 1;
    }

    const part = (at - points[i - 1]) / (points[i] - points[i - 1]);
    return (places[i - 1] + part * (places[i] - places[i - 1])) / all;
  };
}

/** @param {number} part */
const percent = part => `${(100 * part).toFixed(2)}%`;

/** @param {Reign[]} all @param {string[]} nodes Ids of the members, which have a lane even if they never led. */
export function lanes(all, nodes) {
  const leaders = all.map(reign => reign.leader).filter(leader => leader !== null);
  const rows = [...new Set([...nodes, ...leaders])];
  const place = squeeze(all.flatMap(reign => [reign.from, reign.to]));
  const ticks = all.filter((reign, i) => i === 0 || place(reign.from) - place(all[i - 1].from) > 0.09);
  return h(
    'div.lanes',
    { role: 'group', 'aria-label': summary(all) },
    rows.map(id => [
      h('span.lane-name', { key: `name ${id}` }, member(id) ? nodeName(member(id)) : shortId(id)),
      h(
        'div.lane',
        { key: id },
        all.filter(reign => reign.leader === id || reign.leader === null).map(reign => bar(reign, place)),
      ),
    ]),
    h('span.lane-name', { key: 'axis name' }, `UTC${offset(Date.now()).replace('Z', '')}`),
    h(
      'div.lane-axis',
      { key: 'axis' },
      ticks.map(({ from }) =>
        h('span', { key: from, style: { left: percent(place(from)) } }, clock(from).slice(0, 5)),
      ),
    ),
  );
}

/** @param {Reign} reign @param {(at: number) => number} place Maps a time to a position from 0 to 1. */
function bar({ leader, term, from, to: end }, place) {
  const length = span((end - from) / 1000);
  const tag = leader !== null && has('admin') ? 'a' : 'div';
  return h(
    leader === null ? 'div.reign.nobody' : `${tag}.reign.term-${term % 6}`,
    {
      key: `${term} ${from}`,
      href: tag === 'a' && to('log', { at: new Date(from).toISOString() }),
      style: { left: percent(place(from)), width: percent(place(end) - place(from)) },
      title:
        leader === null
          ? `No leader for ${length}, starting ${moment(from)}`
          : `Term ${term}: ${length}, starting ${moment(from)}${tag === 'a' ? '. Click to view the Raft log' : ''}`,
    },
    leader !== null && h('span', `t${term} · ${length}`),
  );
}

/** @param {Reign[]} all */
function summary(all) {
  const led = all.filter(reign => reign.leader !== null);
  const last = led.at(-1);
  return last
    ? `${nodeName(member(last.leader))} became leader at ${moment(last.from)}. Terms with a leader: ${led.length}.`
    : 'No leader recorded yet.';
}
