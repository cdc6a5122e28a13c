// @ts-check
// Confirmation dialogs shown before a change, and toast messages shown after it.

import { announce } from './a11y.js';
import { isCancelled, sentence } from './api.js';
import { h, render } from './dom.js';
import { watch } from './live.js';

/**
 * @typedef {object} Question
 * @property {string} title The question.
 * @property {(update: () => void) => import('./dom.js').Child} [body] Renders the body on each update.
 * @property {string | (() => string)} action The button label: a verb and its object, never "OK".
 * @property {() => boolean} [isReady] Whether the action is currently enabled.
 * @property {boolean} [isDangerous] Whether the action is irreversible.
 * @property {string} [typed] Text that the user must type to confirm, such as the node's name.
 * @property {boolean} [isWide]
 * @property {boolean} [isTold] Whether the dialog is only informational and has no "Cancel" button.
 * @property {boolean} [isLive] Whether to re-render the body when the cluster state changes.
 * @property {() => boolean} [isTouched] Whether there is unsaved input. If so, closing requires a second Escape.
 * @property {(signal: AbortSignal) => Promise<void>} [act] Performs the action. The dialog waits and shows any error.
 */

/**
 * Shows a confirmation dialog in which "Cancel" is the safe choice.
 * @param {Question} question
 * @returns {Promise<boolean>} Whether the action completed.
 */
export function ask(question) {
  const {
    title,
    body,
    action,
    isReady,
    isDangerous = false,
    typed,
    isWide = false,
    isTold = false,
    isLive = false,
    isTouched,
    act,
  } = question;
  const before = document.activeElement;
  const dialog = document.createElement('dialog');
  const leaving = new AbortController();
  const state = { typed: '', error: '', isBusy: false, isDone: false };
  dialog.className = isWide ? 'dialog wide' : 'dialog';
  dialog.setAttribute('aria-labelledby', 'dialog-title');
  document.body.append(dialog);

  const draw = () =>
    render(
      dialog,
      h(
        'form',
        { method: 'dialog', onsubmit: submit },
        h('h2', { id: 'dialog-title' }, title),
        h('div.dialog-body', body?.(draw)),
        typed &&
          h(
            'label.field',
            h('span', 'Type ', h('strong.mono', typed), ' to confirm'),
            h('input', {
              name: 'confirm',
              autocomplete: 'off',
              spellcheck: 'false',
              value: state.typed,
              oninput: (/** @type {any} */ event) => {
                state.typed = event.target.value;
                draw();
              },
            }),
          ),
        h('p.failure', { role: 'alert', hidden: !state.error }, state.error),
        h(
          'div.actions',
          !isTold && h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel'),
          h(
            isDangerous ? 'button.danger' : 'button.primary',
            {
              type: 'submit',
              disabled: state.isBusy || (typed && state.typed.trim() !== typed) || isReady?.() === false,
            },
            state.isBusy ? 'Working…' : typeof action === 'string' ? action : action(),
          ),
        ),
      ),
    );

  /** @param {Event} event */
  async function submit(event) {
    event.preventDefault();
    Object.assign(state, { isBusy: true, error: '' });
    draw();
    try {
      await act?.(leaving.signal);
      state.isDone = true;
      dialog.close();
    } catch (error) {
      Object.assign(state, { isBusy: false, error: isCancelled(error) ? '' : sentence(error) });
      draw();
    }
  }

  draw();
  const unwatch = isLive ? watch(draw) : () => {};
  let isWarned = false;
  dialog.addEventListener('cancel', event => {
    if (event.target === dialog && !isWarned && !state.isBusy && isTouched?.()) {
      event.preventDefault();
      isWarned = true;
      state.error = 'You have unsaved changes. Press Escape again to discard them.';
      draw();
    }
  });
  const left = () => dialog.close();
  addEventListener('hashchange', left); // The dialog is irrelevant on another page, such as after "Back".
  dialog.showModal();
  const first = dialog.querySelector('input, select, textarea') ?? dialog.querySelector('button');
  if (first instanceof HTMLElement) {
    first.focus();
  }

  return new Promise(done =>
    dialog.addEventListener('close', () => {
      leaving.abort();
      unwatch();
      removeEventListener('hashchange', left);
      render(dialog, null);
      dialog.remove();
      if (before instanceof HTMLElement && before.isConnected) {
        before.focus();
      }

      done(state.isDone);
    }),
  );
}

/** Shows the error of an action in a dialog. @param {string} title @param {any} error */
export function showFailure(title, error) {
  return ask({ title, body: () => h('p', { role: 'alert' }, sentence(error)), action: 'Close', isTold: true });
}

/** @param {string} text A toast message to show at the bottom of the page for a few seconds. */
export function tell(text) {
  const host = document.getElementById('told');
  if (host) {
    const line = document.createElement('p');
    line.textContent = text;
    host.replaceChildren(line);
    setTimeout(() => line.remove(), 6000);
  }

  announce(text);
}

/** @param {string} text The text to copy to the clipboard. */
export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // navigator.clipboard requires a secure context, which plain HTTP from another machine is not.
    const field = document.createElement('textarea');
    field.value = text;
    (document.querySelector('dialog[open]') ?? document.body).append(field);
    field.select();
    document.execCommand('copy');
    field.remove();
  }

  tell('Copied');
}
