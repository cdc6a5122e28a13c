// @ts-check
// The overview page: health, leader and fault tolerance. Without a quorum, the page shows this node's local view.

import { get, namedDatabase } from '../core/api.js';
import { command, notice, panel } from '../core/blocks.js';
import { h, memo } from '../core/dom.js';
import { count, nodeName, plural, span } from '../core/format.js';
import { age, live, mayChange, member, onResync, servingNode, silence } from '../core/live.js';
import { to } from '../core/router.js';
import { hasNamedDatabases } from '../frame/databases.js';
import { trust } from '../frame/stamp.js';
import { alarmList, furtherAlarms } from '../parts/alarms.js';
import { archiveFacts, isArchiving, watchArchive } from '../parts/archive.js';
import { spark, withUnit } from '../parts/chart.js';
import { connectPanel } from '../parts/connect.js';
import { roleOf, stateOf, verdict } from '../parts/health.js';
import { lanes, reigns } from '../parts/lanes.js';
import { membersTable } from '../parts/members.js';
import { topology } from '../parts/topology.js';

const day = 86400000;
const signs = { ok: '✓', warning: '!', error: '✕' };

/** The displayed metrics, most important first. @type {[string, string, string][]} */
const figures = [
  ['writes', 'Writes', '1/s'],
  ['commit_median', 'Commit latency (p50)', 's'],
  ['commit_p99', 'Commit latency (p99)', 's'],
  ['database', 'Database size', 'bytes'],
  ['log', 'Log size', 'bytes'],
  ['disk_free', 'Free disk space', 'bytes'],
];

/** @type {import('../core/page.js').Create} */
export default function overview(page) {
  const timeline = page.load(signal => get('/api/v1/timeline', { signal, query: { count: 500 } }));
  const history = page.load(signal => get('/api/v1/metrics/history', { signal }));
  page.onLeave(onResync(timeline.reload));
  // The schema only decides whether to show the first steps, and not every user or node can read it.
  // A stale read, because this page must work without a quorum.
  const schema = page.load(signal => get('/api/v1/schema', { signal, query: { level: 'none' } }).catch(() => null));
  const status = page.load(signal => get('/status', { signal }));
  const archive = watchArchive(page);
  let reign = '';

  // Memoize the parts that change less often than the rest.
  const ring = memo((/** @type {string} */ _looks) => topology(/** @type {any} */ (live.cluster)));
  const now = memo((/** @type {any} */ _metric, /** @type {any} */ data, /** @type {string} */ name) =>
    panel(
      `Metrics for ${name}`,
      h(
        'div.figures',
        figures.map(each => measured(each, data)),
      ),
    ),
  );
  const led = memo((/** @type {any} */ data, /** @type {string} */ _looks, /** @type {number} */ _minute) =>
    data ? leadership(/** @type {any} */ (live.cluster), data) : h('div'),
  );

  return {
    isLive: true,
    render() {
      const cluster = live.cluster;
      if (!cluster) {
        return [h('h1', 'Overview'), h('p.quiet', { 'aria-busy': 'true' }, 'Loading cluster status…')];
      }

      if (reign !== `${cluster.term} ${cluster.leader}`) {
        if (reign) {
          setTimeout(timeline.reload, 300); // The node records the event shortly afterwards.
        }

        reign = `${cluster.term} ${cluster.leader}`;
      }

      const looks = JSON.stringify(cluster.nodes.map(node => [node.id, node.name, roleOf(node), stateOf(node)]));
      return [
        hero(cluster),
        alarmList(furtherAlarms(cluster.alarms ?? [])),
        schema.data?.tables.length === 0 && mayChange('write') && firstSteps(),
        panel('Members', h('div.members-room', ring(looks), membersTable(cluster))),
        // Only a SQLite server has clients of its own.
        status.data?.store.sqlite3 &&
          !live.login?.application &&
          connectPanel(cluster.nodes, {
            page: location.href,
            usesTls: status.data.http.tls.enabled === 'true',
            privateCa: status.data.http.tls.private_ca,
            needsLogin: Boolean(live.login?.required),
          }),
        isArchiving(archive.data) &&
          panel('Continuous backup', archiveFacts(archive.data, Boolean(archive.error), true)),
        now(live.metric, history.data, nodeName(servingNode())),
        led(timeline.data, looks, Math.floor(Date.now() / 10000)),
      ];
    },
  };
}

/** Renders the getting-started notice for a database without tables. */
function firstSteps() {
  const subject = hasNamedDatabases() ? `The database ${namedDatabase ?? 'default'}` : 'This database';
  return notice(
    'info',
    h('p', h('strong', `${subject} is empty.`), ' Restore an existing database, or create a table.'),
    h(
      'div.actions',
      h('a.button', { href: to('backups') }, 'Restore an SQLite file'),
      h('a.button', { href: to('sql') }, 'Open SQL editor'),
    ),
  );
}

/** @param {import('../core/live.js').Cluster} cluster */
function hero(cluster) {
  const { level, word, sentence, canLose } = verdict(cluster);
  const isOld = trust() !== 'fresh';
  const leader = member(cluster.leader);
  return h(
    `section.hero.${level}`,
    { 'aria-label': 'Health', class: isOld && 'old' },
    h('span.hero-sign', { 'aria-hidden': 'true' }, signs[level]),
    h(
      'div.hero-text',
      h('h1', isOld ? `${word}, ${span(Math.floor(age()))} ago` : word),
      h('p', sentence),
      word === 'No quorum' && noQuorum(cluster),
    ),
    h(
      'dl.hero-facts',
      fact('Fault tolerance', count(canLose), canLose === 1 ? 'voter' : 'voters', canLose === 0 && 'warning-text'),
      fact('Voters up', `${cluster.quorum.reachable}`, `of ${cluster.quorum.voters}`),
      fact('Leader', leader ? h('a', { href: to('nodes', leader.id) }, nodeName(leader)) : 'none', ''),
      fact('Term', count(cluster.term), ''),
    ),
  );
}

/**
 * @param {string} name @param {import('../core/dom.js').Child} value @param {string} more
 * @param {string | false} [style]
 */
function fact(name, value, more, style) {
  return h('div', h('dt', name), h('dd', h('strong', { class: style || undefined }, value), more && ` ${more}`));
}

/** @param {string} self @param {import('../core/live.js').Member} node */
function silent(self, node) {
  const seconds = silence(node);
  return seconds === null
    ? `${self} has no connection to ${nodeName(node)}.`
    : `${self} last heard from ${nodeName(node)} ${span(seconds)} ago.`;
}

/** @param {import('../core/live.js').Cluster} cluster This node's view, shown with recovery advice. */
function noQuorum(cluster) {
  const self = nodeName(servingNode());
  return [
    h(
      'ul.silences',
      cluster.nodes.filter(node => !node.reachable).map(node => h('li', { key: node.id }, silent(self, node))),
    ),
    h(
      'p',
      'Restart the unreachable nodes, and the cluster recovers automatically. If their data is lost, see this guide:',
    ),
    command('graft help no-quorum'),
    h('p', h('a', { href: to('sql', { level: 'local' }) }, `Query the local data of ${self}`), ', which may be stale.'),
  ];
}

/** @param {[string, string, string]} figure @param {any} history */
function measured([own, label, unit], history) {
  // With named databases, the node also reports totals for the figures that describe the default database.
  const hasTotal = live.metric?.now?.[`total_${own}`] !== undefined;
  const [name, title] = hasTotal ? [`total_${own}`, `${label} (all databases)`] : [own, label];
  const since = live.measurements.map(each => each.now[name] ?? null);
  const before = history?.series?.[name]?.values ?? [];
  const value = live.metric?.now?.[name];
  const values = [...before, ...since].slice(-120);
  return h(
    'a.figure',
    { key: name, href: to('metrics') },
    h('span.quiet', title),
    h('strong', withUnit(value, unit)),
    values.some(each => each !== null) ? spark(values) : h('span.spark'),
  );
}

/** @param {import('../core/live.js').Cluster} cluster @param {any} data The timeline. */
function leadership(cluster, data) {
  const now = Date.now();
  const all = reigns(data.events, now).filter(reign => reign.to > now - day);
  const changes = all.filter(reign => reign.leader !== null).length - 1;
  return h(
    'section.panel',
    { 'aria-label': 'Leadership' },
    h(
      'div.panel-head',
      h('h2', 'Leadership, last 24 hours'),
      h(
        'span.quiet',
        cluster.leader === null ? 'no current leader' : changes > 0 ? plural(changes, 'change') : 'no changes',
      ),
      h('a', { href: to('timeline') }, 'Timeline'),
    ),
    lanes(
      all,
      cluster.nodes.filter(node => node.role === 'voter').map(node => node.id),
    ),
  );
}
