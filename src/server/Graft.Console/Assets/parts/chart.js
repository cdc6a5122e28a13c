// @ts-check
// Line charts for metrics. The same values are available as a table, and individually with the arrow keys.

import { h } from '../core/dom.js';
import { clock, count, figure, latency, size } from '../core/format.js';

/** @typedef {{ name: string, title: string, unit: string, values: (number | null)[] }} Series */

const columns = 240;

/** @param {number | null | undefined} value @param {string} unit */
export function withUnit(value, unit) {
  return unit === 's'
    ? latency(value)
    : unit === 'bytes'
      ? size(value)
      : unit === '1/s'
        ? `${figure(value)}/s`
        : unit === 'entries'
          ? count(value)
          : unit
            ? `${figure(value)} ${unit}`
            : figure(value);
}

/**
 * Downsamples to at most `room` values, preserving peaks.
 * @param {(number | null)[]} values @param {number} room
 * @returns {(number | null)[]}
 */
export function thin(values, room = columns) {
  const step = Math.ceil(values.length / room);
  if (step <= 1) {
    return values;
  }

  return Array.from({ length: Math.ceil(values.length / step) }, (_, i) => {
    const known = values.slice(i * step, (i + 1) * step).filter(value => value !== null);
    return known.length > 0 ? Math.max(...known) : null;
  });
}

/**
 * Rounds up to 1, 2 or 5 times a power of ten, or to a power of two for bytes.
 * @param {number} top @param {string} unit
 */
export function ceiling(top, unit = '') {
  if (top <= 0) {
    return 1;
  }

  if (unit === 'bytes') {
    return 2 ** Math.ceil(Math.log2(top));
  }

  const zeros = 10 ** Math.floor(Math.log10(top));
  return /** @type {number} */ ([1, 2, 5, 10].find(step => step * zeros >= top * 0.999)) * zeros;
}

/**
 * Returns an SVG path through the non-null values, in a 100 × 100 box.
 * @param {(number | null)[]} values @param {number} top
 */
export function line(values, top) {
  let isOpen = false;
  return values
    .map((value, i) => {
      if (value === null) {
        isOpen = false;
        return '';
      }

      const x = ((100 * i) / Math.max(1, values.length - 1)).toFixed(1);
      const point = `${isOpen ? 'L' : 'M'}${x} ${(100 - (100 * value) / top).toFixed(1)}`;
      isOpen = true;
      return point;
    })
    .join('');
}

/** @param {(number | null)[]} values Drawn as an unlabelled sparkline next to the current value. */
export function spark(values) {
  const some = thin(values.slice(-120), 60);
  const top = Math.max(...some.map(value => value ?? 0)) || 1;
  return h(
    'svg.spark',
    { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    h('path', { d: line(some, top * 1.1) }),
  );
}

/**
 * @param {Series} series
 * @param {{ until: number, interval: number, cursor: number | null, onCursor: (at: number | null) => void }} view
 * `cursor` is in seconds before the newest value, so that all charts on a page show the same instant.
 */
export function chart(series, { until, interval, cursor, onCursor }) {
  const { title, unit, values } = series;
  const known = values.filter(value => value !== null);
  const most = known.length > 0 ? Math.max(...known) : null;
  const top = ceiling(1.05 * (most ?? 0), unit); // A line along the top edge would suggest a limit.
  const at = cursor === null ? null : values.length - 1 - Math.round(cursor / interval);
  const isHeld = at !== null && at >= 0 && at < values.length;
  const shown = isHeld ? values[at] : values.at(-1);
  const time = isHeld ? clock(until - (values.length - 1 - at) * interval * 1000) : 'now';
  const length = (values.length - 1) * interval;
  /** @param {number} part The horizontal position in the chart, from 0 to 1. */
  const point = part => onCursor(Math.max(0, Math.min(length, Math.round((1 - part) * length))));
  return h(
    'figure.chart',
    { key: series.name },
    h('figcaption', h('span', title), h('strong', withUnit(shown, unit)), h('span.quiet', time)),
    h(
      'div.plot',
      {
        role: 'slider',
        tabindex: 0,
        'aria-label': `${title} over time`,
        'aria-valuemin': -Math.max(0, length),
        'aria-valuemax': 0,
        'aria-valuenow': -(cursor ?? 0),
        'aria-valuetext': `${withUnit(shown, unit)}, ${time}. Maximum ${withUnit(most, unit)}.`,
        onpointermove: (/** @type {PointerEvent} */ event) => {
          const room = /** @type {Element} */ (event.currentTarget).getBoundingClientRect();
          point((event.clientX - room.left) / room.width);
        },
        onpointerleave: () => onCursor(null),
        onkeydown: (/** @type {KeyboardEvent} */ event) => {
          const step = { ArrowLeft: 1, ArrowRight: -1, PageUp: 30, PageDown: -30 }[event.key];
          if (step || event.key === 'Escape') {
            event.preventDefault();
            const next = Math.max(0, Math.min(length, (cursor ?? 0) + (step ?? 0) * interval));
            onCursor(event.key === 'Escape' ? null : next);
          }
        },
      },
      h('span.scale', withUnit(top, unit)),
      h(
        'svg',
        { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
        h('path.grid', { d: 'M0 .5H100M0 50H100M0 99.5H100' }),
        h('path.area', { d: areaOf(thin(values), top) }),
        h('path.line', { d: line(thin(values), top) }),
        isHeld && h('path.cursor', { d: `M${((100 * at) / Math.max(1, values.length - 1)).toFixed(2)} 0V100` }),
      ),
    ),
    h(
      'div.time-axis',
      { 'aria-hidden': 'true' },
      [length, length / 2, 0].map(before => h('span', clock(until - Math.max(0, before) * 1000))),
    ),
  );
}

/** @param {(number | null)[]} values @param {number} top */
function areaOf(values, top) {
  return values.includes(null) ? '' : `M0 100${line(values, top).replace('M', 'L')}L100 100Z`;
}
