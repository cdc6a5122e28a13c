// @ts-check
// Browser storage for the SQL history and draft. Statements contain data, so the storage belongs to one user: it is
// unreadable until that user is known, and is deleted when they log out or another user logs in.

import { chosenDatabase, namedDatabase } from './api.js';

// Behind a proxy, clusters with different users can share an origin.
const prefix = `graft${globalThis.location?.pathname.replace(/\/ui\/[^/]*$/, '') ?? ''}.sql.`;
const ownerKey = `${prefix}owner`;

/** @typedef {'localStorage' | 'sessionStorage'} Area */

/** @type {string | null} The user of this page; empty without authentication. */
let owner = null;
/** @type {(value?: unknown) => void} */
let resolveOwner;

/** Resolves when the storage becomes readable. */
export const whenOwned = new Promise(done => (resolveOwner = done));

/** Returns the current user's storage for the selected database. @param {Area} area */
export function stored(area) {
  const database = namedDatabase?.toLowerCase() ?? chosenDatabase() ?? 'default';
  const keyOf = (/** @type {string} */ name) => prefix + name + (database === 'default' ? '' : ` ${database}`);
  return {
    /** @param {string} name */
    getItem: name => (isOwned() ? use(area, storage => storage.getItem(keyOf(name))) : null),
    /** @param {string} name @param {string} value */
    setItem: (name, value) => void (isOwned() && use(area, storage => storage.setItem(keyOf(name), value))),
  };
}

/** Deletes what another user has left. @param {string} user The user who is logged in. */
export function setOwner(user) {
  for (const area of /** @type {Area[]} */ (['localStorage', 'sessionStorage'])) {
    if (ownerOf(area) !== user) {
      clear(area);
      use(area, storage => storage.setItem(ownerKey, user));
    }
  }

  if (owner === null) {
    owner = user;
    resolveOwner();
    addEventListener('storage', event => event.key === ownerKey && leaveIfDisowned());
    addEventListener('pageshow', event => event.persisted && leaveIfDisowned());
  } else if (owner !== user) {
    leave();
  }
}

/** Deletes the user's statements after a logout. Other tabs follow. */
export function forgetOwner() {
  clear('localStorage');
  leave();
}

function leaveIfDisowned() {
  isOwned() || leave();
}

/** Reloads the console, because its modules hold results, undo data and a client session. */
function leave() {
  clear('sessionStorage');
  location.reload();
}

function isOwned() {
  return ownerOf('localStorage') === owner;
}

/** @param {Area} area */
function ownerOf(area) {
  return use(area, storage => storage.getItem(ownerKey)) ?? '';
}

/** @param {Area} area */
function clear(area) {
  use(area, storage => Object.keys(storage).forEach(key => key.startsWith(prefix) && storage.removeItem(key)));
}

/** @template T @param {Area} area @param {(storage: Storage) => T} act */
function use(area, act) {
  try {
    return act(window[area]);
  } catch {
    // Storage may be blocked or full. The console works without it.
    return null;
  }
}
