// @ts-check
// The application shell around every page: navigation, the serving node, and the age of the displayed data.

import { announce, focusHeading } from '../core/a11y.js';
import { namedDatabase, sentence } from '../core/api.js';
import { h, memo, own, render } from '../core/dom.js';
import { nodeName, plural } from '../core/format.js';
import { onKey } from '../core/keys.js';
import { has, isReadOnly, live, member, togglePause, watch } from '../core/live.js';
import { open } from '../core/page.js';
import { parse, to } from '../core/router.js';
import { change, settings } from '../core/settings.js';
import { databaseSelector, scopeLine } from './databases.js';
import { handOver, keepLink } from './handover.js';
import { icon } from './icons.js';
import { entryPage, takeLink } from './login.js';
import { openPalette } from './palette.js';
import { loadAhead, pageOf, pages } from './pages.js';
import { freshness } from './stamp.js';

const themes = /** @type {const} */ (['system', 'light', 'dark']);
const phonePaths = ['', 'members', 'schema', 'sql'];

/** @type {{ move: (place: import('../core/router.js').Place) => void, close: () => void } | null} */
let opened = null;
let openedPath = '';
let isMenuOpen = false;
const main = document.createElement('main');
main.id = 'main';

/** @param {HTMLElement} app @returns {Promise<void>} Resolves once any login link in the URL is processed. */
export async function showFrame(app) {
  let isWaiting = false;
  const draw = () => {
    isWaiting = false;
    render(app, entryPage() ?? frame());
  };
  const update = () => {
    if (!isWaiting) {
      isWaiting = true;
      requestAnimationFrame(draw);
    }
  };

  for (const page of pages) {
    if (page.keys) {
      onKey(page.keys, page.title, () => (location.hash = to(page.path)));
    }
  }

  onKey('.', 'Pause or resume live updates', togglePause);
  onKey('?', 'Keyboard shortcuts', () => openPalette('?'));
  onKey('Ctrl+K', 'Search pages and actions', () => openPalette());
  onKey('/', 'Filter this page', () => {
    const field = main.querySelector('input[type=search]');
    field instanceof HTMLElement && field.focus();
  });
  addEventListener('hashchange', async () => {
    isMenuOpen = false;
    await takeLink(); // The user may paste a login link into a tab that is already open.
    show();
    update();
  });
  addEventListener('graft-frame', update);
  let wasLogin = false;
  let isAhead = false;
  watch(() => {
    if (!isAhead && live.state === 'live') {
      isAhead = true;
      loadAhead();
    }

    const isLogin = live.state === 'login';
    if (wasLogin && !isLogin) {
      openedPath = ''; // Reopen the page to refetch data requested before the login.
      show();
    } else if (isLogin && !wasLogin) {
      // A modal dialog would block the login form, and show the previous session's data.
      document.querySelectorAll('dialog').forEach(dialog => dialog.close());
    }

    wasLogin = isLogin;
    hear();
    document.hidden ? update() : draw();
  });
  keepLink();
  draw();
  await takeLink();
  show();
}

/** Opens the page for the current URL. */
async function show() {
  const place = parse(location.hash);
  const page = pageOf(place);
  const path = page ? `${page.path}/${page.path === 'nodes' ? place.path[1] : ''}` : '?';
  const database = namedDatabase && !page?.isOfCluster ? ` · ${namedDatabase}` : '';
  document.title = `${page?.title ?? 'Not found'}${database} · Graft`;
  if (opened && path === openedPath) {
    opened.move(place);
    return;
  }

  const isFirst = openedPath === '';
  openedPath = path;
  /** @type {import('../core/page.js').Create} */
  let create;
  try {
    create = page
      ? (await page.load()).default
      : () => problem('Page not found', 'This link may be from a different version of Graft.');
  } catch (error) {
    // Browsers don't retry a failed module import until the whole page is reloaded.
    create = () => problem('Failed to load this page', sentence(error), true);
  }

  if (path === openedPath) {
    opened?.close();
    opened = open(main, create, parse(location.hash));
    scrollTo(0, 0);
    if (!isFirst) {
      focusHeading();
    }
  }
}

/** @param {string} title @param {string} text @param {boolean} [isToReload] */
function problem(title, text, isToReload = false) {
  return {
    render: () => [
      h('h1', title),
      h('p', text),
      h(
        'div.actions',
        isToReload && h('button', { type: 'button', onclick: () => location.reload() }, 'Try again'),
        h('a.button', { href: '#/' }, 'Go to Overview'),
      ),
    ],
  };
}

function frame() {
  const alarms = (live.cluster?.alarms ?? []).map(alarm => alarm.level).join();
  return h(
    'div.frame',
    { key: 'frame' },
    h(
      'a.skip',
      {
        href: '#main',
        onclick: (/** @type {Event} */ event) => {
          event.preventDefault();
          focusHeading();
        },
      },
      'Skip to main content',
    ),
    bar(),
    navigation(location.hash, live.login, alarms, isMenuOpen),
    h(
      'div.middle',
      handOver(),
      scopeLine(pageOf(parse(location.hash))),
      own('main', () => ({ element: main })),
    ),
    tabs(location.hash, live.login, alarms, isMenuOpen),
  );
}

function bar() {
  const next = themes[(themes.indexOf(settings.theme) + 1) % themes.length];
  return h(
    'header.bar',
    h(
      'a.brand',
      { href: '#/', 'aria-label': 'Graft, overview' },
      h('img', { src: 'icon.svg', alt: '', width: 20, height: 20 }),
      'Graft',
    ),
    databaseSelector(),
    freshness(),
    h(
      'div.tools',
      isReadOnly() && h('span.tag', { title: 'Changes are disabled in this console' }, 'Read-only'),
      h(
        'button.tool.find',
        { type: 'button', 'aria-label': 'Search pages and actions, Ctrl K', onclick: () => openPalette() },
        icon('search'),
        h('kbd', 'Ctrl K'),
      ),
      h(
        'button.tool',
        {
          type: 'button',
          'aria-pressed': live.isPaused,
          title: 'Pause live updates (.)',
          'aria-label': 'Pause live updates',
          onclick: togglePause,
        },
        icon(live.isPaused ? 'play' : 'pause'),
      ),
      h(
        'button.tool',
        {
          type: 'button',
          title: `Theme: ${settings.theme}`,
          'aria-label': `Theme: ${settings.theme}. Switch to ${next}`,
          onclick: () => {
            change({ theme: next });
            dispatchEvent(new Event('graft-frame'));
          },
        },
        icon(settings.theme),
      ),
    ),
  );
}

const navigation = memo(
  (
    /** @type {string} */ hash,
    /** @type {import('../core/live.js').Login | null} */ _login,
    /** @type {string} */ alarms,
    /** @type {boolean} */ isOpen,
  ) => {
    const groups = [...new Set(pages.map(page => page.group))].filter(Boolean);
    return h(
      'nav.side',
      { 'aria-label': 'Pages', class: isOpen && 'open' },
      groups.map(group =>
        h(
          'div.side-group',
          { key: group },
          h('h2', group),
          h(
            'ul',
            pages
              .filter(page => page.group === group && isAllowed(page))
              .map(page => h('li', { key: page.path }, link(page, hash, alarms))),
          ),
        ),
      ),
    );
  },
);

const tabs = memo(
  (
    /** @type {string} */ hash,
    /** @type {import('../core/live.js').Login | null} */ _login,
    /** @type {string} */ alarms,
    /** @type {boolean} */ isOpen,
  ) => {
    const shown = pages.filter(page => phonePaths.includes(page.path) && isAllowed(page));
    return h(
      'nav.tabs',
      { 'aria-label': 'Main pages' },
      shown.map(page => link(page, hash, alarms)),
      h(
        'button',
        {
          type: 'button',
          'aria-expanded': isOpen,
          onclick: () => {
            isMenuOpen = !isMenuOpen;
            dispatchEvent(new Event('graft-frame'));
          },
        },
        icon('more'),
        'More',
      ),
    );
  },
);

/**
 * @param {import('./pages.js').PageEntry} page
 * @param {string} hash
 * @param {string} levels The comma-separated levels of all alerts.
 */
function link(page, hash, levels) {
  const isHere = (parse(hash).path[0] ?? '') === page.path;
  const alarms = page.path === '' && levels ? levels.split(',') : [];
  return h(
    'a',
    { key: page.path, href: to(page.path), 'aria-current': isHere ? 'page' : undefined },
    icon(page.icon ?? ''),
    h('span', page.title),
    alarms.length > 0 &&
      h(
        'span.count',
        { 'aria-label': plural(alarms.length, 'alert'), class: !alarms.includes('error') && 'mild' },
        alarms.length,
      ),
  );
}

/** @param {import('./pages.js').PageEntry} page */
function isAllowed(page) {
  return page.needsApplication
    ? live.login?.application === true
    : !(page.needsDatabases && live.login?.application) && (!page.needs || live.login === null || has(page.needs));
}

let lastLeader = /** @type {string | null | undefined} */ (undefined);

/** Announces leader changes to screen readers, assertively if there is no leader. */
function hear() {
  const leader = live.cluster?.leader;
  if (live.cluster && leader !== lastLeader) {
    if (lastLeader !== undefined) {
      leader
        ? announce(`${nodeName(member(leader))} is now the leader`)
        : announce('The cluster has no leader', 'assertive');
    }

    lastLeader = leader;
  }
}
