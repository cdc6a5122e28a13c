// @ts-check
// Shows which database a page belongs to, and lets administrators select another one.

import { get, namedDatabase } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';

const refreshInterval = 30000;

/** @type {string[]} */
let names = [];
let fetchedAt = 0;

/** Renders the selector, and refreshes its list when due. */
export function databaseSelector() {
  const mayList = live.login?.admin && !live.login.application;
  if (mayList && live.state === 'live' && live.cluster?.named_databases && Date.now() - fetchedAt > refreshInterval) {
    refresh();
  }

  // A dropped database stays selected, so that the next statement can't reach another one.
  const current = namedDatabase ?? 'default';
  const all = [...new Set(['default', ...(mayList ? names : []), current])];
  return (
    all.length > 1 &&
    h(
      'select.database',
      { 'aria-label': 'Database', value: current, onchange: choose },
      all.map(name => h('option', { key: name, value: name }, name)),
    )
  );
}

/**
 * Renders the line above a page that says what the page covers. A cluster with one database needs none.
 * @param {import('./pages.js').PageEntry | undefined} page
 */
export function scopeLine(page) {
  return (
    page &&
    hasNamedDatabases() &&
    h(
      'p.scope.quiet',
      { key: 'scope' },
      page.isOfCluster ? 'Whole cluster' : ['Database ', h('strong', namedDatabase ?? 'default')],
      page.showsLeader && '. Leaders, log positions and snapshots are those of the database default.',
    )
  );
}

export function hasNamedDatabases() {
  return Boolean(namedDatabase || live.cluster?.named_databases);
}

/** Updates the selector. @param {{ name: string, state: string }[]} databases */
export function showDatabases(databases) {
  fetchedAt = Date.now();
  names = databases.flatMap(each => (['open', 'restoring'].includes(each.state) ? [each.name] : [])).sort();
  dispatchEvent(new Event('graft-frame'));
}

/** Whether the page's host name is that of a database. @param {string | null} name */
export function isHostOf(name) {
  return location.hostname.startsWith(`${name}.`.toLowerCase());
}

/** Returns the URL of a database's page. @param {string} name @param {string} hash */
export function addressOf(name, hash) {
  // Under a database's host name, a URL without the parameter would open that database, or be refused.
  const isImplied = name === 'default' && ![namedDatabase, ...names].some(isHostOf);
  return `${location.pathname}${isImplied ? '' : `?db=${name}`}${hash}`;
}

async function refresh() {
  fetchedAt = Date.now();
  const list = await get('/api/v1/databases').catch(() => null);
  list && showDatabases(list.databases);
}

/** Reloads the console, because its pages cache the schema. @param {Event} event */
function choose(event) {
  const selector = /** @type {HTMLSelectElement} */ (event.target);
  const { value } = selector;

  // This page keeps its database, also if it returns from the back/forward cache.
  selector.value = namedDatabase ?? 'default';
  const [page] = location.hash.match(/^#\/(nodes\/)?[^/?]*/) ?? [''];
  location.assign(addressOf(value, page));
}
