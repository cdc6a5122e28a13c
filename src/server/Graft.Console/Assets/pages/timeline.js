// @ts-check
// The timeline page: when and why leadership changed, as recorded by the serving node.

import { get, sentence } from '../core/api.js';
import { heading, notice, panel, pending } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { clock, moment, nodeName, span } from '../core/format.js';
import { live, onResync, servingNode, withNames } from '../core/live.js';
import { replace, to } from '../core/router.js';
import { lanes, reigns } from '../parts/lanes.js';

/** @typedef {import('../parts/lanes.js').Happening} Happening */

/** The symbol and label of each known event kind. @type {Record<string, [string, string]>} */
const kinds = {
  leader: ['★', 'Leader elected'],
  lost: ['✕', 'Leader lost'],
  election: ['?', 'Election'],
  stepdown: ['↓', 'Stepped down'],
  transfer: ['→', 'Leadership transfer'],
  members: ['+', 'Membership change'],
  snapshot: ['▣', 'Snapshot'],
  trouble: ['!', 'Problem'],
  link: ['~', 'Connection'],
  started: ['▸', 'Node started'],
  stopped: ['■', 'Node stopped'],
};
const ranges = {
  '1h': ['Last hour', 3600],
  '24h': ['Last 24 hours', 86400],
  '7d': ['Last 7 days', 604800],
  all: ['All time', Infinity],
};
const eventsMax = 5000;

/** @type {import('../core/page.js').Create} */
export default function timeline(page) {
  /** @type {Happening[]} The oldest first. */
  let older = [];
  let isAtEnd = false;
  let failure = '';
  const reignNow = () => `${live.cluster?.term} ${live.cluster?.leader}`;
  let reign = reignNow();
  const loaded = page.load(signal => get('/api/v1/timeline', { signal, query: { count: 500 } }));
  page.onLeave(onResync(loaded.reload));
  page.poll(15000, loaded);

  const all = () => {
    const newer = /** @type {Happening[]} */ (loaded.data?.events ?? []);
    return [...older.filter(event => event.id < (newer[0]?.id ?? Infinity)), ...newer].slice(-eventsMax);
  };

  const loadOlder = async () => {
    try {
      const { events } = await get('/api/v1/timeline', {
        signal: page.signal,
        query: { count: 500, before: all()[0]?.id },
      });
      isAtEnd = events.length === 0;
      older = [...events, ...older];
      failure = '';
    } catch (error) {
      failure = page.signal.aborted ? '' : sentence(error);
    }

    page.update();
  };

  /** @param {Record<string, string>} changes */
  const set = changes => {
    page.place.query = { ...page.place.query, ...changes };
    replace(to('timeline', page.place.query));
    page.update();
  };

  return {
    isLive: true,
    render() {
      if (reign !== reignNow()) {
        reign = reignNow();
        setTimeout(loaded.reload, 300); // The node records the event shortly afterwards.
      }

      const { range = '24h', kind = '', q = '' } = page.place.query;
      const [, seconds] = /** @type {Record<string, any>} */ (ranges)[range] ?? ranges['24h'];
      const now = Date.now();
      const events = all();
      const led = reigns(events, now).filter(reign => reign.to > now - seconds * 1000);
      const shown = events
        .filter(
          event =>
            Date.parse(event.time) > now - seconds * 1000 &&
            (!kind || event.kind === kind) &&
            textOf(event, live.cluster?.nodes).toLowerCase().includes(q.toLowerCase()),
        )
        .reverse();
      const voters = (live.cluster?.nodes ?? []).filter(node => node.role === 'voter').map(node => node.id);
      return [
        heading(
          'Timeline',
          h(
            'select',
            {
              'aria-label': 'Time range',
              value: range,
              onchange: (/** @type {any} */ event) => set({ range: event.target.value }),
            },
            Object.entries(ranges).map(([value, [name]]) => h('option', { key: value, value }, name)),
          ),
        ),
        pending(loaded),
        loaded.data &&
          panel(
            'Leadership',
            led.length > 0 ? lanes(led, voters) : h('p.quiet', 'No leader recorded in this time range.'),
            summary(led),
          ),
        loaded.data &&
          h(
            'section.panel',
            { 'aria-label': 'Events' },
            h(
              'div.panel-head',
              h('h2', `Events recorded by ${nodeName(servingNode())}`),
              h(
                'form.filter-bar',
                { role: 'search', onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
                h('input', {
                  type: 'search',
                  placeholder: 'Filter',
                  'aria-label': 'Filter events',
                  value: q,
                  oninput: (/** @type {any} */ event) => set({ q: event.target.value }),
                }),
                h(
                  'select',
                  {
                    'aria-label': 'Event type',
                    value: kind,
                    onchange: (/** @type {any} */ event) => set({ kind: event.target.value }),
                  },
                  h('option', { value: '' }, 'All events'),
                  Object.entries(kinds).map(([value, [, name]]) => h('option', { key: value, value }, name)),
                ),
              ),
            ),
            shown.length > 0 ? h('ol.events', byDay(shown)) : h('p.quiet', 'No matching events.'),
            failure && notice('error', failure),
            !isAtEnd &&
              events.length > 0 &&
              events.length < eventsMax &&
              events[0].id > 1 &&
              h('div', h('button.small', { type: 'button', onclick: loadOlder }, 'Load older events')),
          ),
      ];
    },
  };
}

/** @param {Happening[]} events The newest first. Each day other than today gets a heading. */
function byDay(events) {
  let day = moment(Date.now()).slice(0, 10);
  return events.map(event => {
    const before = day;
    day = moment(event.time).slice(0, 10);
    return [day !== before && h('li.day', { key: day }, day), happening(event)];
  });
}

/** @param {Happening} event */
function happening({ id, time, kind, term = 0, text }) {
  return h(
    'li',
    { key: id },
    h('time.quiet', { datetime: time, title: moment(time) }, clock(time, true)),
    h(`span.event-sign.${kind}`, { 'aria-hidden': 'true' }, kinds[kind]?.[0] ?? '·'),
    h('span.event-text', textOf({ kind, text }, live.cluster?.nodes)),
    term > 0 ? h(`span.term.term-${term % 6}`, { title: `Term ${term}` }, `t${term}`) : h('span'),
  );
}

/**
 * Rewrites a node's log line, such as `n1: the members are now n1:voter, n2:joining (…).`, for the list.
 * @param {{ kind: string, text: string }} event
 * @param {import('../core/live.js').Member[]} [nodes] A log line has a new member's address in place of its name.
 */
export function textOf({ kind, text }, nodes = []) {
  if (kind !== 'members') {
    return withNames(text);
  }

  return withNames(text)
    .replace(/^\S+: the members/, 'The members')
    .replace(' are now ', text.includes('(old voter)') ? ' are changing to ' : '$&')
    .replaceAll(' (old voter)', '')
    .replace(/\S+:\d+(?=:)/g, address => nodes.find(node => node.address === address)?.name || address)
    .replace(/:(voter|learner|joining|leaving|witness)\b/g, (_, role) => (role === 'voter' ? '' : ` (${role})`))
    .replace(/ \(membership change at index \d+\)|, by the configuration at index \d+/, ''); // Current and old wording.
}

/** @param {import('../parts/lanes.js').Reign[]} led The periods whose leaderless time to summarize. */
function summary(led) {
  const without = led.filter(reign => reign.leader === null);
  const times = without.map(reign => (reign.to - reign.from) / 1000);
  const seconds = times.reduce((sum, time) => sum + time, 0);
  return h(
    'p.quiet',
    without.length === 0
      ? 'No periods without a leader were recorded while this node was running.'
      : `Time without a leader: ${span(seconds)} in total, longest period ${span(Math.max(...times))}.`,
  );
}
