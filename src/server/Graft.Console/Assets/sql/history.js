// @ts-check
// The history of executed statements, stored only in this browser.

/**
 * @typedef {{sql: string, time: number, pinned: boolean, ok: boolean}} Entry
 */

const key = 'history';
const entriesMax = 200;
const charactersMax = 20_000;

/** The statement history of one user in one database. */
export class History {
  /** @param {Pick<Storage, 'getItem' | 'setItem'>} storage */
  constructor(storage) {
    this.storage = storage;
  }

  /** The entries, newest first. @returns {Entry[]} */
  get entries() {
    try {
      const kept = JSON.parse(this.storage.getItem(key) ?? '[]');
      return Array.isArray(kept) ? kept.filter(entry => typeof entry?.sql === 'string') : [];
    } catch {
      return [];
    }
  }

  /**
   * Records executed SQL. A repeated entry moves to the top and keeps its pin.
   * @param {string} sql
   * @param {number} time
   * @param {boolean} ok
   */
  add(sql, time, ok) {
    if (sql.length > charactersMax) {
      return;
    }

    const others = this.entries;
    const same = others.findIndex(entry => entry.sql === sql);
    const pinned = same >= 0 && others.splice(same, 1)[0].pinned;
    this.save([{ sql, time, pinned, ok }, ...others]);
  }

  /** @param {string} sql @param {boolean} pinned */
  pin(sql, pinned) {
    this.save(this.entries.map(entry => (entry.sql === sql ? { ...entry, pinned } : entry)));
  }

  /** @param {string} sql */
  remove(sql) {
    this.save(this.entries.filter(entry => entry.sql !== sql));
  }

  /** Removes all unpinned entries. */
  clear() {
    this.save(this.entries.filter(entry => entry.pinned));
  }

  /** Returns the entries that contain all search words, pinned entries first. @param {string} words */
  find(words) {
    const wanted = words
      .toLowerCase()
      .split(/\s+/)
      .filter(word => word);
    const found = this.entries.filter(entry => wanted.every(word => entry.sql.toLowerCase().includes(word)));
    return [...found.filter(entry => entry.pinned), ...found.filter(entry => !entry.pinned)];
  }

  /** @param {Entry[]} entries */
  save(entries) {
    let left = entriesMax;
    const kept = entries.filter(entry => entry.pinned || left-- > 0);
    try {
      this.storage.setItem(key, JSON.stringify(kept));
    } catch {
      // Storage may be blocked or full. The page works without a history.
    }
  }
}
