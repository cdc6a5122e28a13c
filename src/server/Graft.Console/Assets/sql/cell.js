// @ts-check
// Shows a cell's value: abbreviated below the grid, and in full in a dialog.

import { copy } from '../core/dialog.js';
import { h, render } from '../core/dom.js';
import { plural, size } from '../core/format.js';
import { save } from './export.js';
import { bytesOf, hexOf, kindOf, textOf } from './values.js';

/** @typedef {import('./values.js').Value} Value */

/** @param {Value} value */
function describe(value) {
  const kind = kindOf(value);
  const bytes = bytesOf(value);
  return kind === 'null'
    ? 'NULL'
    : kind === 'blob'
      ? `blob, ${size(bytes?.length)}`
      : kind === 'text'
        ? bytes
          ? 'text, invalid UTF-8'
          : value === ''
            ? 'empty string'
            : `text, ${plural(textOf(value).length, 'character')}`
        : kind;
}

/**
 * @param {string} column
 * @param {Value} value
 * @param {...import('../core/dom.js').Child} actions
 */
export function cellBar(column, value, ...actions) {
  const text =
    kindOf(value) === 'blob' ? hexOf(/** @type {Uint8Array} */ (bytesOf(value)).subarray(0, 64)) : textOf(value);
  const isLong = text.length > 200 || text.includes('\n') || kindOf(value) === 'blob';
  return h(
    'div.cell-bar',
    { key: 'cell' },
    h('span.cell-name', column, h('span.quiet', ` ${describe(value)}`)),
    h('code.cell-value', text.slice(0, 400)),
    h(
      'span.cell-actions',
      value !== null &&
        value !== '' &&
        h(
          'button.small.plain',
          { type: 'button', 'aria-label': `Copy the value of ${column}`, onclick: () => copy(textOf(value)) },
          'Copy',
        ),
      isLong &&
        h(
          'button.small.plain',
          { type: 'button', 'aria-label': `View full value of ${column}`, onclick: () => showValue(column, value) },
          'View full value',
        ),
      actions,
    ),
  );
}

/** Shows a full value in a dialog. JSON is indented. @param {string} column @param {Value} value */
export function showValue(column, value) {
  const before = document.activeElement;
  const dialog = document.createElement('dialog');
  dialog.className = 'dialog wide';
  dialog.setAttribute('aria-label', column);
  const bytes = bytesOf(value);
  const text = bytes && kindOf(value) === 'blob' ? dump(bytes) : pretty(textOf(value));
  render(
    dialog,
    h(
      'form',
      { method: 'dialog' },
      h('h2', column, h('span.quiet.small-text', ` ${describe(value)}`)),
      h('pre.value-text', { tabindex: 0, role: 'group', 'aria-label': 'Value' }, text || describe(value)),
      h(
        'div.actions',
        h('button', { type: 'button', onclick: () => copy(textOf(value)) }, 'Copy'),
        h(
          'button',
          { type: 'button', onclick: () => save(column, /** @type {BlobPart} */ (bytes ?? textOf(value))) },
          'Download',
        ),
        h('button.primary', 'Close'),
      ),
    ),
  );
  document.body.append(dialog);
  dialog.addEventListener('close', () => {
    dialog.remove();
    before instanceof HTMLElement && before.focus({ preventScroll: true });
  });
  dialog.showModal();
}

/** @param {string} text */
function pretty(text) {
  // JSON.parse rounds integers beyond 2^53, so leave text that may contain one unformatted.
  if (/^\s*[[{]/.test(text) && !/\d{16}/.test(text)) {
    try {
      return JSON.stringify(JSON.parse(text), null, 2);
    } catch {
      return text;
    }
  }

  return text;
}

/** Returns a hex dump with an ASCII column, 16 bytes per line, up to 16 KB. @param {Uint8Array} bytes */
function dump(bytes) {
  const lines = [];
  for (let i = 0; i < Math.min(bytes.length, 16384); i += 16) {
    const part = bytes.subarray(i, i + 16);
    const letters = Array.from(part, byte => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·')).join('');
    lines.push(`${i.toString(16).padStart(6, '0')}  ${hexOf(part).replace(/../g, '$& ').padEnd(48)} ${letters}`);
  }

  return lines.join('\n') + (bytes.length > 16384 ? '\n…' : '');
}
