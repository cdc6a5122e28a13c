// @ts-check
// The import dialog: prompts for a CSV file and the destination table.

import { notice } from '../core/blocks.js';
import { ask, tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { plural } from '../core/format.js';
import { sentence } from '../core/api.js';
import { decode, readSheet, rowsOf, storeSheet } from './csv.js';
import { writeChanges } from './data.js';

/** The file size limit, low enough for a browser to hold several copies in memory. */
const bytesMax = 20 << 20;

/**
 * @param {import('./rows.js').Table[]} tables
 * @returns {Promise<string | null>} The target table, or null if cancelled.
 */
export async function importFile(tables) {
  const state = { name: '', problem: '', sheet: /** @type {import('./csv.js').Sheet | null} */ (null) };
  const target = () => tables.find(table => table.name.toLowerCase() === state.name.trim().toLowerCase());

  /** @param {File} file */
  const take = async file => {
    Object.assign(state, { problem: '', sheet: null });
    try {
      if (file.size > bytesMax) {
        throw new Error('This file is larger than 20 MiB. Use graft import instead.');
      }

      state.sheet = readSheet(decode(new Uint8Array(await file.arrayBuffer())));
      state.name = file.name.replace(/\.[^.]*$/, '').replace(/[^\p{L}\p{N}_]+/gu, '_');
    } catch (error) {
      state.problem = sentence(error);
    }
  };

  const count = () => plural(state.sheet ? rowsOf(state.sheet, target()).length : 0, 'row');
  const changes = () => (state.sheet ? storeSheet(state.sheet, state.name.trim(), target()) : []);
  const why = () => {
    try {
      changes();
      return state.problem;
    } catch (error) {
      return sentence(error);
    }
  };

  const isDone = await ask({
    title: 'Import a CSV file',
    action: () => (state.sheet ? `Import ${count()}` : 'Import'),
    isWide: true,
    isReady: () => state.sheet !== null && state.name.trim() !== '' && why() === '',
    body: update => [
      h('input', {
        type: 'file',
        accept: '.csv,.tsv,.txt',
        'aria-label': 'CSV file',
        onchange: async (/** @type {any} */ event) => {
          const [file] = event.target.files;
          file && (await take(file));
          update();
        },
      }),
      why() && notice('error', h('p', { role: 'alert' }, why())),
      state.sheet && [
        h(
          'label.field',
          h('span', 'Table'),
          h('input', {
            value: state.name,
            autocomplete: 'off',
            spellcheck: 'false',
            oninput: (/** @type {any} */ event) => {
              state.name = event.target.value;
              update();
            },
          }),
        ),
        h(
          'p',
          target()
            ? `The rows will be appended to the existing table ${target()?.name}.`
            : 'A new table will be created with these columns: ',
          !target() && state.sheet.columns.map(({ name, type }) => `${name} (${type.toLowerCase()})`).join(', '),
        ),
        ...state.sheet.notes.map(note => h('p', note)),
      ],
    ],
    act: async signal => {
      await writeChanges(changes(), signal);
      tell(`Imported ${count()}`);
    },
  });
  return isDone ? (target()?.name ?? state.name.trim()) : null;
}
