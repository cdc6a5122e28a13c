// @ts-check
// A small form that adds a filter on one column.

import { h } from '../core/dom.js';
import { cellText } from './formats.js';
import { filters, shownColumns } from './rows.js';
import { guessKind, parse } from './values.js';

/** @typedef {import('./rows.js').Filter} Filter */

/** @param {Filter} filter */
export const filterText = ({ column, is, value }) =>
  `${column} ${is}${/NULL/.test(is) ? '' : ` ${value === '' ? "''" : cellText(value, 40)}`}`;

/** @param {import('./rows.js').Table} table @param {(filter: Filter) => void} add */
export function filterForm(table, add) {
  return h(
    'form.filters',
    {
      'aria-label': 'New filter',
      onsubmit: (/** @type {any} */ event) => {
        event.preventDefault();
        const { column, is, value } = Object.fromEntries(new FormData(event.target));
        const type = table.columns.find(each => each.name === column)?.type ?? '';
        const kind = is === 'contains' ? 'text' : guessKind(String(value), type, 'null');
        add({ column: String(column), is: String(is), value: parse(String(value), kind).value ?? null });
      },
    },
    h(
      'select',
      {
        name: 'column',
        'aria-label': 'Column',
        created: (/** @type {HTMLElement} */ field) => requestAnimationFrame(() => field.focus()),
      },
      shownColumns(table).map(column => h('option', column.name)),
    ),
    h(
      'select',
      { name: 'is', 'aria-label': 'Operator' },
      [...filters.keys()].map(name => h('option', name)),
    ),
    h('input', { name: 'value', 'aria-label': 'Value', placeholder: 'Value', autocomplete: 'off' }),
    h('button.primary', 'Add'),
  );
}
