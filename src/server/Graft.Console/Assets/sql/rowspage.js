// @ts-check
// The paginated table browser: searches rows, follows foreign keys, and edits rows.

import { ApiError, consolePrefix } from '../core/api.js';
import { notice, pending } from '../core/blocks.js';
import { h, own } from '../core/dom.js';
import { count, plural } from '../core/format.js';
import { go, replace, to } from '../core/router.js';
import { cellBar } from './cell.js';
import { allRows, fetchTables, knownTables, levelOf, levels, read, readChange, reading } from './data.js';
import { exportMenus, menu } from './export.js';
import { filterForm, filterText } from './filterform.js';
import { Grid } from './grid.js';
import { whyNotWrite } from './rights.js';
import { addRow, changeRow, removeRow, undoChanges } from './rowform.js';
import { countRows, keyOf, rowOf, selectRows, shownColumns, whyNotEditable } from './rows.js';
import { missingParts, noTable, tableHead } from './structure.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').Filter} Filter
 * @typedef {import('./values.js').Value} Value
 * @typedef {{ filters: Filter[], search: string, sort: string | null, descending: boolean, page: number }} Choice
 */

const pageRows = 200;

/** The last change to each table, kept so that undo is still available after the user returns to the page. */
const lastDone = /** @type {Map<string, import('./rowform.js').Done>} */ (new Map());

/** @param {import('../core/page.js').Context} page @param {string} name @returns {import('../core/page.js').View} */
export default function rows(page, name) {
  return new RowsPage(page, name);
}

class RowsPage {
  grid = new Grid();
  /** @type {Table | undefined} */
  table;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  pause;
  isFiltering = false;
  /** @param {import('../core/page.js').Context} page @param {string} name */
  constructor(page, name) {
    this.page = page;
    this.name = name;
    this.choice = choiceOf(page.place.query);
    this.tables = page.load(async signal => {
      const tables = await fetchTables(signal);
      this.table = tables.find(each => each.name === name);
      return tables;
    });
    const whenKnown = async () => {
      this.table ??
        (await fetchTables(page.signal).then(tables => (this.table = tables.find(each => each.name === name))));
      return this.table;
    };
    this.found = page.load(async signal => {
      const table = await whenKnown();
      const { page: number, ...asked } = this.choice;
      return table
        ? readChange(selectRows(table, { ...asked, limit: pageRows, offset: number * pageRows }), { signal })
        : null;
    });
    // Counting can be slow, so a separate request is used that doesn't delay the rows.
    this.counted = page.load(async signal => {
      const table = await whenKnown();
      if (!table) {
        return null;
      }

      const { sql, parameters } = countRows(table, this.choice);
      return (await read([consolePrefix + sql, ...parameters], { signal, seconds: 10 })).rows[0]?.[0] ?? null;
    });
  }

  moved() {
    this.choice = choiceOf(this.page.place.query);
    this.reload();
  }

  reload() {
    this.found.reload();
    this.counted.reload();
  }

  /** @param {Partial<Choice>} changes */
  choose(changes) {
    const isOtherPage = 'page' in changes;
    this.choice = { ...this.choice, page: 0, ...changes };
    const { filters, search, sort, descending, page } = this.choice;
    replace(
      to('schema', this.name, {
        where: filters.length > 0 ? JSON.stringify(filters) : null,
        search,
        sort,
        descending,
        page: page || null,
      }),
    );
    this.found.reload();
    isOtherPage || this.counted.reload();
    this.page.update();
  }

  render() {
    const { table, name, found, choice } = this;
    const done = lastDone.get(name);
    if (this.tables.data && !table) {
      return [tableHead(name, 'rows'), noTable(name)];
    }

    const why = table ? (whyNotEditable(table) ?? whyNotWrite(name)) : null;
    return [
      tableHead(
        name,
        'rows',
        h('a.button', { href: to('sql', { q: table ? queryText(table, choice) : '' }) }, 'Open in SQL editor'),
        table &&
          !why &&
          h('button.primary', { type: 'button', onclick: () => this.#done(addRow(table)) }, 'Add a row'),
      ),
      pending(this.tables),
      table && [
        missingParts(table),
        why && h('p.quiet', why),
        done && this.#last(done),
        h(
          'section.panel.result',
          { 'aria-label': `Rows of ${name}` },
          this.#search(table),
          found.error ? this.#failure() : pending(found),
          found.data && this.#rows(table, found.data, why === null),
        ),
      ],
    ];
  }

  /** @param {Table} table */
  #search(table) {
    const { filters, search } = this.choice;
    return [
      h(
        'div.filters',
        h('input', {
          type: 'search',
          placeholder: 'Search all columns',
          'aria-label': 'Search all columns',
          value: search,
          oninput: (/** @type {any} */ event) => {
            this.choice = { ...this.choice, search: event.target.value };
            clearTimeout(this.pause);
            this.pause = setTimeout(() => this.choose({ search: this.choice.search.trim() }), 300);
          },
        }),
        h(
          'button',
          {
            type: 'button',
            'aria-expanded': this.isFiltering,
            onclick: () => {
              this.isFiltering = !this.isFiltering;
              this.page.update();
            },
          },
          'Filter',
        ),
        filters.map((filter, i) =>
          h(
            'button.filter',
            {
              key: i,
              type: 'button',
              title: 'Remove this filter',
              'aria-label': `Remove the filter: ${filterText(filter)}`,
              onclick: () => this.choose({ filters: filters.filter(each => each !== filter) }),
            },
            filterText(filter),
            h('span', { 'aria-hidden': 'true' }, '×'),
          ),
        ),
      ),
      this.isFiltering &&
        filterForm(table, filter => {
          this.isFiltering = false;
          this.choose({ filters: [...filters, filter] });
        }),
    ];
  }

  /** @param {import('./rowform.js').Done} done */
  #last({ text, undo }) {
    return notice(
      'ok',
      h(
        'div.actions.done',
        h('p', text),
        undo && h('button.small', { type: 'button', onclick: () => this.#done(undoChanges(undo)) }, 'Undo'),
      ),
    );
  }

  #failure() {
    const { error } = this.found;
    return [
      pending(this.found),
      reading.level !== 'local' &&
        error instanceof ApiError &&
        error.isThere &&
        error.status !== 200 &&
        h(
          'div.actions',
          h(
            'button',
            {
              type: 'button',
              onclick: () => {
                reading.level = 'local';
                this.reload();
              },
            },
            'Retry as a stale read',
          ),
        ),
    ];
  }

  /** @param {Table} table @param {import('./data.js').Result} result @param {boolean} mayChange */
  #rows(table, result, mayChange) {
    const { sort, descending, page, filters, search } = this.choice;
    const total = typeof this.counted.data === 'number' ? this.counted.data : null;
    if (result.rows.length === 0) {
      return h(
        'p.quiet',
        page > 0
          ? 'No more rows.'
          : filters.length > 0 || search
            ? 'No matching rows.'
            : 'This table has no rows.',
      );
    }

    const hidden = keyOf(table)?.rowid ? 1 : 0;
    const columns = shownColumns(table);
    const before = (mayChange ? 1 : 0) + hidden;
    const nameAt = (/** @type {number} */ column) => columns[column - before]?.name;
    const { cell } = this.grid;
    this.grid.show({
      label: `Rows of ${table.name}`,
      skip: hidden,
      columns: [
        ...(hidden ? [{ name: '' }] : []),
        ...(mayChange ? [{ name: '', title: 'Edit a row', isAction: true }] : []),
        ...columns.map(({ name, type, key }) => ({
          name,
          title: `${name} ${type}`,
          isKey: key > 0,
          sort:
            sort !== name
              ? null
              : descending
                ? /** @type {const} */ ('descending')
                : /** @type {const} */ ('ascending'),
        })),
      ],
      rows: this.#withActions(result.rows, hidden, mayChange),
      moved: () => this.page.update(),
      opened: ({ row }) =>
        mayChange && this.#done(changeRow(table, rowOf(table, result.rows[row]), nameAt(this.grid.cell.column))),
      sorted: column => {
        const name = nameAt(column);
        name &&
          this.choose({ sort: sort === name && descending ? null : name, descending: sort === name && !descending });
      },
    });
    const seen = rowOf(table, result.rows[Math.max(0, cell.row)] ?? []);
    const column = nameAt(cell.column) ?? nameAt(before);
    const first = page * pageRows + 1;
    return [
      own('grid', () => this.grid.place()),
      cellBar(
        column,
        seen.get(column) ?? null,
        this.#links(table, seen, column),
        mayChange &&
          h(
            'button.small',
            { type: 'button', onclick: () => this.#done(changeRow(table, seen, column)) },
            'Edit row',
          ),
        mayChange &&
          h(
            'button.small.danger-text',
            { type: 'button', onclick: () => this.#done(removeRow(table, seen)) },
            'Delete row',
          ),
      ),
      h(
        'footer.pager',
        h(
          'span.quiet',
          `${count(first)} to ${count(first + result.rows.length - 1)}`,
          total !== null && ` of ${plural(total, 'row')}`,
          reading.level !== levels[0].name && ` · ${levelOf(reading.level).title.toLowerCase()}`,
        ),
        page > 0 && h('button.small', { type: 'button', onclick: () => this.choose({ page: page - 1 }) }, 'Previous'),
        result.rows.length === pageRows &&
          (total === null || total > first + pageRows - 1) &&
          h('button.small', { type: 'button', onclick: () => this.choose({ page: page + 1 }) }, 'Next'),
        h(
          'div.result-actions',
          exportMenus(table.name, this.#shown(table, result), async () => {
            const query = selectRows(table, { ...this.choice, limit: allRows + 1 });
            return this.#shown(table, await readChange(query, { rowsMax: allRows }));
          }),
        ),
      ),
    ];
  }

  /** @type {{ from: Value[][], to: Value[][] } | null} */
  #prepared = null;

  /**
   * Prepends an "Edit" cell to each row. The result is cached until the rows change.
   * @param {Value[][]} from
   * @param {number} hidden
   * @param {boolean} mayChange
   */
  #withActions(from, hidden, mayChange) {
    if (this.#prepared?.from !== from) {
      this.#prepared = {
        from,
        to: mayChange ? from.map(row => [...row.slice(0, hidden), 'Edit', ...row.slice(hidden)]) : from,
      };
    }

    return this.#prepared.to;
  }

  /** @param {Table} table @param {import('./data.js').Result} result */
  #shown(table, result) {
    const hidden = keyOf(table)?.rowid ? 1 : 0;
    return {
      ...result,
      columns: result.columns.slice(hidden),
      rows: hidden ? result.rows.map(row => row.slice(hidden)) : result.rows,
    };
  }

  /**
   * Renders links that follow foreign keys in both directions: to the parent row, and to the child rows.
   * @param {Table} table
   * @param {Map<string, Value>} seen
   * @param {string} column
   */
  #links(table, seen, column) {
    const key = table.foreign_keys.find(
      each => each.columns.includes(column) && each.columns.every(name => seen.get(name) !== null),
    );
    const others = knownTables().flatMap(other =>
      other.foreign_keys
        .filter(
          each =>
            each.table.toLowerCase() === table.name.toLowerCase() && !each.to.includes(/** @type {any} */ (null)),
        )
        .map(each => ({
          name: `${other.name}${other.name === table.name ? ` (${each.columns.join(', ')})` : ''}`,
          act: () =>
            go(
              place(
                other.name,
                each.columns.map((from, i) => [from, seen.get(each.to[i]) ?? null]),
              ),
            ),
        })),
    );
    return [
      key &&
        h(
          'a.button.small',
          {
            href: place(
              key.table,
              key.to.map((to, i) => [to, seen.get(key.columns[i]) ?? null]),
            ),
          },
          `Open ${key.table}`,
        ),
      others.length > 0 && menu('Referenced by', others),
    ];
  }

  /** @param {Promise<import('./rowform.js').Done | null>} asked */
  async #done(asked) {
    const done = await asked;
    if (done) {
      lastDone.set(this.name, done);
      this.reload();
    }

    this.grid.element.focus({ preventScroll: true });
  }
}

/**
 * Returns the route to a table's rows with the given values.
 * @param {string} table
 * @param {[string, Value][]} values
 */
const place = (table, values) =>
  to('schema', table, { where: JSON.stringify(values.map(([column, value]) => ({ column, is: 'is', value }))) });

/** @param {Record<string, string>} query @returns {Choice} */
function choiceOf({ where, search = '', sort, descending, page }) {
  /** @type {Filter[]} */
  let filters = [];
  try {
    filters = JSON.parse(where ?? '[]');
  } catch {
    // The URL may be truncated. Show all rows in that case.
  }

  return {
    filters,
    search,
    sort: sort ?? null,
    descending: descending !== undefined,
    page: Math.max(0, Number(page) || 0),
  };
}

/** @param {Table} table @param {Choice} choice */
const queryText = (table, { page, ...asked }) =>
  selectRows(table, { ...asked, limit: 1000, offset: page * pageRows }).text;
