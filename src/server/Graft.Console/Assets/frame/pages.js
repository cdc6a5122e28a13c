// @ts-check
// The page registry. Each page is a lazily loaded module whose default export creates the page.

/**
 * @typedef {object} PageEntry
 * @property {string} path The first segment of the route: `sql` for `#/sql?id=3`.
 * @property {string} title
 * @property {string} [keys] The global shortcut that opens the page.
 * @property {string} [needs] The permission required to view the page.
 * @property {boolean} [needsApplication] Whether the page exists only under graft run.
 * @property {boolean} [needsDatabases] Whether the page exists only on a server that can host named databases.
 * @property {boolean} [isOfCluster] Whether the page covers the cluster rather than the selected database.
 * @property {boolean} [showsLeader] Whether such a page shows the Raft state of the default database.
 * @property {string} [group] The navigation group. Pages without one are reached only from other pages.
 * @property {string} [icon]
 * @property {() => Promise<{ default: import('../core/page.js').Create }>} load
 */

/** @type {PageEntry[]} */
export const pages = [
  {
    path: '',
    title: 'Overview',
    keys: 'g o',
    isOfCluster: true,
    showsLeader: true,
    group: 'Cluster',
    icon: 'overview',
    load: () => import('../pages/overview.js'),
  },
  {
    path: 'application',
    title: 'Application',
    needsApplication: true,
    group: 'Cluster',
    icon: 'play',
    load: () => import('../pages/application.js'),
  },
  {
    path: 'members',
    title: 'Members',
    keys: 'g b',
    isOfCluster: true,
    showsLeader: true,
    group: 'Cluster',
    icon: 'members',
    load: () => import('../pages/members.js'),
  },
  {
    path: 'databases',
    title: 'Databases',
    keys: 'g d',
    needs: 'admin',
    needsDatabases: true,
    isOfCluster: true,
    group: 'Cluster',
    icon: 'databases',
    load: () => import('../pages/databases.js'),
  },
  {
    path: 'timeline',
    title: 'Timeline',
    keys: 'g t',
    isOfCluster: true,
    showsLeader: true,
    group: 'Cluster',
    icon: 'timeline',
    load: () => import('../pages/timeline.js'),
  },
  {
    path: 'log',
    title: 'Raft log',
    keys: 'g l',
    needs: 'admin',
    group: 'Cluster',
    icon: 'log',
    load: () => import('../pages/log.js'),
  },
  {
    path: 'metrics',
    title: 'Metrics',
    keys: 'g m',
    isOfCluster: true,
    group: 'Cluster',
    icon: 'metrics',
    load: () => import('../pages/metrics.js'),
  },
  {
    path: 'nodes',
    title: 'Node',
    keys: 'g n',
    isOfCluster: true,
    showsLeader: true,
    load: () => import('../pages/node.js'),
  },
  {
    path: 'sql',
    title: 'SQL',
    keys: 'g s',
    needs: 'read',
    group: 'Data',
    icon: 'sql',
    load: () => import('../pages/sql.js'),
  },
  {
    path: 'schema',
    title: 'Tables',
    keys: 'g a',
    needs: 'read',
    group: 'Data',
    icon: 'schema',
    load: () => import('../pages/schema.js'),
  },
  {
    path: 'changes',
    title: 'Row changes',
    keys: 'g c',
    needs: 'read',
    group: 'Data',
    icon: 'changes',
    load: () => import('../pages/changes.js'),
  },
  {
    path: 'activity',
    title: 'Activity',
    keys: 'g v',
    group: 'Data',
    icon: 'activity',
    load: () => import('../pages/activity.js'),
  },
  {
    path: 'statements',
    title: 'Slow statements',
    keys: 'g w',
    needs: 'read',
    group: 'Data',
    icon: 'statements',
    load: () => import('../pages/statements.js'),
  },
  {
    path: 'backups',
    title: 'Backups',
    keys: 'g k',
    needs: 'read',
    group: 'Data',
    icon: 'backups',
    load: () => import('../pages/backups.js'),
  },
  {
    path: 'users',
    title: 'Users',
    keys: 'g u',
    needs: 'admin',
    group: 'Administration',
    icon: 'users',
    load: () => import('../pages/users.js'),
  },
  {
    path: 'settings',
    title: 'Settings',
    keys: 'g ,',
    group: 'Administration',
    icon: 'settings',
    load: () => import('../pages/settings.js'),
  },
];

/** @param {import('../core/router.js').Place} place */
export function pageOf(place) {
  return pages.find(page => page.path === (place.path[0] ?? ''));
}

/**
 * Preloads all pages while the browser is idle, so that they open instantly. The browser caches the files indefinitely,
 * so one tab does this for all tabs, once per version.
 */
export function loadAhead() {
  const name = 'graft loaded';
  const left = [...pages];
  const wait = window.requestIdleCallback ?? setTimeout;
  const next = () => {
    const page = left.shift();
    page
      ? page.load().then(
          () => wait(next),
          () => {},
        )
      : localStorage.setItem(name, import.meta.url);
  };
  try {
    localStorage.getItem(name) === import.meta.url || wait(next);
  } catch {
    // Storage may be blocked.
  }
}
