// Tests of slow users and slow nodes, on a fake clock and with responses that each test sends itself.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { get } from '../../../../src/server/Graft.Console/Assets/core/api.js';
import { listen, onKey } from '../../../../src/server/Graft.Console/Assets/core/keys.js';
import { live } from '../../../../src/server/Graft.Console/Assets/core/live.js';
import { Context } from '../../../../src/server/Graft.Console/Assets/core/page.js';
import { keepLink, placeAt } from '../../../../src/server/Graft.Console/Assets/frame/handover.js';
import { Preview } from '../../../../src/server/Graft.Console/Assets/parts/preview.js';

const admin = { required: true, name: 'ada', admin: true, permissions: [] };
const settle = () => new Promise(done => setImmediate(done));

/** Loads a copy of the module that shares no state with other tests. */
const loadLive = name => import(`../../../../src/server/Graft.Console/Assets/core/live.js?${name}`);

function fakeBrowser(context) {
  context.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  const listeners = {};
  const requests = [];
  Object.assign(globalThis, {
    window: {},
    document: { hidden: false, querySelector: () => null },
    location: { protocol: 'http:', host: 'node1', pathname: '/ui/', hash: '' },
    HTMLElement: class {},
    requestAnimationFrame: () => {},
    addEventListener: (name, listener) => (listeners[name] = listener),
    fetch: (url, { signal }) =>
      new Promise((resolve, reject) => {
        requests.push({ url, resolve, signal });
        signal.addEventListener('abort', () => reject(signal.reason));
      }),
  });
  return {
    requests,
    press: key => listeners.keydown({ key, preventDefault() {} }),
    click: () => listeners.pointerdown(),
    advance(milliseconds) {
      context.mock.timers.tick(milliseconds);
      return settle();
    },
    respond(path, status, body = {}) {
      const index = requests.findIndex(request => request.url === `..${path}`);
      assert.notEqual(index, -1, `${path} was not requested`);
      const [{ resolve }] = requests.splice(index, 1);
      resolve({ ok: status === 200, status, body, text: async () => JSON.stringify(body) });
      return settle();
    },
  };
}

test('A key sequence has no time limit', async context => {
  const browser = fakeBrowser(context);
  let calls = 0;
  onKey('g b', 'Members', () => calls++);
  listen();

  browser.press('g');
  await browser.advance(3_600_000);
  browser.press('b');

  assert.equal(calls, 1);
});

test('A click ends a key sequence', context => {
  const browser = fakeBrowser(context);
  let calls = 0;
  onKey('g o', 'Overview', () => calls++);
  listen();

  browser.press('g');
  browser.click();
  browser.press('o');

  assert.equal(calls, 0);
});

test('A response whose body stalls times out', async context => {
  const browser = fakeBrowser(context);
  let failure = '';
  get('/stalled').catch(error => (failure = error.message));
  const [{ resolve, signal }] = browser.requests;
  resolve({ ok: true, text: () => new Promise((_, reject) => signal.addEventListener('abort', reject)) });
  await settle();

  await browser.advance(15_000);

  assert.match(failure, /timed out/);
});

test('The login is fetched again until a request succeeds', async context => {
  const browser = fakeBrowser(context);
  const { has, refreshLogin } = await loadLive('repeated');
  let events;
  refreshLogin();
  await browser.respond('/api/v1/login', 503);
  await browser.advance(1);
  await browser.respond('/api/v1/events?metrics', 200, new ReadableStream({ start: stream => void (events = stream) }));

  for (const status of [503, 503, 200]) {
    events.enqueue(new TextEncoder().encode('event: metric\ndata: {}\n\n'));
    await settle();
    await browser.respond('/api/v1/login', status, admin);
  }

  assert.ok(has('admin'));
});

test('A late response about the anonymous user does not undo a login', async context => {
  const browser = fakeBrowser(context);
  const { has, refreshLogin, setLogin } = await loadLive('late');
  refreshLogin();

  setLogin(admin);
  await browser.respond('/api/v1/login', 200, { ...admin, name: null, admin: false });

  assert.ok(has('admin'));
});

test('A 401 prompts for a login only if the session has ended', async context => {
  const browser = fakeBrowser(context);
  const { live, setLogin, start } = await loadLive('refused');
  const anonymous = { ...admin, name: null, admin: false };
  start();
  await browser.respond('/api/v1/login', 200, admin);
  const promptsAfter = async (answer, meanwhile = () => {}) => {
    get('/refused').catch(() => {});
    await browser.respond('/refused', 401);
    meanwhile();
    await browser.respond('/api/v1/login', 200, answer);
    return live.state === 'login';
  };

  const whileOpen = await promptsAfter(admin);
  const afterNewLogin = await promptsAfter(anonymous, () => setLogin({ ...admin }));
  const afterEnd = await promptsAfter(anonymous);

  assert.deepEqual([whileOpen, afterNewLogin, afterEnd], [false, false, true]);
});

test('The link for other nodes is fetched after a late login and after a failure', async context => {
  const browser = fakeBrowser(context);
  keepLink();
  await browser.advance(2000);

  Object.assign(live, { login: admin, state: 'live' });
  await browser.advance(2000);
  await browser.respond('/api/v1/login/link', 503);
  await browser.advance(2000);
  await browser.respond('/api/v1/login/link', 200, { link: 'ticket' });
  await browser.advance(2000);

  assert.match(placeAt('node2'), /t=ticket/);
  assert.equal(browser.requests.length, 0);
});

test('Polling accepts a response that takes longer than the interval', async context => {
  const browser = fakeBrowser(context);
  const page = new Context({ path: [], query: {} }, () => {});
  const loaded = page.load(signal => get('/slow', { signal }));
  page.poll(3000, loaded);

  await browser.advance(3000);
  await browser.respond('/slow', 200, 7);
  await browser.advance(3000);

  assert.deepEqual([loaded.data, browser.requests.length], [7, 1]);
});

test('A preview is repeated until the change is allowed', async context => {
  const browser = fakeBrowser(context);
  const preview = new Preview(() => get('/plan'), Boolean);

  await browser.respond('/plan', 503);
  await browser.advance(2000);
  await browser.respond('/plan', 200, false);
  await browser.advance(2000);
  await browser.respond('/plan', 200, true);
  await browser.advance(2000);

  assert.deepEqual([preview.isReady, preview.failure, browser.requests.length], [true, '', 0]);
});

test('A stopped preview is not repeated', async context => {
  const browser = fakeBrowser(context);
  const preview = new Preview(() => get('/plan'), Boolean);
  await browser.respond('/plan', 200, false);

  preview.stop();
  await browser.advance(2000);

  assert.equal(browser.requests.length, 0);
});
