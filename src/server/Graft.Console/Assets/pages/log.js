// @ts-check
// The log page: a live, filterable view of committed Raft log entries.

import { get, namedDatabase, sentence } from '../core/api.js';
import { heading, notice } from '../core/blocks.js';
import { copy } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { clock, count, moment, plural, size } from '../core/format.js';
import { live, watch } from '../core/live.js';
import { replace, to } from '../core/router.js';
import { firstSince, matches, meanings, merge } from '../parts/entries.js';

/** @typedef {import('../parts/entries.js').Entry} Entry */

const pageSize = 200;
/** The number of pages that one search scans before the user has to request more. */
const searchPages = 10;
/** The number of newer entries shown above the requested one. */
const entriesAfter = 8;
/** Beyond this scroll offset, in pixels, new entries are held back until the user asks for them. */
const readingFrom = 200;
/** The minimum row height on any screen, in pixels. */
const lineHeight = 32;
/** The number of rows rendered beyond the viewport while following new entries. */
const linesBelow = 10;
/** Above this many new rows per poll, too many to read, the polling rate is halved. */
const readableLines = 20;

/** @type {import('../core/page.js').Create} */
export default function log(page) {
  const { query } = page.place;
  /** @type {Entry[]} The newest first. */
  let entries = [];
  /** The first entry that this node still has. */
  let first = 1;
  let failure = '';
  let isBusy = false;
  let isTail = !query.from && !query.at;
  let lastFetch = 0;
  const filter = { kind: query.type ?? '', text: query.q ?? '', showsOwn: query.own === '1' };

  // The live status describes only the default database.
  const own = namedDatabase
    ? page.load(signal => get('/status', { query: { key: 'store.raft.commit_index' }, signal }))
    : null;
  const committed = () => (own ? own.data : live.cluster?.commit);
  own && page.poll(1000, own);

  /** @param {Record<string, any>} request @param {'new' | 'old'} side */
  const fetch = async (request, side) => {
    isBusy = true;
    if (side === 'old') {
      page.update();
    }

    try {
      const answer = await get('/api/v1/log', { query: request, signal: page.signal });
      first = answer.first ?? first;
      failure = answer.entries.length === 0 && answer.message ? answer.message : '';
      entries = merge(entries, answer.entries, side, side === 'new' && isTail ? 500 : 2000);
    } catch (error) {
      failure = page.signal.aborted ? '' : sentence(error);
    }

    isBusy = false;
    page.update();
  };

  /** The minimum interval between fetches of new entries, in milliseconds. */
  let pause = 1000;
  const follow = async () => {
    const commit = committed() ?? 0;
    const last = entries[0]?.index ?? 0;
    if (
      isTail &&
      !isBusy &&
      !document.hidden &&
      !live.isPaused &&
      scrollY <= readingFrom &&
      commit > last &&
      Date.now() - lastFetch >= (failure ? 10000 : pause) &&
      live.state === 'live'
    ) {
      lastFetch = Date.now();
      pause = commit - last > readableLines ? 2000 : 1000;
      await fetch(last > 0 && commit - last <= 1000 ? { from: last + 1, count: 1000 } : { count: pageSize }, 'new');
    }
  };

  const older = async () => {
    const shown = entries.filter(entry => matches(entry, filter)).length;
    for (let i = 0; i < searchPages && (entries.at(-1)?.index ?? 0) > first && !failure; i++) {
      const from = Math.max(first, /** @type {Entry} */ (entries.at(-1)).index - pageSize);
      isTail = entries.length < 1800 && isTail;
      await fetch({ from, count: /** @type {Entry} */ (entries.at(-1)).index - from }, 'old');
      if (entries.filter(entry => matches(entry, filter)).length > shown) {
        break;
      }
    }
  };

  const newest = async () => {
    [isTail, entries] = [true, []];
    scrollTo(0, 0);
    say();
    await fetch({ count: pageSize }, 'new');
  };

  /** @param {number} index The entry to show expanded, among the adjacent entries. */
  const goTo = async index => {
    [isTail, entries] = [false, []];
    opened.add(index);
    say(index);
    await fetch({ from: Math.max(1, index - pageSize + entriesAfter + 1), count: pageSize }, 'new');
    if (entries.length === 0) {
      await fetch({ from: index, count: pageSize }, 'new'); // Earlier entries may have been compacted.
    }
  };

  /** @param {string} time The time whose entries to show. */
  const goToTime = async time => {
    const read = async (/** @type {Record<string, number>} */ request) =>
      get('/api/v1/log', { query: request, signal: page.signal });
    try {
      const { commit } = await read({ count: 1 });
      const find = async (/** @type {number} */ from) => (await read({ from, count: 1 })).entries[0];
      filter.showsOwn = true;
      await goTo(await firstSince(Date.parse(time), commit, find));
    } catch (error) {
      failure = page.signal.aborted ? '' : sentence(error);
      page.update();
    }
  };

  /** @param {number | string} [from] The index to put in the URL, which is kept current for sharing. */
  const say = (from = isTail ? '' : page.place.query.from) =>
    replace(to('log', { from, type: filter.kind, q: filter.text, own: filter.showsOwn && 1 }));

  /** @param {Partial<typeof filter>} changes */
  const set = changes => {
    Object.assign(filter, changes);
    say();
    page.update();
  };

  page.every(250, follow);
  page.every(1000, () => isReading() && page.update());

  // Re-render only when this state changes. Rendering on every status would filter the whole list four times a second.
  const stateNow = () => `${live.state} ${live.isPaused} ${live.cluster === null}`;
  let state = stateNow();
  page.onLeave(watch(() => state !== (state = stateNow()) && page.update()));

  const isReading = () => !isTail || scrollY > readingFrom;
  let wasReading = isReading();
  const onScroll = () => wasReading !== (wasReading = isReading()) && page.update();
  addEventListener('scroll', onScroll, { passive: true });
  page.onLeave(() => removeEventListener('scroll', onScroll));
  /** @type {WeakMap<Entry, import('../core/dom.js').Node_>} Cached rows, since entries never change. */
  const described = new WeakMap();
  /** @type {Set<number>} The expanded entries. Only their details are in the DOM. */
  const opened = new Set();
  /** @param {Entry} entry */
  const lineOf = entry => {
    const line =
      described.get(entry) ??
      describe(entry, opened.has(entry.index), isOpen => {
        isOpen ? opened.add(entry.index) : opened.delete(entry.index);
        described.delete(entry);
        page.update();
      });
    described.set(entry, line);
    return line;
  };

  if (query.at) {
    goToTime(query.at);
  } else {
    query.from ? goTo(Number(query.from) || 1) : fetch({ count: pageSize }, 'new');
  }

  return {
    render() {
      const shown = entries.filter(entry => matches(entry, filter));
      const lines = isReading() ? shown : shown.slice(0, Math.ceil(innerHeight / lineHeight) + linesBelow);
      const waiting = (committed() ?? 0) - (entries[0]?.index ?? 0);
      const last = entries.at(-1)?.index ?? 0;
      return [
        heading('Raft log', h('span.quiet', `${count(committed())} entries committed`)),
        h(
          'form.filter-bar',
          { role: 'search', onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
          h('input', {
            type: 'search',
            name: 'q',
            placeholder: 'Search SQL',
            'aria-label': 'Search SQL',
            value: filter.text,
            oninput: (/** @type {any} */ event) => set({ text: event.target.value }),
          }),
          h(
            'select',
            {
              name: 'type',
              'aria-label': 'Entry type',
              value: filter.kind,
              onchange: (/** @type {any} */ event) => set({ kind: event.target.value }),
            },
            [
              ['', 'All types'],
              ['Command', 'Writes'],
              ['Membership', 'Membership changes'],
              ['NoOp', 'New terms'],
              ['Announce', 'Node announcements'],
              ['OpenSession', 'Sessions'],
            ].map(([value, name]) => h('option', { key: value, value }, name)),
          ),
          h('input', {
            type: 'number',
            min: 1,
            name: 'from',
            placeholder: 'Go to index',
            'aria-label': 'Go to index',
            onchange: (/** @type {any} */ event) => event.target.value && goTo(Number(event.target.value)),
          }),
          !filter.kind &&
            h(
              'label.check',
              h('input', {
                type: 'checkbox',
                checked: filter.showsOwn,
                onchange: (/** @type {any} */ event) => set({ showsOwn: event.target.checked }),
              }),
              h('span', 'Show internal entries'),
            ),
        ),
        failure && notice('error', h('p', { role: 'alert' }, failure)),
        h(
          'div.log-state',
          { role: 'status' },
          !isTail
            ? h('button.small', { type: 'button', onclick: newest }, 'Jump to latest')
            : waiting > 0 && scrollY > readingFrom
              ? h('button.small.primary', { type: 'button', onclick: () => scrollTo(0, 0) }, `${count(waiting)} new`)
              : h('span.quiet', live.isPaused ? 'Paused' : 'New entries appear at the top'),
        ),
        shown.length > 0
          ? h('ol.log', { 'aria-label': 'Log entries, newest first' }, lines.map(lineOf))
          : !isBusy &&
            !failure &&
            h('p.quiet', entries.length > 0 ? 'No loaded entries match the filter.' : 'The log is empty.'),
        h(
          'div.log-end',
          last > first
            ? h(
                'button',
                { type: 'button', disabled: isBusy, onclick: older },
                isBusy ? 'Loading…' : filter.text || filter.kind ? 'Search older entries' : 'Load older entries',
              )
            : last > 1
              ? h('p.quiet', `Entries 1 to ${count(last - 1)} were compacted into a snapshot.`)
              : entries.length > 0 && h('p.quiet', 'Start of the log.'),
          h('span.quiet', plural(shown.length, 'entry', 'entries'), last > 0 && `, back to index ${count(last)}`),
        ),
      ];
    },
  };
}

/** @param {Entry} entry @param {boolean} isOpen @param {(isOpen: boolean) => void} onToggle */
function describe(entry, isOpen, onToggle) {
  const { index, term, kind, time, session, sequence, bytes, text, values = [], error } = entry;
  const tag = entry.void ? 'void' : error && 'failed';
  return h(
    'li',
    { key: index },
    h(
      'details',
      {
        open: isOpen,
        ontoggle: (/** @type {any} */ event) => event.target.open !== isOpen && onToggle(!isOpen),
      },
      h(
        'summary',
        h('span.log-index', count(index)),
        h(`span.term.term-${term % 6}`, { title: `Term ${term}` }, `t${term}`),
        h('time.quiet', { datetime: time, title: moment(time) }, time ? clock(time, true) : ''),
        text
          ? h('code.log-text', tag && h('span.tag.error-text', { title: error }, tag), text)
          : h('span.log-text.quiet', meanings[kind] ?? kind),
        h('span.log-size.quiet', bytes === undefined ? '' : size(bytes)),
      ),
      isOpen &&
        h(
          'div.log-details',
          error && h('p.error-text', `Failed without changing data: ${error}`),
          entry.void && h('p.error-text', 'Void: committed, but without effect on any node.'),
          text && h('pre', text),
          values.length > 0 && h('pre.quiet', values.map(each => each.join(', ')).join('\n')),
          h(
            'p.quiet',
            [
              `Index ${count(index)}`,
              `term ${term}`,
              kind,
              time && moment(time),
              session && `session ${session}, sequence ${sequence}`,
              bytes !== undefined && size(bytes),
            ]
              .filter(Boolean)
              .join(' · '),
          ),
          text &&
            h(
              'div.actions',
              h('button.small', { type: 'button', onclick: () => copy(text) }, 'Copy'),
              h('a.button.small', { href: to('sql', { q: text }) }, 'Open in SQL editor'),
            ),
        ),
    ),
  );
}
