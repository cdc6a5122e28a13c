// @ts-check
// The SQL editor: a plain textarea, so that undo, selection, dictation and screen readers work as usual. A highlighted
// copy of the text is drawn behind the textarea.

import { complete } from './complete.js';
import { highlight } from './highlight.js';

/** @typedef {{ start: number, end: number }} Place */

// Longer text isn't highlighted, because each keystroke would take too long.
const colouredMax = 100_000;

/** Renders highlighted text, updating only the spans that changed. */
class Colours {
  /** @param {HTMLElement} host */
  constructor(host) {
    this.host = host;
    /** @type {import('./highlight.js').Piece[]} */
    this.pieces = [];
  }

  /** @param {string} text @param {Place | null} mark */
  show(text, mark) {
    // Append a newline, because an empty last line would otherwise have no height.
    const next = [
      ...(text.length > colouredMax ? [{ text, kind: '' }] : highlight(text, mark)),
      { text: '\n', kind: 'end' },
    ];
    const last = this.pieces;
    const isSame = (/** @type {number} */ a, /** @type {number} */ b) =>
      last[a]?.text === next[b]?.text && last[a]?.kind === next[b]?.kind;
    const most = Math.min(last.length, next.length);
    let head = 0;
    let tail = 0;
    while (head < most && isSame(head, head)) {
      head++;
    }

    while (tail < most - head && isSame(last.length - 1 - tail, next.length - 1 - tail)) {
      tail++;
    }

    for (let i = last.length - tail - head; i > 0; i--) {
      this.host.childNodes[head].remove();
    }

    const behind = this.host.childNodes[head] ?? null;
    for (const { text: part, kind } of next.slice(head, next.length - tail)) {
      const span = document.createElement('span');
      span.className = kind
        .split(' ')
        .filter(each => each)
        .map(each => `sql-${each}`)
        .join(' ');
      span.textContent = part;
      this.host.insertBefore(span, behind);
    }

    this.pieces = next;
  }

  /** Returns the screen position of a character. @param {number} place */
  rectOf(place) {
    const range = document.createRange();
    for (const span of this.host.childNodes) {
      const text = /** @type {Text} */ (span.firstChild);
      if (place <= text.length) {
        range.setStart(text, place);
        range.setEnd(text, place);
        return range.getClientRects()[0] ?? range.getBoundingClientRect();
      }

      place -= text.length;
    }

    return this.host.getBoundingClientRect();
  }
}

/**
 * @param {string} sql
 * @param {string} [label]
 * @returns {HTMLElement} A read-only, highlighted view of the statement.
 */
export function coloured(sql, label) {
  const host = document.createElement('pre');
  host.className = 'sql-text';
  host.tabIndex = 0;
  host.setAttribute('role', 'group');
  host.setAttribute('aria-label', label ?? 'Statement');
  new Colours(host).show(sql, null);
  return host;
}

let editors = 0;

export class Editor {
  #colours;
  #id = `editor-${++editors}`;
  /** @type {Place | null} */
  #mark = null;
  /** @type {import('./complete.js').Completion} */
  #offer = { from: 0, to: 0, items: [] };
  #chosen = 0;

  /**
   * @param {object} options
   * @param {string} options.label
   * @param {string} options.text
   * @param {() => import('./rows.js').Table[]} options.tables
   * @param {() => void} options.changed Called when the text or the selection changes.
   */
  constructor({ label, text, tables, changed }) {
    this.tables = tables;
    this.changed = changed;
    this.element = document.createElement('div');
    this.element.className = 'editor';
    const room = document.createElement('div');
    room.className = 'editor-room';
    const behind = document.createElement('pre');
    behind.setAttribute('aria-hidden', 'true');
    this.#colours = new Colours(behind);
    this.field = document.createElement('textarea');
    Object.assign(this.field, {
      value: text,
      spellcheck: false,
      autocomplete: 'off',
      rows: 1,
      placeholder: 'SELECT …',
    });
    for (const [name, value] of Object.entries({
      'aria-label': label,
      'aria-autocomplete': 'list',
      'aria-controls': `${this.#id}-offer`,
      autocapitalize: 'off',
      autocorrect: 'off',
    })) {
      this.field.setAttribute(name, value);
    }

    this.list = document.createElement('ul');
    Object.assign(this.list, {
      id: `${this.#id}-offer`,
      className: 'offer',
      hidden: true,
      role: 'listbox',
      ariaLabel: 'Suggestions',
    });
    room.append(behind, this.field);
    this.element.append(room, this.list);
    this.field.addEventListener('input', event => this.#typed(/** @type {InputEvent} */ (event)));
    this.field.addEventListener('keydown', event => this.#pressed(event));
    this.field.addEventListener('blur', () => this.#close());
    this.field.addEventListener('select', changed);
    this.field.addEventListener('click', () => this.#close());
    this.#colours.show(text, null);
  }

  get text() {
    return this.field.value;
  }

  set text(text) {
    this.field.value = text;
    this.#refresh();
  }

  /** The selected range, or null if nothing but whitespace is selected. @returns {Place | null} */
  get selection() {
    const { selectionStart: start, selectionEnd: end, value } = this.field;
    return value.slice(start, end).trim() ? { start, end } : null;
  }

  /** Underlines a range until the text changes. @param {Place | null} place */
  mark(place) {
    this.#mark = place;
    this.#colours.show(this.text, place);
  }

  /** Selects a range, so that typing replaces it. @param {Place} place */
  select({ start, end }) {
    this.field.focus();
    this.field.setSelectionRange(start, end);
  }

  #refresh() {
    this.mark(null);
    this.changed();
  }

  /** @param {InputEvent} event */
  #typed(event) {
    this.#refresh();
    const before = this.text[this.field.selectionStart - 1] ?? '';
    const isWord = event.inputType === 'insertText' && /[\w.\u0080-\uFFFF]/.test(before);
    isWord || (event.inputType === 'deleteContentBackward' && !this.list.hidden)
      ? this.#suggest(false)
      : this.#close();
  }

  /** @param {KeyboardEvent} event */
  #pressed(event) {
    const isOpen = !this.list.hidden;
    if (event.ctrlKey && event.key === ' ') {
      event.preventDefault();
      this.#suggest(true);
    } else if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) {
      return;
    } else if (isOpen && (event.key === 'ArrowDown' || event.key === 'ArrowUp')) {
      event.preventDefault();
      const count = this.#offer.items.length;
      this.#choose((this.#chosen + (event.key === 'ArrowDown' ? 1 : count - 1)) % count);
    } else if (isOpen && (event.key === 'Enter' || event.key === 'Tab') && !event.shiftKey) {
      event.preventDefault();
      this.#accept(this.#chosen);
    } else if (isOpen && event.key === 'Escape') {
      event.preventDefault();
      event.stopPropagation();
      this.#close();
    } else if (event.key === 'Enter' && !event.shiftKey) {
      const line = this.text.slice(0, this.field.selectionStart).split('\n').at(-1) ?? '';
      const indent = /^[ \t]*/.exec(line)?.[0];
      if (indent) {
        event.preventDefault();
        this.#insert(`\n${indent}`);
      }
    } else if (/^(Arrow|Home|End|Page)/.test(event.key)) {
      this.#close();
    }
  }

  /** @param {boolean} isAsked If false, the list stays hidden when the best suggestion is already typed. */
  #suggest(isAsked) {
    const place = this.field.selectionStart;
    this.#offer = complete(this.text, place, this.tables());
    const typed = this.text.slice(this.#offer.from, place).toLowerCase();
    const { items } = this.#offer;
    if (items.length === 0 || (!isAsked && items[0].insert.toLowerCase() === typed)) {
      this.#close();
      return;
    }

    this.list.replaceChildren(
      ...items.map((item, i) => {
        const row = document.createElement('li');
        Object.assign(row, { id: `${this.#id}-${i}`, role: 'option' });
        const [label, detail] = [document.createElement('span'), document.createElement('span')];
        label.textContent = item.label;
        label.className = `offer-${item.kind}`;
        detail.textContent = item.detail;
        detail.className = 'offer-detail';
        row.append(label, detail);
        row.addEventListener('mousedown', event => {
          event.preventDefault();
          this.#accept(i);
        });
        return row;
      }),
    );
    this.list.hidden = false;
    this.#choose(0);
    const home = this.element.getBoundingClientRect();
    const caret = this.#colours.rectOf(this.#offer.from);
    this.list.style.left = `${Math.max(0, Math.min(caret.left - home.left - 8, home.width - this.list.offsetWidth))}px`;
    this.list.style.top = `${caret.bottom - home.top + 4}px`;
  }

  /** @param {number} i */
  #choose(i) {
    this.list.children[this.#chosen]?.removeAttribute('aria-selected');
    this.#chosen = i;
    const row = this.list.children[i];
    row.setAttribute('aria-selected', 'true');
    row.scrollIntoView({ block: 'nearest' });
    this.field.setAttribute('aria-activedescendant', row.id);
  }

  /** @param {number} i */
  #accept(i) {
    const { from, to, items } = this.#offer;
    this.field.setSelectionRange(from, to);
    this.#insert(items[i].insert);
    this.#close();
  }

  /** Inserts text at the caret in a way that the browser can undo. @param {string} text */
  #insert(text) {
    if (!document.execCommand('insertText', false, text)) {
      this.field.setRangeText(text, this.field.selectionStart, this.field.selectionEnd, 'end');
      this.#refresh();
    }
  }

  #close() {
    this.list.hidden = true;
    this.#chosen = 0;
    this.field.removeAttribute('aria-activedescendant');
  }
}
