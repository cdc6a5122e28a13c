// @ts-check
import { listen } from './core/keys.js';
import { start } from './core/live.js';
import { apply } from './core/settings.js';
import { showFrame } from './frame/frame.js';

apply();
listen();
await showFrame(/** @type {HTMLElement} */ (document.getElementById('app')));
start();
