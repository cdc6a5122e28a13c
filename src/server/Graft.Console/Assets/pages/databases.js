// @ts-check
// The databases page: lists, creates and drops the cluster's databases.

import { del, get, post } from '../core/api.js';
import { heading, notice, panel, pending, table } from '../core/blocks.js';
import { ask, tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { count, limit, nodeName, plural, size } from '../core/format.js';
import { live, mayChange, member } from '../core/live.js';
import { to } from '../core/router.js';
import { addressOf, showDatabases } from '../frame/databases.js';

/**
 * @typedef {{ name: string, id: string, state: string, size: number, disk_size: number, max_size: number | null,
 *   leader: string | null }} Database
 */

const rowsMax = 100;

// The node responds before the browser gives up, with the reason why the operation isn't finished.
const nodeTimeout = '50s';
const timeout = 60000;

/** @type {import('../core/page.js').Create} */
export default function databases(page) {
  const loaded = page.load(async signal => {
    /** @type {{ databases: Database[], limit: number }} */
    const list = await get('/api/v1/databases', { signal });
    showDatabases(list.databases);
    return list;
  });
  page.poll(10000, loaded);
  let search = '';

  /** A failed request may have taken effect, so the list is reloaded anyway. @param {Promise<boolean>} asked */
  const after = asked => asked.then(loaded.reload);

  return {
    render() {
      if (live.login?.application) {
        return [heading('Databases'), notice('info', 'A cluster of graft run has no named databases.')];
      }

      const all = loaded.data?.databases ?? [];
      const found = all
        .filter(each => labelOf(each).toLowerCase().includes(search.trim().toLowerCase()))
        .sort((a, b) => b.size - a.size || a.name.localeCompare(b.name));
      const total = (/** @type {'size' | 'disk_size'} */ key) => size(all.reduce((sum, each) => sum + each[key], 0));
      return [
        heading(
          'Databases',
          mayChange('admin') &&
            h('button.primary', { type: 'button', onclick: () => after(create()) }, 'Create a database'),
        ),
        pending(loaded),
        loaded.data &&
          panel(
            plural(all.length, 'database'),
            h(
              'p.quiet',
              `Total size ${total('size')}, ${total('disk_size')} on disk. `,
              `The cluster can have up to ${count(loaded.data.limit)} named databases.`,
            ),
            h(
              'div.filters',
              h('input', {
                type: 'search',
                placeholder: 'Search databases',
                'aria-label': 'Search databases',
                value: search,
                oninput: (/** @type {any} */ event) => {
                  search = event.target.value;
                  page.update();
                },
              }),
            ),
            databaseTable(found.slice(0, rowsMax), after),
            found.length > rowsMax && h('p.quiet', `Showing the ${rowsMax} largest of ${count(found.length)}.`),
          ),
      ];
    },
  };
}

/** @param {Database[]} rows @param {(asked: Promise<boolean>) => void} after */
function databaseTable(rows, after) {
  return table({
    label: 'Databases',
    rows,
    key: each => each.id,
    empty: 'No database has such a name.',
    columns: [
      {
        name: 'Name',
        isWide: true,
        cell: each =>
          each.name && each.state === 'open'
            ? h('a', { href: addressOf(each.name, to('schema')) }, each.name)
            : labelOf(each),
      },
      { name: 'State', cell: each => each.state },
      { name: 'Size', isNumber: true, cell: each => size(each.size) },
      { name: 'Limit', isNumber: true, cell: each => (each.max_size ? limit(each.max_size) : 'none') },
      { name: 'Leader', isExtra: true, cell: each => nodeName(member(each.leader)) },
      {
        name: '',
        cell: each =>
          each.name !== 'default' &&
          mayChange('admin') &&
          h(
            'button.small.danger-text',
            { type: 'button', 'aria-label': `Drop ${labelOf(each)}`, onclick: () => after(drop(each)) },
            'Drop',
          ),
      },
    ],
  });
}

/** A database that a recovery has left without a name is known by its ID. @param {Database} database */
function labelOf(database) {
  return database.name || database.id;
}

function create() {
  const form = { name: '', max_size: '' };

  // With the same ID, a second attempt after a timeout finishes the creation instead of finding the name taken.
  const attempt = crypto.getRandomValues(new Uint32Array(4)).join('-');

  /** @param {keyof typeof form} name @param {string} title @param {string} hint @param {() => void} update */
  const field = (name, title, hint, update) =>
    h(
      'label.field',
      h('span', title),
      h('input', {
        name,
        autocomplete: 'off',
        spellcheck: 'false',
        value: form[name],
        oninput: (/** @type {any} */ event) => {
          form[name] = event.target.value;
          update();
        },
      }),
      h('span.quiet.small-text', hint),
    );
  return ask({
    title: 'Create a database',
    action: 'Create database',
    isReady: () => form.name.trim() !== '',
    body: update => [
      field('name', 'Name', "Letters, digits, '_', '-' and '.'. A database can't be renamed.", update),
      field('max_size', 'Size limit', "Such as 5GiB. Leave empty to use the cluster's default.", update),
    ],
    act: async signal => {
      const name = form.name.trim();
      const maxSize = form.max_size.trim();
      const body = { name, max_size: maxSize || null, request_id: `${attempt} ${name} ${maxSize}` };
      if (!/^0?$|^\d+(\.\d+)? ?([KMGT]i?B?|B)$/i.test(maxSize)) {
        throw new Error('The size limit must be a number with a unit, such as 500MiB or 5GiB, or 0 for no limit.');
      }

      await post('/api/v1/databases', body, { query: { timeout: nodeTimeout }, timeout, signal });
      tell(`Created ${name}`);
    },
  });
}

/** @param {Database} database */
function drop(database) {
  const label = labelOf(database);
  return ask({
    title: `Drop ${label}?`,
    body: () =>
      h('p', `This deletes the database (${size(database.size)}) with its users and tokens on every node.`),
    typed: label,
    action: 'Drop database',
    isDangerous: true,
    act: async signal => {
      // The name may have been given to another database since the list was loaded.
      await del('/api/v1/databases', { query: { id: database.id, timeout: nodeTimeout }, timeout, signal });
      tell(`Dropped ${label}`);
    },
  });
}
