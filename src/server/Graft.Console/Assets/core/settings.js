// @ts-check
// User preferences. They are stored in this browser and never sent anywhere.

import { zone } from './format.js';

const name = 'graft settings';

/** @type {{ theme: 'system' | 'light' | 'dark', keys: boolean, isReadOnly: boolean, utc: boolean }} */
export const settings = { theme: 'system', keys: true, isReadOnly: false, utc: false, ...read() };

/** @param {Partial<typeof settings>} changes */
export function change(changes) {
  Object.assign(settings, changes);
  apply();
  try {
    localStorage.setItem(name, JSON.stringify(settings));
  } catch {
    // Storage may be blocked. The setting then lasts until the tab is closed.
  }
}

/** Applies the settings to the page. */
export function apply() {
  document.documentElement.dataset.theme = settings.theme;
  zone.isUtc = settings.utc;
}

function read() {
  try {
    return JSON.parse(localStorage.getItem(name) ?? '{}');
  } catch {
    return {};
  }
}
