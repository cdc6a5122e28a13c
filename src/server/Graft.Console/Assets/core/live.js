// @ts-check
// This browser's view of the cluster: the latest status, the node that reported it, and when.

import { address, get, names, onUnauthorized } from './api.js';
import { share } from './events.js';
import { nodeName, shortId } from './format.js';
import { settings } from './settings.js';
import { setOwner } from './stored.js';

/**
 * @typedef {{ id: string, name?: string | null, address: string | null, role: 'voter' | 'learner' | 'witness',
 *   leads: boolean, reachable: boolean, source: string, match?: number, lag?: number, silent_seconds?: number,
 *   phase?: string, snapshot_bytes?: number, snapshot_total?: number, lagging?: boolean,
 *   application?: { match: number, lag: number, phase: string, snapshot_bytes: number, snapshot_total: number }
 * }} Member
 * @typedef {{ id: string, level: 'error' | 'warning', what: string, since: string | null, why: string,
 *   command: string | null, page: string | null }} Alarm
 * @typedef {{ observed_by: string, cluster: string, leader: string | null, term: number, commit: number,
 *   applied: number, members_index: number, ready: boolean, nodes: Member[], explanation: string, health?: string,
 *   can_lose?: number, can_write?: boolean, can_write_unblocked?: boolean, alarms?: Alarm[], named_databases?: number,
 *   quorum: { voters: number, needed: number, reachable: number, tolerance: number } }} Cluster
 * @typedef {{ required: boolean, name: string | null, permissions: string[], admin: boolean, read_only: boolean,
 *   expires: string | null, cluster: string | null, node: string | null, node_name: string | null,
 *   version: string, application?: boolean }} Login
 */

/** The number of samples to keep: 15 minutes at one per second. */
const measurementsMax = 900;

/** The current state, which only this module may modify. */
export const live = {
  /** @type {Cluster | null} */
  cluster: null,
  /** @type {Record<string, any> | null} The newest measurements of the serving node. */
  metric: null,
  /** @type {{ at: number, now: Record<string, number | null> }[]} Samples since the page was opened. */
  measurements: [],
  /** @type {{ node: string, address: string, version: string } | null} */
  server: null,
  /** @type {Login | null} The current user and their permissions. */
  login: null,
  /** @type {'connecting' | 'live' | 'lost' | 'login'} */
  state: 'connecting',
  /** When the serving node was last heard from. */
  heard: 0,
  /** @type {{ at: number, message: string }[]} Alerts that the node has sent. */
  alerts: [],
  /** Whether the user has paused live updates. */
  isPaused: false,
  /** The node's reason for refusing requests, for example during startup. */
  refusal: '',
};

/** @type {Set<() => void>} */
const watchers = new Set();
/** @type {Set<() => void>} */
const resyncs = new Set();
/** @type {ReturnType<typeof share> | null} */
let stream = null;
/** @type {ReturnType<typeof setTimeout> | undefined} */
let waiting;
let lastChange = 0;
let isFetchingLogin = false;
let isCheckingLogin = false;

/** @param {() => void} act Called after each change. @returns {() => void} Unsubscribes. */
export function watch(act) {
  watchers.add(act);
  return () => watchers.delete(act);
}

/** @param {() => void} act Called when events were missed, so that everything has to be fetched again. */
export function onResync(act) {
  resyncs.add(act);
  return () => resyncs.delete(act);
}

/** @param {string | null | undefined} id @returns {Member | undefined} */
export function member(id) {
  return live.cluster?.nodes.find(node => node.id === id);
}

/** @param {string} text Text in which to replace node ids with names. */
export function withNames(text) {
  return text.replace(/\bn\d{9,20}\b/g, id => (member(id) ? nodeName(member(id)) : shortId(id)));
}

names.in = withNames;

/** @param {Member} node The node whose time since last contact to return, in seconds; null if unknown. */
export function silence(node) {
  const alarm = live.cluster?.alarms?.find(each => each.id === `down ${node.id}`);
  const since = alarm?.since ? Math.max(0, Math.floor((Date.now() - Date.parse(alarm.since)) / 1000)) : null;
  return node.silent_seconds ?? since;
}

/** The node that serves this page. */
export function servingNode() {
  return member(live.cluster?.observed_by ?? live.server?.node);
}

/** Returns the seconds since the serving node was last heard from. */
export function age() {
  return live.heard === 0 ? Infinity : (Date.now() - live.heard) / 1000;
}

/** @param {string} permission `admin`, `write` or `read`. A grant on any one table is sufficient. */
export function has(permission) {
  const login = live.login;
  return login !== null && (login.admin || login.permissions.some(each => each.split(':')[0] === permission));
}

/** Whether the console is read-only, by the node's configuration or the user's settings. */
export function isReadOnly() {
  return settings.isReadOnly || live.login?.read_only === true;
}

/** @param {'admin' | 'write'} permission The permission that the change requires. */
export function mayChange(permission) {
  return has(permission) && !isReadOnly();
}

/** Fetches the current login and subscribes to events. */
export async function start() {
  onUnauthorized(checkLogin);
  setInterval(() => Date.now() - lastChange >= 900 && soon(), 1000); // Keeps displayed ages current.

  // The user may have logged in from another tab.
  addEventListener('focus', () => live.state === 'login' && refreshLogin());
  await refreshLogin();
}

/** Fetches the current login again and restarts the event stream. */
export async function refreshLogin() {
  const before = live.login;
  try {
    const login = await get('/api/v1/login');

    // The response is outdated if the user has logged in meanwhile.
    if (live.login === before || !live.login?.name) {
      setLogin(login);
    }
  } catch {
    // The event stream reports both the failure and the recovery.
    listen();
    changed();
  }
}

/**
 * Asks whether the session has ended. A 401 doesn't prove that: a named database also sends it to a user who has no
 * access, and the request may be older than the latest login.
 */
async function checkLogin() {
  if (isCheckingLogin || live.state === 'login') {
    return;
  }

  const before = live.login;
  isCheckingLogin = true;
  const login = await get('/api/v1/login').catch(() => null);
  isCheckingLogin = false;
  if (live.login !== before && live.login?.name) {
    return;
  }

  if (login === null) {
    needLogin();
  } else if (login.name === null || login.name !== live.login?.name) {
    setLogin(login);
  }
}

/** Called for every event, so that a failed request is repeated for as long as the node is reachable. */
async function fetchMissingLogin() {
  const before = live.login;
  if (!isFetchingLogin && (before === null || (before.required && before.name === null))) {
    isFetchingLogin = true;
    const login = await get('/api/v1/login').catch(() => null);
    isFetchingLogin = false;
    if (login && live.login === before) {
      takeLogin(login);
      changed();
    }
  }
}

/** @param {Login} login */
function takeLogin(login) {
  live.login = login;
  if (!login.required || login.name !== null) {
    setOwner(login.name ?? '');
  }
}

/** @param {Login} login The node's login response. */
export function setLogin(login) {
  takeLogin(login);
  if (login.required && login.name === null) {
    needLogin();
    return;
  }

  live.state = live.state === 'login' ? 'connecting' : live.state;
  listen();
  changed();
  if (live.cluster === null) {
    lookOnce();
  }
}

/**
 * Fetches the status directly, because the first event is delayed while we check whether another tab has the stream.
 */
async function lookOnce() {
  const cluster = await get('/api/v1/cluster').catch(() => null);
  if (cluster && live.cluster === null) {
    take('status', cluster);
    live.heard = Math.max(live.heard, Date.now());
    changed();
  }
}

/** Pauses or resumes live updates. */
export function togglePause() {
  live.isPaused = !live.isPaused;
  if (!live.isPaused && held) {
    live.cluster = held;
  }

  changed();
}

/** The latest status received, shown when updates resume. @type {Cluster | null} */
let held = null;

function listen() {
  stream ? stream.restart() : (stream = share(address('/api/v1/events', { metrics: true }), receive));
}

function needLogin() {
  if (live.state !== 'login') {
    live.state = 'login';
    stream?.stop();
  }

  changed();
}

function changed() {
  clearTimeout(waiting);
  [waiting, lastChange] = [undefined, Date.now()];
  watchers.forEach(act => act());
}

/** Like `changed`, but throttled to four times per second. */
function soon() {
  waiting ??= setTimeout(changed, Math.max(0, lastChange + 245 - Date.now()));
}

/**
 * Returns a fingerprint of the visible parts of a status. The indexes that advance with every write are omitted, so
 * that they don't trigger an immediate redraw; pages are redrawn every second anyway.
 * @param {Cluster} cluster
 */
export function looksOf({ commit, applied, explanation: _, nodes, ...rest }) {
  return JSON.stringify([commit - applied, nodes.map(node => ({ ...node, match: 0 })), rest]);
}

let looks = '';

/** @param {import('./events.js').ServerEvent} event */
function receive({ name, data, at = Date.now() }) {
  const before = live.state;
  if (name === 'down') {
    live.state = live.state === 'login' ? 'login' : 'lost';
  } else if (name === 'refused') {
    live.state = live.state === 'login' ? 'login' : 'lost';
    live.refusal = data.status === 401 ? '' : data.text;
    data.status === 401 && checkLogin();
  } else if (live.state === 'login') {
    take(name, data);
  } else {
    take(name, data);
    live.heard = Math.max(live.heard, at);
    live.refusal = '';
    live.state = 'live';
    fetchMissingLogin();
  }

  if (name === 'status' && looks === (looks = looksOf(data)) && before === live.state) {
    return;
  }

  // Status and metrics can be throttled. Leader and connectivity changes must show immediately.
  name === 'status' || name === 'metric' ? soon() : changed();
}

/** @param {string} name @param {any} data */
function take(name, data) {
  if (name === 'status') {
    data.nodes.sort(byName);
    held = data;
    live.cluster = live.isPaused ? (live.cluster ?? data) : data;
  } else if (name === 'raft') {
    live.cluster = live.cluster && !live.isPaused ? withLeader(live.cluster, data) : live.cluster;
  } else if (name === 'metric') {
    live.metric = data;
    live.measurements.push({ at: Date.now(), now: data.now ?? {} });
    live.measurements.splice(0, live.measurements.length - measurementsMax);
  } else if (name === 'hello') {
    live.server = data;
  } else if (name === 'alert') {
    live.alerts = [{ at: Date.now(), message: data.message }, ...live.alerts].slice(0, 20);
  } else if (name === 'resync') {
    resyncs.forEach(act => act());
  }
}

/** @param {Member} a @param {Member} b Sorted by name, so that every page uses the same order. */
function byName(a, b) {
  return nodeName(a).localeCompare(nodeName(b), undefined, { numeric: true });
}

/**
 * Applies a leader change immediately; the full status follows shortly afterwards.
 * @param {Cluster} cluster @param {{ leader: string | null, term: number }} raft @returns {Cluster}
 */
export function withLeader(cluster, { leader, term }) {
  const nodes = cluster.nodes.map(node =>
    node.leads === (node.id === leader) ? node : { ...node, leads: !node.leads },
  );
  return { ...cluster, leader, term, nodes };
}
