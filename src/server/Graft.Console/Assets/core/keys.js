// @ts-check
// Keyboard shortcuts. Single-key shortcuts can be disabled (https://www.w3.org/TR/WCAG22/#character-key-shortcuts), and
// none of them modifies the cluster.

import { settings } from './settings.js';

/** @typedef {{ keys: string, what: string, act: () => void, isAlways?: boolean }} Shortcut */

/** @type {Set<Shortcut>} */
const shortcuts = new Set();
/** The first key of a sequence. It has no time limit (https://www.w3.org/TR/WCAG22/#keyboard). */
let pending = '';

/**
 * @param {string} keys `?`, `g o` (a sequence), `Ctrl+K`.
 * @param {string} what The description in the list of shortcuts.
 * @param {() => void} act
 * @returns {() => void} Unregisters the shortcut.
 */
export function onKey(keys, what, act) {
  const shortcut = { keys, what, act };
  shortcuts.add(shortcut);
  return () => shortcuts.delete(shortcut);
}

/** Returns the currently registered shortcuts. */
export function allKeys() {
  return [...shortcuts];
}

/** @param {KeyboardEvent} event */
export function nameOf(event) {
  const key = event.key.length === 1 ? event.key.toUpperCase() : event.key;
  return event.ctrlKey || event.metaKey ? `Ctrl+${key}` : event.key;
}

export function listen() {
  addEventListener('pointerdown', () => (pending = ''));
  addEventListener('keydown', event => {
    const name = nameOf(event);
    const isCombined = name.startsWith('Ctrl+');
    if (
      event.defaultPrevented ||
      event.altKey ||
      event.isComposing ||
      (!isCombined && (isTyping(event.target) || !settings.keys || document.querySelector('dialog[open]')))
    ) {
      pending = '';
      return;
    }

    const typed = pending && !isCombined ? `${pending} ${name}` : name;
    const found = [...shortcuts].find(each => each.keys === typed) ?? [...shortcuts].find(each => each.keys === name);
    if (found) {
      pending = '';
      event.preventDefault();
      found.act();
    } else {
      pending = [...shortcuts].some(each => each.keys.startsWith(`${name} `)) ? name : '';
    }
  });
}

/** @param {EventTarget | null} target */
function isTyping(target) {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable ||
      target.matches('input:not([type=checkbox], [type=radio], [type=button]), textarea, select'))
  );
}
