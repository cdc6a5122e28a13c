// @ts-check
import { del, get, namedDatabase, post, sentence } from '../core/api.js';
import { showFailure } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { live, setLogin } from '../core/live.js';
import { parse, replace } from '../core/router.js';
import { forgetOwner } from '../core/stored.js';
import { addressOf, isHostOf } from './databases.js';

const state = { kind: 'password', error: '', isBusy: false };

/** Logs in with the link that `graft dashboard` or another node put in the URL, if any. */
export async function takeLink() {
  const { path, query } = parse(location.hash);
  if (path[0] !== 'login') {
    return;
  }

  // The link is a credential, so remove it from the URL first.
  replace(`#${query.to ?? '/'}`);
  if (query.t) {
    await enter({ link: query.t });
  }
}

export async function logOut() {
  try {
    await del('/api/v1/login');
    forgetOwner();
  } catch (error) {
    showFailure('You are still logged in', error);
  }
}

/** Returns the page to show instead of the console, or null if the user may use the selected database. */
export function entryPage() {
  const { login } = live;
  const isNamed = namedDatabase !== null && namedDatabase.toLowerCase() !== 'default';
  return live.state === 'login'
    ? loginPage()
    : isNamed && login?.name && !login.admin && !login.application
      ? noAccessPage(login.name)
      : null;
}

/** @param {string} user */
function noAccessPage(user) {
  return h(
    'main.login',
    { key: 'no access' },
    h(
      'div.panel',
      h('img', { src: 'icon.svg', alt: '', width: 36, height: 36 }),
      h('h1', `No access to ${namedDatabase}`),
      h('p', 'You are logged in as ', h('strong', user), '. Only administrators can open a named database here.'),
      !isHostOf(namedDatabase) &&
        h('a.button.primary', { href: addressOf('default', '') }, 'Open the default database'),
      h('button', { type: 'button', onclick: logOut }, 'Log in as another user'),
    ),
  );
}

function loginPage() {
  const isToken = state.kind === 'token';
  return h(
    'main.login',
    { key: 'login' },
    h(
      'form.panel',
      { onsubmit: submit },
      h('img', { src: 'icon.svg', alt: '', width: 36, height: 36 }),
      h('h1', 'Log in to Graft'),
      h('p.quiet', location.host),
      isToken
        ? h(
            'label.field',
            { key: 'token' },
            h('span', 'Token'),
            h('input', { name: 'token', type: 'password', required: true, autocomplete: 'off' }),
          )
        : [
            h(
              'label.field',
              { key: 'name' },
              h('span', 'Username'),
              h('input', {
                name: 'name',
                created: (/** @type {HTMLElement} */ field) => setTimeout(() => field.focus()),
                required: true,
                autocomplete: 'username',
                autocapitalize: 'off',
                spellcheck: 'false',
              }),
            ),
            h(
              'label.field',
              { key: 'password' },
              h('span', 'Password'),
              h('input', {
                name: 'password',
                type: 'password',
                required: true,
                autocomplete: 'current-password',
              }),
            ),
          ],
      h('p.failure', { role: 'alert', hidden: !state.error }, state.error),
      Boolean(state.error) && h('p.quiet', "The console doesn't accept the accounts of named databases."),
      h('button.primary', { type: 'submit', disabled: state.isBusy }, state.isBusy ? 'Logging in…' : 'Log in'),
      h(
        'button.plain',
        {
          type: 'button',
          onclick: () => {
            Object.assign(state, { kind: isToken ? 'password' : 'token', error: '' });
            update();
          },
        },
        isToken ? 'Use a username and password' : 'Use a token',
      ),
      h(
        'p.quiet',
        'No account yet? Run ',
        h('code', 'graft dashboard'),
        ' on a cluster host to get a login link.',
      ),
    ),
  );
}

/** @param {SubmitEvent} event */
function submit(event) {
  event.preventDefault();
  enter(Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (event.target))));
}

/** @param {Record<string, any>} login */
async function enter(login) {
  Object.assign(state, { isBusy: true, error: '' });
  update();
  try {
    setLogin(await post('/api/v1/login', login));
  } catch (error) {
    state.error = sentence(error);
    get('/api/v1/login').then(setLogin, () => {});
  }

  state.isBusy = false;
  update();
}

function update() {
  dispatchEvent(new Event('graft-frame'));
}
