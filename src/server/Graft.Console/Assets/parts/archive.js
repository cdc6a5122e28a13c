// @ts-check
// Shows the state of the continuous backup: whether it is verified, the restorable range, and the lag.

import { get, namedDatabase } from '../core/api.js';
import { command, notice, panel } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { moment, span } from '../core/format.js';
import { hasNamedDatabases } from '../frame/databases.js';

/**
 * @typedef {{ entry: number, since: string | null, until: string | null, lag_seconds: number | null }} Restorable
 * @typedef {{ place: string | null, state?: string, why?: string | null, restorable?: Restorable | null,
 *   restorable_all?: { since: string, until: string } }} Archive
 */

/** @type {Record<string, string>} */
const labels = { verified: 'Verified', unverified: 'Not verified yet', failing: 'Failing' };

/** Loads the archive's state, and keeps it current. @param {import('../core/page.js').Context} page */
export function watchArchive(page) {
  const archive = page.load(signal => get('/api/v1/archive', { signal, query: { brief: true } }));
  page.poll(10000, archive);
  return archive;
}

/** Whether any node has an archive. @param {Archive | null} archive */
export function isArchiving(archive) {
  return archive !== null && (archive.state ?? (archive.place === null ? 'off' : 'unverified')) !== 'off';
}

/**
 * @param {Archive} archive
 * @param {boolean} isStale Whether the last attempt to load the state failed.
 * @param {boolean} [isOfCluster] Whether to prefer the range of all databases to that of the selected one.
 */
export function archiveFacts({ place, state = 'unverified', restorable, restorable_all: all }, isStale, isOfCluster) {
  const range = (isOfCluster && all) || restorable;
  const scope = all && range === all ? 'all databases' : (namedDatabase ?? 'default');
  const lag = restorable?.lag_seconds ?? null;
  return h(
    'dl.facts',
    h('dt', 'State'),
    h(
      'dd',
      h(
        'strong',
        { class: isStale || state !== 'verified' ? 'warning-text' : undefined },
        isStale ? 'Unknown, because the node is not responding' : (labels[state] ?? state),
      ),
    ),
    h('dt', hasNamedDatabases() ? `Restorable range (${scope})` : 'Restorable range'),
    h('dd', range ? `${moment(range.since)} to ${moment(range.until)}` : 'none verified'),
    h('dt', 'Lag'),
    h('dd', lag === null ? 'unknown' : lag === 0 ? 'none' : span(Math.ceil(lag))),
    h('dt', 'Location'),
    h('dd', place === null ? 'not configured on this node' : h('code', place)),
  );
}

/** @param {Archive | null} archive @param {boolean} isStale Whether the last attempt to load the state failed. */
export function archivePanel(archive, isStale) {
  if (archive === null) {
    return null;
  }

  return isArchiving(archive)
    ? panel(
        'Continuous backup',
        archive.why && notice(archive.state === 'failing' ? 'error' : 'warning', archive.why),
        archiveFacts(archive, isStale),
      )
    : panel(
        'Continuous backup',
        h('p', 'Continuous backup is off. To restore to any point in time, start the nodes with an archive:'),
        command('graft help continuous-backup'),
      );
}
