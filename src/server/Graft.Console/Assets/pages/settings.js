// @ts-check
import { databaseFlag, get, namedDatabase } from '../core/api.js';
import { command, heading, panel, pending, when } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { limit, moment, span } from '../core/format.js';
import { live, servingNode } from '../core/live.js';
import { change, settings } from '../core/settings.js';
import { logOut } from '../frame/login.js';

/** @type {import('../core/page.js').Create} */
export default function settingsPage(page) {
  const status = page.load(signal => get('/status', { signal }));
  page.poll(10_000, status);

  /** @param {Partial<typeof settings>} changes */
  const set = changes => {
    change(changes);
    dispatchEvent(new Event('graft-frame'));
    page.update();
  };

  /** @param {'keys' | 'isReadOnly' | 'utc'} name @param {string} title @param {string} hint */
  const check = (name, title, hint) =>
    h(
      'label.check',
      h('input', {
        type: 'checkbox',
        checked: settings[name],
        onchange: (/** @type {any} */ event) => set({ [name]: event.target.checked }),
      }),
      h('span', title, h('br'), h('span.quiet', hint)),
    );

  return {
    isLive: true,
    render: () => [
      heading('Settings'),
      h(
        'div.columns',
        panel(
          'Browser preferences',
          h(
            'fieldset.choice',
            h('legend', 'Theme'),
            [
              ['system', 'System default'],
              ['light', 'Light'],
              ['dark', 'Dark'],
            ].map(([value, name]) =>
              h(
                'label.check',
                { key: value },
                h('input', {
                  type: 'radio',
                  name: 'theme',
                  checked: settings.theme === value,
                  onchange: () => set({ theme: /** @type {any} */ (value) }),
                }),
                name,
              ),
            ),
          ),
          check('utc', 'Show times in UTC', `Current time: ${moment(Date.now())}`),
          check('keys', 'Single-key shortcuts', 'For example, g then o opens Overview. Press ? to list all shortcuts.'),
          check(
            'isReadOnly',
            'Read-only mode',
            'Hides all actions that modify data or the cluster. Applies to this browser only.',
          ),
        ),
        h(
          'div.stack',
          pending(status),
          // This panel arrives late. Without a key, it would take over the next one's elements, including "Log out".
          status.data?.store.sqlite3 &&
            !live.login?.application &&
            h('div', { key: 'cluster' }, clusterPanel(status.data.store.sqlite3)),
          panel(
            'Authentication',
            live.login?.required
              ? [
                  h(
                    'p',
                    'Logged in as ',
                    h('strong', live.login.name ?? 'an authenticated user'),
                    '. Permissions: ',
                    live.login.permissions.join(', ') || 'none',
                    '.',
                  ),
                  live.login.expires && h('p.quiet', 'Your session expires ', when(live.login.expires), '.'),
                  h('div.actions', h('button', { type: 'button', onclick: logOut }, 'Log out')),
                ]
              : [
                  h('p', 'Authentication is off. Anyone who can reach this cluster has full access.'),
                  h('p.quiet', 'To enable authentication, see ', h('code', 'graft help security'), '.'),
                ],
          ),
          panel(
            'About',
            h(
              'dl.facts',
              h('dt', 'Version'),
              h('dd', live.login?.version ?? '–'),
              h('dt', 'Cluster ID'),
              h('dd.mono', live.cluster?.cluster ?? live.login?.cluster ?? '–'),
              h('dt', 'Served by'),
              h('dd', servingNode()?.name ?? location.host, ' ', h('span.mono.quiet', servingNode()?.address)),
            ),
          ),
        ),
      ),
    ],
  };
}

/** @param {any} database The SQLite section of `/status`. Settings appear under the names that the CLI uses. */
function clusterPanel(database) {
  const { replication, time_zone, drop_table_cascade, changes, settings: others, fk_constraints } = database;
  const all = {
    replication,
    time_zone,
    drop_table_cascade: drop_table_cascade ? 'on' : 'off',
    changes: changes ? `on, kept for ${span(changes.max_age_seconds)} or up to ${limit(changes.max_bytes)}` : 'off',
    extensions: database.extensions,
    ...others,
    ...(namedDatabase ? { max_size: database.max_size ? limit(database.max_size) : 'off' } : {}),
  };
  return panel(
    namedDatabase ? `Settings of ${namedDatabase}` : 'Cluster settings',
    h(
      'dl.facts',
      Object.entries(all).map(([name, value]) => [
        h('dt.mono', name.replaceAll('_', '-')),
        h('dd', String(value ?? '') || '–'),
      ]),
    ),
    h('p.quiet', `Foreign keys are ${fk_constraints}. To change a setting, run:`),
    command(`graft configuration set NAME=VALUE${databaseFlag} -c ${servingNode()?.address ?? location.host}`),
  );
}
