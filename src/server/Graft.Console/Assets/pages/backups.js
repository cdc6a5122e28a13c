// @ts-check
// The backups page: downloads and restores full copies of the database.

import { databaseFlag, get, namedDatabase } from '../core/api.js';
import { command, heading, notice, panel, when } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { nodeName, size } from '../core/format.js';
import { has, live, mayChange, servingNode } from '../core/live.js';
import { to } from '../core/router.js';
import { archivePanel, watchArchive } from '../parts/archive.js';
import { downloadBackup } from '../parts/download.js';
import { verdict } from '../parts/health.js';
import { restore } from '../parts/restore.js';
import { undoPanel } from '../parts/undo.js';

/** @type {import('../core/page.js').Create} */
export default function backups(page) {
  const all = page.load(signal => get('/api/v1/cluster', { signal, query: { scope: 'all' } }));
  const archive = watchArchive(page);
  const choice = { form: 'db', isSmall: false, restored: '' };
  page.poll(15000, all);

  // The cluster's reports describe only the default database.
  const own = namedDatabase ? page.load(signal => get('/status', { query: { key: 'vitals' }, signal })) : null;
  own && page.poll(15000, own);
  const source = own ?? all;

  const undo = undoPanel(page);
  const isArchived = () => (all.data?.nodes ?? []).some((/** @type {any} */ node) => node.own?.vitals?.archive);

  /** Returns the time of the latest backup that any node reports. */
  const last = () =>
    (own ? [own.data] : (all.data?.nodes ?? []).map((/** @type {any} */ node) => node.own?.vitals))
      .map((/** @type {any} */ vitals) => vitals?.last_backup)
      .filter(Boolean)
      .sort()
      .at(-1) ?? null;

  /** Warns about unreachable nodes, because they may have the only record of a backup. */
  const notHeard = () => {
    const silent = (live.cluster?.nodes ?? []).filter(node => !node.reachable).map(nodeName);
    return (
      all.data !== null &&
      silent.length > 0 &&
      h('span.quiet', `. ${silent.join(' and ')} (unreachable) may have recorded ${last() ? 'a later one' : 'one'}`)
    );
  };

  /** @param {Partial<typeof choice>} changes */
  const set = changes => {
    Object.assign(choice, changes);
    page.update();
  };

  /** @param {string} value @param {string} name @param {string} hint */
  const form = (value, name, hint) =>
    h(
      'label.check',
      { key: value },
      h('input', {
        type: 'radio',
        name: 'form',
        checked: choice.form === value,
        onchange: () => set({ form: value }),
      }),
      h('span', name, h('br'), h('span.quiet', hint)),
    );

  /** @param {any} event */
  const choose = event => {
    const file = event.target.files?.[0] ?? event.dataTransfer?.files?.[0];
    if (file) {
      restore(file).then(isDone => isDone && set({ restored: file.name }));
      event.target.value = '';
    }
  };

  return {
    isLive: true,
    render() {
      const cluster = live.cluster;
      const isAlone = cluster !== null && ['No quorum', 'No leader'].includes(verdict(cluster).word);
      const isApplication = live.login?.application === true;
      const bytes = (own ? own.data : live.metric)?.database_size;
      const download = () =>
        downloadBackup(choice.form === 'gz' ? 'db.gz' : choice.form, {
          compress: choice.form === 'gz',
          fmt: choice.form === 'sql' && 'sql',
          vacuum: choice.isSmall && choice.form !== 'sql',
          noleader: isAlone,
        });
      return [
        heading('Backups'),
        choice.restored &&
          notice(
            'ok',
            h('p', { role: 'status' }, `Restored ${choice.restored} on all nodes.`),
            h('a', { href: to('schema') }, 'View tables'),
          ),
        !isApplication &&
          !mayChange('write') &&
          notice('info', 'You can download backups. Restoring a backup requires write access.'),
        archivePanel(archive.data, Boolean(archive.error)),
        h(
          'div.columns',
          panel(
            'Download a backup',
            h('p', 'A consistent, unencrypted copy of this database in one file. Writes continue meanwhile.'),
            h(
              'dl.facts',
              !isApplication && [h('dt', 'Estimated size'), h('dd', size(bytes))],
              h('dt', 'Last backup'),
              h(
                'dd',
                last() ? when(last()) : source.data ? 'none recorded' : source.error ? 'unknown' : '…',
                notHeard(),
              ),
            ),
            h(
              'fieldset.choice',
              h('legend.unseen', 'Format'),
              form('db', 'SQLite file', 'Opens in any SQLite tool.'),
              form('gz', 'SQLite file, compressed', 'Compressed with gzip.'),
              form('sql', 'SQL dump', 'SQL statements that recreate the schema and data.'),
            ),
            !isApplication &&
              choice.form !== 'sql' &&
              h(
                'label.check',
                h('input', {
                  type: 'checkbox',
                  checked: choice.isSmall,
                  onchange: (/** @type {any} */ event) => set({ isSmall: event.target.checked }),
                }),
                h('span', 'Compact with VACUUM', h('span.quiet', ' Produces a smaller file, but takes longer.')),
              ),
            isAlone &&
              notice(
                'warning',
                `The cluster has no leader, so the backup uses the local data of ${nodeName(servingNode())}. ` +
                  'Recent writes may be missing.',
              ),
            h('div.actions', h('button.primary', { type: 'button', onclick: download }, 'Download')),
            h(
              'details',
              h('summary', 'Schedule nightly backups'),
              h('p', "Nodes don't store these backups. Download one with this command, and keep it off the cluster:"),
              command(`graft backup graft-$(date +%F) ${target()}`),
              h('p', 'On Linux, add this line with ', h('code', 'crontab -e'), ' to run it every night at 03:17:'),
              command(`17 3 * * * graft backup $HOME/graft-$(date +\\%F) ${target()}`),
            ),
          ),
          isApplication && applicationPanel(servingNode()?.address ?? location.host),
          !isApplication &&
            mayChange('write') &&
            panel(
              'Restore',
              h('p', 'Restoring a database replaces all data on every node. Users, tokens and membership are kept.'),
              h(
                'label.drop',
                {
                  ondragover: (/** @type {Event} */ event) => event.preventDefault(),
                  ondrop: (/** @type {any} */ event) => {
                    event.preventDefault();
                    choose(event);
                  },
                },
                h('input', { type: 'file', disabled: isAlone, onchange: choose, 'aria-label': 'File to restore' }),
                h(
                  'span.quiet',
                  isAlone
                    ? 'Restoring requires a quorum and a leader.'
                    : 'Choose or drop an SQLite database or SQL dump, optionally gzipped. ' +
                      'Nothing changes until you confirm.',
                ),
              ),
            ),
        ),
        !isApplication && has('admin') && isArchived() && undo(),
      ];
    },
  };
}

/** @param {string} node The address for the commands. */
function applicationPanel(node) {
  return panel(
    'Databases and files',
    h(
      'p',
      'A download contains one database and no files. If there are several databases, choose one on the ',
      h('a', { href: to('application') }, 'Application'),
      ' page. To back up all databases and replicated files, run:',
    ),
    command(`graft backup --all site-$(date +%F) -c ${node}`),
    h('p', 'A restore stops the application, replaces its data, and starts it again:'),
    command(`graft restore BACKUP -c ${node}`),
  );
}

/** Returns the options that make a command act on the selected database, or else on the whole cluster. */
function target() {
  return `-c ${servingNode()?.address ?? location.host}${databaseFlag || ' --all'}`;
}
