// @ts-check
// The log page's list of entries: ordered, deduplicated and bounded in size.

/**
 * @typedef {{ index: number, term: number, kind: string, time?: string, session?: string, sequence?: number,
 *   bytes?: number, text?: string, values?: string[][], error?: string, void?: boolean }} Entry
 * `values`: each statement's parameter values, as SQL literals. `error`: why the write failed.
 * `void`: the entry is committed, but has no effect.
 * @typedef {{ kind: string, text: string, showsOwn: boolean }} Filter
 * `showsOwn`: include internal entries, such as the no-op that starts a term.
 */

/** @type {Record<string, string>} Descriptions of the entry kinds that have no text. */
export const meanings = {
  NoOp: 'New leader term (no-op)',
  Membership: 'Membership change',
  Announce: 'Node announcement (address and capabilities)',
  OpenSession: 'Client session opened',
  CloseSession: 'Client session closed',
  Effects: 'Changed pages of a write (SQL not logged)',
  EffectsPart: 'Part of a large write',
};

/**
 * @param {Entry[]} kept @param {Entry[]} more
 * @param {'new' | 'old'} side The end being extended. Excess entries are dropped from the other end.
 * @param {number} [max]
 * @returns {Entry[]} The newest first.
 */
export function merge(kept, more, side, max = 2000) {
  const all = new Map([...kept, ...more].map(entry => [entry.index, entry]));
  const sorted = [...all.values()].sort((a, b) => b.index - a.index);
  return side === 'new' ? sorted.slice(0, max) : sorted.slice(-max);
}

/** @param {Entry} entry @param {Filter} filter */
export function matches(entry, { kind, text, showsOwn }) {
  if (kind ? entry.kind !== kind : !showsOwn && entry.kind !== 'Command' && entry.kind !== 'Membership') {
    return false;
  }

  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) {
    return true;
  }

  const said = entry.text ?? meanings[entry.kind] ?? entry.kind;
  const all =
    `${entry.index} ${said} ${JSON.stringify(entry.values ?? '')} ${entry.error ? `failed ${entry.error}` : ''}`.toLowerCase();
  return words.every(word => all.includes(word));
}

/**
 * Finds the first entry at or after a time by binary search. Entries are ordered by time.
 * @param {number} time In milliseconds.
 * @param {number} last The newest entry.
 * @param {(index: number) => Promise<Entry | undefined>} read Undefined for an entry that the node no longer has.
 * @returns {Promise<number>} The entry's index, or `last` if all entries are older.
 */
export async function firstSince(time, last, read) {
  let low = 1;
  for (let high = last; low < high;) {
    const middle = Math.floor((low + high) / 2);
    const entry = await read(middle);
    if (entry?.time && Date.parse(entry.time) >= time) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }

  return low;
}
