// @ts-check
// A virtualized result grid. Only visible cells are in the DOM, so a million rows and two thousand columns scroll as
// fast as ten. The arrow keys move the active cell: https://www.w3.org/WAI/ARIA/apg/patterns/grid/.

import { cellText } from './formats.js';
import { kindOf } from './values.js';

/**
 * @typedef {import('./values.js').Value} Value
 * @typedef {{ name: string, title?: string, sort?: 'ascending' | 'descending' | null, isKey?: boolean,
 *   isAction?: boolean }} Column `isAction`: the column's cells act as buttons.
 * @typedef {{ row: number, column: number }} Cell Row -1 is the header.
 * @typedef {object} Content
 * @property {string} label
 * @property {Column[]} columns
 * @property {Value[][]} rows
 * @property {(cell: Cell) => void} [moved] Called when the active cell changes.
 * @property {(cell: Cell) => void} [opened] Called on Enter or a double click.
 * @property {(column: number) => void} [sorted] Called when a column header is activated.
 * @property {number} [skip] The number of leading columns to hide.
 */

const rowHeight = 28;
const characterWidth = 7.6;
const nameWidth = 8.4;
const widthMin = 56;
const widthMax = 340;
// The number of extra rows and columns rendered around the visible area.
const [rowsAround, columnsAround] = [12, 3];

let grids = 0;

export class Grid {
  #id = `grid-${++grids}`;
  /** @type {Content} */
  #content = { label: '', columns: [], rows: [] };
  /** @type {number[]} The left edge of each column, followed by the right edge of the last. */
  #edges = [0];
  #drawn = '';
  /** @type {Cell} */
  cell = { row: 0, column: 0 };

  constructor() {
    this.element = document.createElement('div');
    Object.assign(this.element, { className: 'grid', role: 'grid', tabIndex: 0 });
    this.head = document.createElement('div');
    this.body = document.createElement('div');
    Object.assign(this.head, { className: 'grid-head', role: 'row' });
    Object.assign(this.body, { className: 'grid-body', role: 'rowgroup' });
    this.element.append(this.head, this.body);
    this.element.addEventListener('scroll', () => this.#draw(), { passive: true });
    this.element.addEventListener('keydown', event => this.#pressed(event));
    this.element.addEventListener('click', event => this.#clicked(event));
    this.element.addEventListener('dblclick', event => {
      const isAction = this.#content.columns[this.cell.column]?.isAction;
      if (!isAction && event.target instanceof Node && this.body.contains(event.target)) {
        this.#content.opened?.(this.cell);
      }
    });
    this.watcher = new ResizeObserver(() => this.#measure());
  }

  /**
   * Mounts the grid, for use with the renderer's `own`. A grid that is detached from the document has no size, so the
   * visible columns are measured again on each mount.
   */
  place() {
    this.watcher.observe(this.element);
    return { element: this.element, dispose: () => this.watcher.disconnect() };
  }

  /** @param {Content} content Rows are compared by reference, so pass a new array when values change. */
  show(content) {
    const last = this.#content;
    const look = (/** @type {Content} */ { columns }) =>
      columns.map(({ name, sort }) => `${name}\t${sort}`).join('\n');
    const [isOther, isNew] = [look(content) !== look(last), content.rows !== last.rows];
    this.#content = content;
    if (!isOther && !isNew && content.label === last.label) {
      return;
    }

    const names = content.columns.map(column => column.name).join('\n');
    if (names !== last.columns.map(column => column.name).join('\n')) {
      this.cell = { row: 0, column: content.skip ?? 0 };
      this.element.scrollTo(0, 0);
    }

    this.cell.row = Math.min(this.cell.row, content.rows.length - 1);
    this.element.setAttribute('aria-label', content.label);
    this.element.setAttribute('aria-rowcount', String(content.rows.length + 1));
    this.element.setAttribute('aria-colcount', String(content.columns.length - (content.skip ?? 0)));
    this.#measure();
  }

  /** Sizes columns to fit their first values, within limits. Spare width goes to the columns that need more. */
  #measure() {
    const { columns, rows, skip = 0 } = this.#content;
    const first = rows.slice(0, 60);
    const wanted = columns.map((column, i) =>
      i < skip
        ? 0
        : column.isAction
          ? widthMin
          : Math.max(
              widthMin,
              24 + nameWidth * (column.name.length + (column.sort || column.isKey ? 3 : 0)),
              24 + characterWidth * Math.max(0, ...first.map(row => cellText(row[i], 120).length)),
            ),
    );
    const widths = wanted.map(width => Math.min(width, widthMax));
    const over = this.element.clientWidth - widths.reduce((sum, width) => sum + width, 0);
    const missing = wanted.reduce((sum, width, i) => sum + width - widths[i], 0);
    this.#edges = [0];
    widths.forEach((width, i) => {
      const more = over > 0 && missing > 0 ? (wanted[i] - width) * Math.min(1, over / missing) : 0;
      this.#edges.push(this.#edges[i] + Math.floor(width + more));
    });
    const width = `${this.#edges.at(-1)}px`;
    this.head.style.minWidth = this.body.style.minWidth = width;
    this.body.style.height = `${rows.length * rowHeight}px`;
    this.#drawn = '';
    this.#draw();
  }

  #draw() {
    const { columns, rows, skip = 0 } = this.#content;
    const { scrollTop, scrollLeft, clientHeight, clientWidth } = this.element;
    const top = Math.floor(scrollTop / rowHeight);
    const left = this.#edges.findLastIndex(edge => edge <= scrollLeft);
    const right = this.#edges.findIndex(edge => edge >= scrollLeft + clientWidth);
    // Round the range, so that not every scroll step causes a redraw.
    const from = Math.max(0, Math.floor(top / rowsAround) * rowsAround - rowsAround);
    const to = Math.min(rows.length, from + Math.ceil(clientHeight / rowHeight) + 3 * rowsAround);
    const start = Math.max(skip, Math.floor(left / columnsAround) * columnsAround - columnsAround);
    const end = Math.min(
      columns.length,
      right < 0 ? columns.length : Math.ceil(right / columnsAround + 1) * columnsAround,
    );
    const drawn = [from, to, start, end, this.cell.row, this.cell.column].join();
    if (drawn === this.#drawn) {
      return;
    }

    this.#drawn = drawn;
    const shown = Array.from({ length: Math.max(0, end - start) }, (_, i) => start + i);
    this.head.setAttribute('aria-rowindex', '1');
    this.head.replaceChildren(...shown.map(column => this.#name(column)));
    this.body.replaceChildren(
      ...Array.from({ length: Math.max(0, to - from) }, (_, i) => this.#row(from + i, shown)),
    );
    this.element.setAttribute('aria-activedescendant', `${this.#id}-${this.cell.row}-${this.cell.column}`);
  }

  /** @param {number} i @param {number[]} shown */
  #row(i, shown) {
    const row = document.createElement('div');
    Object.assign(row, { className: i === this.cell.row ? 'grid-row current' : 'grid-row', role: 'row' });
    row.setAttribute('aria-rowindex', String(i + 2));
    row.style.top = `${i * rowHeight}px`;
    row.append(
      ...shown.map(column => {
        const value = this.#content.rows[i][column];
        const kind = kindOf(value ?? null);
        return this.#place(
          'gridcell',
          `grid-cell ${this.#content.columns[column].isAction ? 'action' : kind}`,
          cellText(value ?? null),
          i,
          column,
        );
      }),
    );
    return row;
  }

  /** @param {number} column */
  #name(column) {
    const { name, title, sort, isKey } = this.#content.columns[column];
    const isNumber = this.#content.rows.slice(0, 60).every(row => /integer|real|null/.test(kindOf(row[column])));
    const look = `grid-cell${isKey ? ' key' : ''}${isNumber && this.#content.rows.length > 0 ? ' integer' : ''}`;
    const cell = this.#place('columnheader', look, name || (title ?? ''), -1, column);
    cell.classList.toggle('unnamed', name === '');
    cell.title = title ?? name;
    if (this.#content.sorted) {
      cell.setAttribute('aria-sort', sort ?? 'none');
    }

    return cell;
  }

  /** @param {string} role @param {string} look @param {string} text @param {number} row @param {number} column */
  #place(role, look, text, row, column) {
    const cell = document.createElement('div');
    const isCurrent = row === this.cell.row && column === this.cell.column;
    Object.assign(cell, {
      id: `${this.#id}-${row}-${column}`,
      role,
      className: isCurrent ? `${look} current` : look,
      textContent: text,
    });
    cell.setAttribute('aria-colindex', String(column + 1 - (this.#content.skip ?? 0)));
    cell.dataset.row = String(row);
    cell.dataset.column = String(column);
    cell.style.left = `${this.#edges[column]}px`;
    cell.style.width = `${this.#edges[column + 1] - this.#edges[column]}px`;
    return cell;
  }

  /** Makes a cell the active one and scrolls it into view. @param {Cell} cell */
  move({ row, column }) {
    const { columns, rows, skip = 0, moved, sorted } = this.#content;
    this.cell = {
      row: Math.max(sorted ? -1 : 0, Math.min(rows.length - 1, row)),
      column: Math.max(skip, Math.min(columns.length - 1, column)),
    };
    const room = this.element;
    const top = this.cell.row * rowHeight;
    const [left, right] = [this.#edges[this.cell.column], this.#edges[this.cell.column + 1]];
    const height = room.clientHeight - this.head.offsetHeight;
    if (this.cell.row >= 0) {
      room.scrollTop = Math.max(top + rowHeight - height, Math.min(room.scrollTop, top));
    }

    room.scrollLeft = Math.min(left, Math.max(room.scrollLeft, right - room.clientWidth));
    this.#draw();
    moved?.(this.cell);
  }

  /** @param {KeyboardEvent} event */
  #pressed(event) {
    const { row, column } = this.cell;
    const { columns, rows, opened, sorted } = this.#content;
    const page = Math.max(1, Math.floor(this.element.clientHeight / rowHeight) - 2);
    const isAll = event.ctrlKey || event.metaKey;
    /** @type {Record<string, () => void>} */
    const keys = {
      ArrowUp: () => this.move({ row: isAll ? 0 : row - 1, column }),
      ArrowDown: () => this.move({ row: isAll ? rows.length : row + 1, column }),
      ArrowLeft: () => this.move({ row, column: isAll ? 0 : column - 1 }),
      ArrowRight: () => this.move({ row, column: isAll ? columns.length : column + 1 }),
      PageUp: () => this.move({ row: Math.max(0, row - page), column }),
      PageDown: () => this.move({ row: row + page, column }),
      Home: () => this.move({ row: isAll ? 0 : row, column: 0 }),
      End: () => this.move({ row: isAll ? rows.length : row, column: columns.length }),
      Enter: () => (row < 0 ? sorted?.(column) : opened?.(this.cell)),
    };
    const act = event.altKey || (isAll && event.key === 'Enter') ? undefined : keys[event.key];
    if (act && rows.length > 0) {
      event.preventDefault();
      act();
    }
  }

  /** @param {Event} event @returns {Cell | null} */
  #cellAt(event) {
    const cell = event.target instanceof HTMLElement ? event.target.closest('[data-row]') : null;
    return cell instanceof HTMLElement
      ? { row: Number(cell.dataset.row), column: Number(cell.dataset.column) }
      : null;
  }

  /** @param {MouseEvent} event */
  #clicked(event) {
    const cell = this.#cellAt(event);
    if (cell && cell.row < 0) {
      this.#content.sorted?.(cell.column);
    } else if (cell) {
      this.move(cell);
      if (this.#content.columns[cell.column].isAction) {
        this.#content.opened?.(cell);
      }
    }
  }
}
