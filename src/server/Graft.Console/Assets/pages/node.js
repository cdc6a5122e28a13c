// @ts-check
// The node page: a node's own status, and its state as reported by the leader or the serving node.

import { get, post } from '../core/api.js';
import { heading, notice, panel, pending, when } from '../core/blocks.js';
import { tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { count, figure, latency, nodeName, plural, size } from '../core/format.js';
import { onKey } from '../core/keys.js';
import { live, mayChange, member, servingNode, withNames } from '../core/live.js';
import { go, to } from '../core/router.js';
import { placeAt } from '../frame/handover.js';
import { heardOf, roleOf, stateOf } from '../parts/health.js';
import { lagOf, roleSign } from '../parts/members.js';
import { changeMember, transferLeadership } from '../parts/plan.js';

/** @typedef {import('../core/dom.js').Child} Child */

/** @type {import('../core/page.js').Create} */
export default function node(page) {
  const id = () => page.place.path[1] ?? servingNode()?.id;
  const isServing = () => id() === live.cluster?.observed_by;
  const all = page.load(signal => get('/api/v1/cluster', { signal, query: { scope: 'all' } }));

  // The page shows the default database, whichever one is selected.
  const query = { database: null };
  const status = page.load(signal => get('/status', { signal, query }));
  const snapshot = page.load(signal => get('/api/v1/snapshots', { signal, query }));
  page.poll(5000, all);

  /** @param {number} step */
  const other = step => {
    const nodes = live.cluster?.nodes ?? [];
    const i = nodes.findIndex(each => each.id === id());
    go(to('nodes', nodes[(i + step + nodes.length) % nodes.length]?.id ?? ''));
  };
  page.onLeave(onKey('[', 'Previous node', () => other(-1)));
  page.onLeave(onKey(']', 'Next node', () => other(1)));

  const takeSnapshot = async () => {
    const { index } = await post('/api/v1/snapshots', undefined, { signal: page.signal, query, timeout: 120000 });
    tell(`Snapshot taken at index ${count(index)}`);
    await snapshot.reload();
  };

  return {
    isLive: true,
    render() {
      const seen = member(id());
      if (!seen) {
        return [
          heading('Node'),
          live.cluster
            ? notice(
                'info',
                h('p', 'Node not found. It may have been removed from the cluster.'),
                h('a', { href: to('members') }, 'All members'),
              )
            : h('p.quiet', { 'aria-busy': 'true' }, 'Loading members…'),
        ];
      }

      const answer = all.data?.nodes.find((/** @type {any} */ each) => each.id === seen.id);
      const own = answer?.own;
      const canChange = mayChange('admin');
      const lag = lagOf(seen, /** @type {any} */ (live.cluster));
      return [
        h(
          'header.page-head',
          roleSign(seen.reachable ? roleOf(seen) : 'down'),
          h('h1', nodeName(seen)),
          h('span.tag', roleOf(seen)),
          !seen.reachable && h('span.tag.error-text', 'down'),
          h(
            'div.page-actions',
            !isServing() && seen.address && h('a.button', { href: placeAt(seen.address) }, "Open this node's console"),
            canChange &&
              seen.role === 'voter' &&
              !seen.leads &&
              seen.reachable &&
              h('button', { type: 'button', onclick: () => transferLeadership(seen) }, 'Make leader'),
            canChange &&
              seen.role === 'learner' &&
              h('button', { type: 'button', onclick: () => changeMember('promote', seen) }, 'Promote'),
            canChange &&
              h('button.danger-text', { type: 'button', onclick: () => changeMember('remove', seen) }, 'Remove'),
          ),
        ),
        own?.trouble && notice('error', withNames(own.trouble)),
        h(
          'div.columns',
          panel(
            `Membership (reported by ${seen.source === 'leader' ? 'the leader' : nodeName(servingNode())})`,
            facts([
              ['State', stateOf(seen)],
              ['Address', h('span.mono', seen.address ?? 'unknown')],
              ['Lag', seen.leads ? 'none (leader)' : lag === undefined ? 'unknown' : plural(lag, 'entry', 'entries')],
              ['Last contact', heardOf(seen)],
              ['ID', h('span.mono', seen.id)],
            ]),
          ),
          panel(
            'Raft state',
            answer?.error || (answer && !own)
              ? notice('warning', withNames(answer.error ?? 'The node did not respond within 500 ms.'))
              : (pending(all) ??
                  facts([
                    ['Leader', own.leader ? nodeName(member(own.leader)) : 'unknown'],
                    ['Term', count(own.term)],
                    ['Applied index', count(own.applied)],
                    ['Leader priority', String(own.leader_priority ?? 'unknown')],
                    ['Version', own.version],
                    ['Updated', when(all.at)],
                  ])),
          ),
          own?.vitals &&
            panel(
              'Storage',
              disk(own.vitals),
              facts([
                ...sizes(own.vitals),
                ['Log size', size(own.vitals.log_size)],
                ...(seen.leads ? commits(own.vitals) : []),
                ['Last backup', own.vitals.last_backup ? when(own.vitals.last_backup) : 'none recorded'],
              ]),
            ),
          isServing() &&
            status.data &&
            panel(
              'Process',
              facts([
                ['Started', when(status.data.node.start_time)],
                ['Host', `${status.data.os.hostname}, PID ${status.data.os.pid}`],
                ['Data directory', h('span.mono', status.data.store.dir)],
                [
                  'SQLite',
                  status.data.store.sqlite3
                    ? `${status.data.store.sqlite3.version}, time zone ${status.data.store.sqlite3.time_zone}`
                    : '–',
                ],
                ['Replication', status.data.store.sqlite3?.replication ?? '–'],
                ...(status.data.store.sqlite3?.drop_table_cascade
                  ? [/** @type {[string, string]} */ (['DROP TABLE', 'cascades (drop-table-cascade=on)'])]
                  : []),
                ['.NET', status.data.runtime.version],
                [
                  'Snapshot',
                  snapshot.data?.bytes > 0
                    ? `${size(snapshot.data.bytes)}, plus ${size(snapshot.data.bytes_behind)} of newer log entries`
                    : snapshot.data
                      ? 'none yet'
                      : 'unknown',
                ],
              ]),
              canChange &&
                h(
                  'div.actions',
                  h(
                    'button.small',
                    { type: 'button', disabled: snapshot.data?.under_way, onclick: takeSnapshot },
                    'Take a snapshot now',
                  ),
                ),
            ),
        ),
      ];
    },
  };
}

/** @param {[string, Child][]} rows */
function facts(rows) {
  return h(
    'dl.facts',
    rows.map(([name, value]) => [h('dt', { key: name }, name), h('dd', { key: name }, value)]),
  );
}

/**
 * @param {{ database_size: number | null, total_database_size?: number | null }} vitals
 * @returns {[string, string][]}
 */
function sizes({ database_size: own, total_database_size: total }) {
  return total
    ? [
        ['Size of all databases', size(total)],
        ['Size of default', size(own)],
      ]
    : [['Database size', size(own)]];
}

/**
 * Returns the write rate and commit latency, which only the leader measures.
 * @param {{ commits_per_second: number, commit_median_seconds: number | null }} vitals
 * @returns {[string, string][]}
 */
function commits({ commits_per_second: writes, commit_median_seconds: median }) {
  return [
    ['Write rate', `${figure(writes)}/s`],
    ['Commit latency', median === null ? 'no recent writes' : `${latency(median)} (median)`],
  ];
}

/** @param {{ disk_free: number | null, disk_size: number | null }} vitals */
function disk({ disk_free: free, disk_size: all }) {
  return (
    free !== null &&
    all &&
    h(
      'div.disk',
      h('progress', { max: 1, value: 1 - free / all, 'aria-label': 'Disk usage' }),
      h('p.quiet.small-text', `${size(free)} free of ${size(all)}`),
    )
  );
}
