// @ts-check
// The restore dialog: warns about the data that will be lost, uploads the file, and shows the replication progress.

import { address, get, namedDatabase, sentence } from '../core/api.js';
import { command, notice } from '../core/blocks.js';
import { ask } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { nodeName, plural, size } from '../core/format.js';
import { live, servingNode } from '../core/live.js';
import { fetchCurrentSchema } from '../core/schema.js';
import { hasNamedDatabases } from '../frame/databases.js';
import { downloadBackup } from './download.js';
import { examine } from './given.js';

/** @param {File} file @returns {Promise<boolean>} Whether the data was replaced. */
export async function restore(file) {
  const [given, schema, vitals] = await Promise.all([
    examine(file, file.name),
    fetchCurrentSchema().catch(() => null),
    namedDatabase ? get('/status', { query: { key: 'vitals' } }).catch(() => null) : null,
  ]);
  if (given.kind === 'refused') {
    await ask({
      title: `${file.name} can't be restored`,
      body: () => [notice('error', h('p', { role: 'alert' }, given.why), given.command && command(given.command))],
      action: 'Choose another file',
      isTold: true,
    });
    return false;
  }

  const isDatabase = given.kind === 'database';
  const isEmpty = schema?.tables.length === 0;
  const free = live.metric?.disk_free ?? Infinity;
  const name = nodeName(servingNode());
  /** @type {{ step: string, part: number | null } | null} */
  let progress = null;
  /** @type {() => void} */
  let update = () => {};

  /** @param {string} step @param {number | null} part */
  const show = (step, part) => {
    progress = { step, part };
    update();
  };

  let warning = '';
  const isRestored = await ask({
    title: isEmpty ? `Restore ${file.name}?` : isDatabase ? `Replace all data with ${file.name}?` : `Run ${file.name}?`,
    body: redraw => {
      update = redraw;
      return [
        isEmpty
          ? h('p', 'The database has no tables, so no data will be lost.')
          : isDatabase
            ? loss(schema, (namedDatabase ? vitals : live.metric)?.database_size)
            : notice('warning', h('p', 'This file is not an SQLite database. It will be run atomically as SQL.')),
        given.note && notice('info', given.note),
        2 * given.body.size > free &&
          notice(
            'warning',
            `${name} has only ${size(free)} of free disk space. ` +
              'The restore needs twice the file size there until the file is replicated to all nodes.',
          ),
        h(
          'dl.facts',
          h('dt', 'File'),
          h('dd', `${file.name}, ${size(file.size)}`),
          namedDatabase && [h('dt', 'Database'), h('dd', namedDatabase)],
          h('dt', 'Target nodes'),
          h('dd', (live.cluster?.nodes ?? []).map(nodeName).join(', ')),
        ),
        !isEmpty &&
          h(
            'p',
            h(
              'button.small',
              { type: 'button', onclick: () => downloadBackup('db', { partial: true }) },
              'Download a backup',
            ),
            ' of the current data first, so that you can roll back.',
          ),
        progress &&
          h(
            'div.joining',
            { role: 'status' },
            h('p', progress.step),
            h(
              'progress',
              progress.part === null
                ? { 'aria-label': progress.step }
                : { max: 1, value: progress.part, 'aria-label': progress.step },
            ),
          ),
      ];
    },
    action: isEmpty ? 'Restore' : isDatabase ? 'Replace all data' : 'Run SQL',
    isDangerous: isDatabase && !isEmpty,
    typed: isEmpty ? undefined : hasNamedDatabases() ? (namedDatabase ?? 'default') : name,
    act: async signal => {
      const timer = setInterval(async () => {
        const load = await get('/api/v1/load').catch(() => null);
        if (load?.under_way && load.size > 0) {
          const part = load.replicated / load.size;
          show(
            part < 1
              ? `Replicating: ${size(load.replicated)} of ${size(load.size)}`
              : 'Verifying and installing on all nodes…',
            part < 1 ? part : null,
          );
        }
      }, 500);
      try {
        warning = await upload(given.body, signal, part =>
          show(
            part < 1 ? `Uploading to ${name}: ${Math.floor(part * 100)}%` : `Verifying on ${name}…`,
            part < 1 ? part : null,
          ),
        );
      } catch (error) {
        throw new Error(explain(sentence(error), file.name));
      } finally {
        clearInterval(timer);
        progress = null;
      }
    },
  });
  if (warning) {
    await ask({
      title: `${file.name} was restored with warnings`,
      body: () => warning.split('\n').map(line => notice('warning', line)),
      action: 'Close',
      isTold: true,
    });
  }

  return isRestored;
}

/**
 * @param {{ tables: { type: string }[] } | null} schema The current schema; null if unavailable.
 * @param {number | undefined} bytes
 */
function loss(schema, bytes) {
  const tables = schema?.tables.filter(table => table.type === 'table').length ?? 0;
  return notice(
    'error',
    h(
      'p',
      h('strong', 'All current data will be lost'),
      tables > 0 && `: ${plural(tables, 'table')}, ${size(bytes)}`,
      '.',
    ),
    h('p', 'Writes made before the restore completes will also be lost. Stop your applications first.'),
  );
}

/**
 * Uploads a file with XMLHttpRequest, because fetch can't report upload progress.
 * @param {Blob} file @param {AbortSignal} signal @param {(part: number) => void} onProgress
 * @returns {Promise<string>} The node's warnings, one per line.
 */
function upload(file, signal, onProgress) {
  return new Promise((done, fail) => {
    const request = new XMLHttpRequest();
    request.open('POST', address('/db/load', { timeout: '10m' }));
    request.setRequestHeader('X-Graft', 'console');
    request.setRequestHeader('Content-Type', 'application/octet-stream');
    request.upload.onprogress = event => onProgress(event.loaded / event.total);
    request.onload = () => {
      const error = failureOf(request.responseText);
      request.status === 200 && !error
        ? done(JSON.parse(request.responseText).warning ?? '')
        : fail(
            new Error(
              request.status === 413
                ? "This file exceeds the node's size limit for a restore (LoadBytesMax, 1 TiB by default)."
                : error || request.responseText || `The node responded with HTTP status ${request.status}.`,
            ),
          );
    };
    request.onerror = () =>
      fail(new Error('The connection was lost, so the outcome is unknown. Check the data before you retry.'));
    signal.addEventListener('abort', () => request.abort());
    request.send(file);
  });
}

/**
 * @param {string} failure
 * @param {string} name The file name, for advice that replaces SQLite's list of corrupt pages.
 */
export function explain(failure, name) {
  // Clusters with SQL rules 1 to 3 say "damaged".
  return /^the database is (corrupt|damaged)/.test(failure)
    ? `${name} is corrupt. Nothing was changed. To recover the readable data, run this command and restore ` +
        `rescued.sql instead: sqlite3 ${name} .recover > rescued.sql`
    : failure;
}

/** @param {string} text A response body from which to extract the error; the result is empty if there is none. */
export function failureOf(text) {
  try {
    const answer = JSON.parse(text);
    return answer.error ?? answer.results?.find((/** @type {any} */ each) => each.error)?.error ?? '';
  } catch {
    return '';
  }
}
