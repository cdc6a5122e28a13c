// @ts-check
// The command palette (Ctrl+K): finds pages, tables, nodes and actions by name. `?` lists the keyboard shortcuts.

import { sentence } from '../core/api.js';
import { copy } from '../core/dialog.js';
import { h, render } from '../core/dom.js';
import { nodeName } from '../core/format.js';
import { allKeys } from '../core/keys.js';
import { has, live, mayChange, togglePause } from '../core/live.js';
import { go, to } from '../core/router.js';
import { change } from '../core/settings.js';
import { pages } from './pages.js';

/** @typedef {{ name: string, hint: string, act: () => void }} Choice */

/** @param {import('../sql/rows.js').Table[]} [tables] @returns {Choice[]} */
function choices(tables = []) {
  /** @param {string} hash */
  const at = hash => () => go(hash);
  const nodes = live.cluster?.nodes ?? [];
  return [
    ...pages
      .filter(page => page.group && !(live.login?.application ? page.needsDatabases : page.needsApplication))
      .map(page => ({ name: page.title, hint: page.keys ?? '', act: at(to(page.path)) })),
    ...nodes.map(node => ({
      name: `Node ${nodeName(node)}`,
      hint: node.leads ? 'leader' : node.role,
      act: at(to('nodes', node.id)),
    })),
    ...tables
      .filter(table => table.type !== 'shadow')
      .map(table => ({ name: table.name, hint: table.type, act: at(to('schema', table.name)) })),
    ...(mayChange('admin')
      ? [
          { name: 'Add a node…', hint: 'Members', act: at(to('members', { do: 'add' })) },
          { name: 'Transfer leadership…', hint: 'Members', act: at(to('members', { do: 'transfer' })) },
        ]
      : []),
    { name: 'Download a backup…', hint: 'Backups', act: at(to('backups')) },
    { name: 'Copy link to this page', hint: '', act: () => copy(location.href) },
    { name: live.isPaused ? 'Resume live updates' : 'Pause live updates', hint: '.', act: togglePause },
    ...['light', 'dark', 'system'].map(theme => ({
      name: `Theme: ${theme}`,
      hint: '',
      act: () => change({ theme: /** @type {any} */ (theme) }),
    })),
  ];
}

/** @param {Choice[]} all @param {string} text Every word must match; prefix matches sort first. */
export function find(all, text) {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  return all
    .filter(choice => words.every(word => `${choice.name} ${choice.hint}`.toLowerCase().includes(word)))
    .sort(
      (a, b) =>
        Number(b.name.toLowerCase().startsWith(words[0] ?? '')) -
        Number(a.name.toLowerCase().startsWith(words[0] ?? '')),
    );
}

export function openPalette(text = '') {
  if (document.querySelector('dialog[open]')) {
    return;
  }

  const dialog = document.createElement('dialog');
  let all = choices();
  let chosen = 0;
  let failure = '';
  dialog.className = 'palette';
  dialog.setAttribute('aria-label', text === '?' ? 'Keyboard shortcuts' : 'Search pages and actions');
  document.body.append(dialog);

  /** @param {Choice | undefined} choice */
  const run = choice => {
    if (choice) {
      dialog.close();
      choice.act();
      dispatchEvent(new Event('graft-frame'));
    }
  };

  const draw = () => {
    const found = find(all, text);
    chosen = Math.max(0, Math.min(chosen, found.length - 1));
    render(
      dialog,
      text === '?'
        ? keysTable(() => dialog.close())
        : [
            h('input', {
              type: 'text',
              role: 'combobox',
              'aria-expanded': true,
              'aria-controls': 'found',
              'aria-label': 'Search',
              'aria-activedescendant': found.length > 0 ? `found-${chosen}` : undefined,
              placeholder: 'Search pages, tables, nodes and actions',
              autocomplete: 'off',
              spellcheck: 'false',
              oninput: (/** @type {any} */ event) => {
                [text, chosen] = [event.target.value, 0];
                draw();
              },
              onkeydown: (/** @type {KeyboardEvent} */ event) => {
                const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
                if (step !== 0) {
                  event.preventDefault();
                  chosen = (chosen + step + found.length) % Math.max(1, found.length);
                  draw();
                } else if (event.key === 'Enter') {
                  event.preventDefault();
                  run(found[chosen]);
                }
              },
            }),
            h(
              'ul',
              { id: 'found', role: 'listbox', 'aria-label': 'Search results' },
              found.map((choice, i) =>
                h(
                  'li',
                  {
                    key: `${choice.name} ${choice.hint}`,
                    id: `found-${i}`,
                    role: 'option',
                    'aria-selected': i === chosen,
                    onclick: () => run(choice),
                  },
                  h('span', choice.name),
                  h('span.quiet', choice.hint),
                ),
              ),
            ),
            failure
              ? h('p.error-text', { role: 'alert' }, failure)
              : found.length === 0 && h('p.quiet', 'No results found.'),
          ],
    );
  };

  draw();
  const leaving = new AbortController();
  if (text !== '?' && has('read')) {
    import('../sql/data.js')
      .then(data => data.fetchTables(leaving.signal))
      .then(
        tables => {
          all = choices(tables);
          draw();
        },
        error => {
          failure = `Failed to load the tables. ${sentence(error)}`;
          draw();
        },
      );
  }

  dialog.addEventListener('close', () => {
    leaving.abort();
    dialog.remove();
  });
  dialog.addEventListener('click', event => event.target === dialog && dialog.close());
  dialog.showModal();
}

/** @param {() => void} close */
function keysTable(close) {
  return h(
    'div.keys',
    h('h2', 'Keyboard shortcuts'),
    h(
      'dl',
      allKeys().map(({ keys, what }) =>
        h(
          'div',
          { key: keys },
          h(
            'dt',
            keys.split(' ').map(key => h('kbd', key)),
          ),
          h('dd', what),
        ),
      ),
    ),
    h('p.quiet', 'You can turn off single-key shortcuts in Settings.'),
    h('div.actions', h('button', { type: 'button', onclick: close }, 'Close')),
  );
}
