// @ts-check
// Formats numbers, sizes and times consistently on all pages. Unknown values are shown as a dash.

const unknown = '–';

/** Whether times are shown in UTC instead of the browser's zone. */
export const zone = { isUtc: false };

const grouped = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

/** @param {number | null | undefined} value A count: 12,345. */
export function count(value) {
  return isKnown(value) ? grouped.format(value) : unknown;
}

/**
 * @param {number | null | undefined} value A measurement rounded to two or three significant digits: 0.25, 7.4, 112.
 */
export function figure(value) {
  return !isKnown(value)
    ? unknown
    : Math.abs(value) >= 100
      ? grouped.format(value)
      : String(Number(value.toPrecision(Math.abs(value) >= 10 ? 3 : 2)));
}

/** @param {number | null | undefined} bytes A size in decimal units, rounded as the graft command does: 2.1 MB. */
export function size(bytes) {
  if (!isKnown(bytes)) {
    return unknown;
  }

  const units = ['B', 'KB', 'MB', 'GB', 'TB'];
  let [value, step] = [bytes, 0];
  for (; value >= 999.5 && step < units.length - 1; step++) {
    value /= 1000;
  }

  return `${value < 9.95 && step > 0 ? Math.round(value * 10) / 10 : Math.round(value)} ${units[step]}`;
}

/** @param {number} bytes A configured limit, exactly and as the graft command prints and accepts it: 50MiB. */
export function limit(bytes) {
  const units = { TiB: 2 ** 40, TB: 1e12, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10, KB: 1e3 };
  const [unit, factor] = Object.entries(units).find(([, each]) => bytes > 0 && bytes % each === 0) ?? ['B', 1];
  return `${bytes / factor}${unit}`;
}

/** @param {number | null | undefined} seconds A measured latency: 1.9 ms. */
export function latency(seconds) {
  return !isKnown(seconds)
    ? unknown
    : seconds < 0.001
      ? `${figure(seconds * 1e6)} µs`
      : seconds < 1
        ? `${figure(seconds * 1000)} ms`
        : `${figure(seconds)} s`;
}

/** @param {number | null | undefined} seconds A duration, in a single unit: 14 s, 3 min, 2 h, 5 days. */
export function span(seconds) {
  return !isKnown(seconds)
    ? unknown
    : seconds > 0 && seconds < 1
      ? `${Math.ceil(seconds * 1000)} ms`
      : seconds < 10
        ? `${Math.max(0, Math.floor(seconds * 10) / 10)} s`
        : seconds < 90
          ? `${Math.round(seconds)} s`
          : seconds < 5400
            ? `${Math.round(seconds / 60)} min`
            : seconds < 129600
              ? `${Math.round(seconds / 3600)} h`
              : `${Math.round(seconds / 86400)} days`;
}

/** @param {string | number | null | undefined} time Formatted relative to `now`. @param {number} [now] */
export function ago(time, now = Date.now()) {
  const at = parse(time);
  const seconds = (now - at) / 1000;
  return Number.isNaN(at)
    ? unknown
    : seconds < -5
      ? `in ${span(-seconds)}`
      : seconds < 5
        ? 'just now'
        : `${span(Math.floor(seconds))} ago`;
}

/** @param {string | number | null | undefined} time A timestamp, with its zone: 2026-01-31 14:03:07+01:00. */
export function moment(time) {
  const text = shifted(time);
  return text ? `${text.slice(0, 10)} ${text.slice(11, 19)}${offset(time)}` : unknown;
}

/** @param {string | number | null | undefined} time The time of day: 14:03:07Z. @param {boolean} [withMilliseconds] */
export function clock(time, withMilliseconds = false) {
  const text = shifted(time).slice(11, withMilliseconds ? 23 : 19);
  return text ? text + offset(time) : unknown;
}

/** @param {string | number | null | undefined} time The display zone at that time, as in RFC 3339: Z or +01:00. */
export function offset(time) {
  const minutes = zone.isUtc ? 0 : -new Date(parse(time)).getTimezoneOffset();
  return minutes ? (minutes < 0 ? '-' : '+') + new Date(Math.abs(minutes) * 60000).toISOString().slice(11, 16) : 'Z';
}

/** @param {number} number @param {string} one @param {string} [many] `1 entry`, `2 entries`. */
export function plural(number, one, many = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : many}`;
}

/** @param {string} id A node ID, shortened to the first character and the distinctive suffix. */
export function shortId(id) {
  return id.length > 8 ? `${id[0]}…${id.slice(-5)}` : id;
}

/**
 * Returns the display name of a node.
 * @param {{ id: string, name?: string | null, address?: string | null } | undefined | null} node
 */
export function nodeName(node) {
  return node ? node.name || node.address || shortId(node.id) : unknown;
}

/** @param {string | number | null | undefined} time */
function parse(time) {
  return time === null || time === undefined ? NaN : new Date(time).getTime();
}

/** @param {string | number | null | undefined} time Formatted as ISO 8601, shifted to the display time zone. */
function shifted(time) {
  const at = parse(time);
  return Number.isNaN(at)
    ? ''
    : new Date(at - (zone.isUtc ? 0 : new Date(at).getTimezoneOffset() * 60000)).toISOString();
}

/** @param {number | null | undefined} value @returns {value is number} */
function isKnown(value) {
  return typeof value === 'number' && Number.isFinite(value);
}
