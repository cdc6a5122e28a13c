// @ts-check
import { h } from '../core/dom.js';

/** SVG paths for a stroke width of 1.5 on a 16 × 16 grid. @type {Record<string, string>} */
const paths = {
  overview: 'M2.5 13a5.5 5.5 0 1 1 11 0M8 13l2.5-4',
  members:
    'M8 5.5a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM3.5 14a2 2 0 1 0 0-4 2 2 0 0 0 0 4Z' +
    'M12.5 14a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM7 5.3 4.6 10.2M9 5.3l2.4 4.9M5.5 12h5',
  databases:
    'M3 4c0-1.1 2.2-2 5-2s5 .9 5 2-2.2 2-5 2-5-.9-5-2Zv8c0 1.1 2.2 2 5 2s5-.9 5-2V4M3 8c0 1.1 2.2 2 5 2s5-.9 5-2',
  timeline: 'M2 4h6M6 8h6M9 12h5',
  log: 'M3 3.5h10M3 6.5h10M3 9.5h7M3 12.5h5',
  metrics: 'M2 12.5 5.5 8l3 2.5L14 4',
  sql: 'm3 5 3 3-3 3M8 12h5',
  schema: 'M2.5 3h11v10h-11zM2.5 6.5h11M6.5 6.5V13',
  changes: 'M2.5 5.5h11M11 3l2.5 2.5L11 8M13.5 10.5h-11M5 8l-2.5 2.5L5 13',
  activity: 'M4.5 2.5v11l8.5-5.5Z',
  statements: 'M8 14A5.5 5.5 0 1 0 8 3a5.5 5.5 0 0 0 0 11ZM8 5.8v3l2 1.2M6.5 1.2h3',
  backups: 'M8 2v7.5M5 7l3 3 3-3M2.5 11v2.5h11V11',
  users: 'M8 8a2.7 2.7 0 1 0 0-5.4A2.7 2.7 0 0 0 8 8ZM2.8 14a5.2 5.2 0 0 1 10.4 0',
  settings:
    'M2 4.5h7M12 4.5h2M2 11.5h2M7 11.5h7M10.5 6a1.5 1.5 0 1 0 0-3 1.5 1.5 0 0 0 0 3Z' +
    'M5.5 13a1.5 1.5 0 1 0 0-3 1.5 1.5 0 0 0 0 3Z',
  more: 'M3.5 8h.01M8 8h.01M12.5 8h.01',
  search: 'M7 11.5a4.5 4.5 0 1 0 0-9 4.5 4.5 0 0 0 0 9ZM10.5 10.5 14 14',
  light:
    'M8 10.7a2.7 2.7 0 1 0 0-5.4 2.7 2.7 0 0 0 0 5.4ZM8 1.5v1.2M8 13.3v1.2M1.5 8h1.2M13.3 8h1.2' +
    'M3.4 3.4l.9.9M11.7 11.7l.9.9M12.6 3.4l-.9.9M4.3 11.7l-.9.9',
  dark: 'M13.5 9.5A5.8 5.8 0 0 1 6.5 2.5a5.8 5.8 0 1 0 7 7Z',
  system: 'M2 3h12v8H2zM6 13.5h4',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'm5 3 7.5 5L5 13Z',
};

/** @param {string} name */
export function icon(name) {
  return h('svg.icon', { viewBox: '0 0 16 16', 'aria-hidden': 'true' }, h('path', { d: paths[name] ?? '' }));
}
