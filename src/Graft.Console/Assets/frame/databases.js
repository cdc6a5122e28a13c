// @ts-check
// The database selector, which administrators see once the cluster has a named database.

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
      { 'aria-label': 'Database', onchange: choose },
      all.map(name => h('option', { key: name, value: name, selected: name === current }, name)),
    )
  );
}

async function refresh() {
  fetchedAt = Date.now();
  /** @type {{ databases: { name: string, state: string }[] } | null} */
  const list = await get('/api/v1/databases').catch(() => null);
  if (list) {
    names = list.databases.flatMap(each => (['open', 'restoring'].includes(each.state) ? [each.name] : [])).sort();
    dispatchEvent(new Event('graft-frame'));
  }
}

/** Reloads the console, because its pages cache the schema. @param {Event} event */
function choose(event) {
  const { value } = /** @type {HTMLSelectElement} */ (event.target);
  const [page] = location.hash.match(/^#\/(nodes\/)?[^/?]*/) ?? [''];
  location.assign(`${location.pathname}${value === 'default' ? '' : `?db=${value}`}${page}`);
}
