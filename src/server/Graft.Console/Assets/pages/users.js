// @ts-check
// The users page: users, their permissions, and tokens for applications.

import '../sql/style.js';
import { del, get, namedDatabase, post, sentence } from '../core/api.js';
import { command, failure, heading, notice, panel, pending, table } from '../core/blocks.js';
import { ask, tell } from '../core/dialog.js';
import { h } from '../core/dom.js';
import { moment, plural } from '../core/format.js';
import { isReadOnly, live } from '../core/live.js';
import { fetchTables } from '../sql/data.js';

/**
 * @typedef {{ name: string, has_password: boolean, tokens: number, permissions: string[] }} User
 * @typedef {{ id: string, user: string, note: string, expires: string | null }} Token
 */

const general = {
  read: 'Read all tables',
  write: 'Write to all tables',
  admin: 'Full access, including members and users',
};
const lifetimes = { '24h': '1 day', '720h': '30 days', '8760h': '1 year', never: 'No expiration' };

/** @type {import('../core/page.js').Create} */
export default function users(page) {
  const loaded = page.load(async signal => {
    const [people, tokens] = await Promise.all([get('/api/v1/users', { signal }), get('/api/v1/tokens', { signal })]);
    return { users: /** @type {User[]} */ (people.users), tokens: /** @type {Token[]} */ (tokens.tokens) };
  });
  const after = async (/** @type {Promise<boolean>} */ asked) => {
    if (await asked) {
      loaded.reload();
    }
  };

  return {
    render() {
      const mayChange = !isReadOnly();
      const { data } = loaded;
      if (live.login?.required === false) {
        return [heading('Users'), withoutLogins()];
      }

      return [
        heading(
          'Users',
          data &&
            mayChange &&
            h('button.primary', { type: 'button', onclick: () => after(editUser(null, data.users)) }, 'Add a user'),
        ),
        !mayChange &&
          notice('info', h('p', "The console is in read-only mode. You can view users, but can't change them.")),
        pending(loaded),
        data && [
          panel('Users', userTable(data.users, mayChange, after)),
          h(
            'section.panel',
            { 'aria-label': 'Tokens' },
            h(
              'header.panel-head',
              h('h2', 'Tokens'),
              mayChange &&
                data.users.length > 0 &&
                h('button.small', { type: 'button', onclick: () => after(addToken(data.users)) }, 'Add a token'),
            ),
            h('p.quiet', 'Applications can authenticate with a token instead of a username and password.'),
            tokenTable(data.tokens, mayChange, after),
          ),
        ],
      ];
    },
  };
}

const withoutLogins = () =>
  notice(
    'info',
    h('p', h('strong', 'Authentication is off.')),
    h(
      'p',
      'Anyone who can reach this cluster has full access. To add users, start every node with the same cluster secret:',
    ),
    command('graft start HOST:PORT -c MEMBER --secret-file FILE'),
  );

/** @param {User[]} users @param {boolean} mayChange @param {(asked: Promise<boolean>) => void} after */
const userTable = (users, mayChange, after) =>
  table({
    label: 'Users',
    rows: users,
    key: user => user.name,
    empty: 'No users yet. The cluster secret is the only credential.',
    columns: [
      { name: 'Name', cell: user => [user.name, user.name === live.login?.name && h('span.tag.beside', 'you')] },
      {
        name: 'Permissions',
        isWide: true,
        cell: user => (user.permissions.length > 0 ? user.permissions.map(describe).join(', ') : 'none'),
      },
      {
        name: 'Credentials',
        cell: user =>
          [user.has_password && 'password', user.tokens > 0 && plural(user.tokens, 'token')]
            .filter(Boolean)
            .join(', ') || 'none',
      },
      ...(mayChange
        ? [
            {
              name: '',
              cell: (/** @type {User} */ user) =>
                h(
                  'div.actions',
                  h(
                    'button.small',
                    {
                      type: 'button',
                      'aria-label': `Edit ${user.name}`,
                      onclick: () => after(editUser(user, users)),
                    },
                    'Edit',
                  ),
                  h(
                    'button.small.danger-text',
                    { type: 'button', 'aria-label': `Delete ${user.name}`, onclick: () => after(removeUser(user)) },
                    'Delete',
                  ),
                ),
            },
          ]
        : []),
    ],
  });

/** @param {string} permission */
function describe(permission) {
  const [what, name] = permission.split(/:(.*)/s);
  return name
    ? `${what === 'read' ? 'read' : 'write to'} ${name}`
    : permission === 'admin'
      ? 'full access'
      : permission === 'read'
        ? 'read all tables'
        : 'write to all tables';
}

/** @param {Token[]} tokens @param {boolean} mayChange @param {(asked: Promise<boolean>) => void} after */
const tokenTable = (tokens, mayChange, after) =>
  table({
    label: 'Tokens',
    rows: tokens,
    key: token => token.id,
    empty: 'No tokens yet.',
    columns: [
      { name: 'Description', isWide: true, cell: token => token.note || h('span.quiet', 'no description') },
      { name: 'User', cell: token => token.user },
      { name: 'Expires', cell: token => (token.expires ? moment(token.expires) : 'never') },
      ...(mayChange
        ? [
            {
              name: '',
              cell: (/** @type {Token} */ token) =>
                h(
                  'button.small.danger-text',
                  {
                    type: 'button',
                    'aria-label': `Delete the token ${token.note || token.id}`,
                    onclick: () =>
                      after(
                        ask({
                          title: `Delete the token ${token.note || token.id}?`,
                          body: () =>
                            h('p', `Applications will no longer be able to use it to authenticate as ${token.user}.`),
                          action: 'Delete token',
                          isDangerous: true,
                          act: async signal => {
                            await del('/api/v1/tokens', { query: { id: token.id }, signal });
                            tell('Token deleted');
                          },
                        }),
                      ),
                  },
                  'Delete',
                ),
            },
          ]
        : []),
    ],
  });

/** @param {User | null} user Null for a new user. @param {User[]} others */
function editUser(user, others) {
  const form = { name: user?.name ?? '', password: '', permissions: new Set(user?.permissions ?? ['read']) };
  /** @type {string[]} */
  let tables = [];
  let tablesError = '';
  let isAsked = false;
  const set = (/** @type {string} */ permission, /** @type {boolean} */ isGranted) =>
    isGranted ? form.permissions.add(permission) : form.permissions.delete(permission);
  const isTaken = () => !user && others.some(other => other.name === form.name);
  return ask({
    title: user ? `Edit ${user.name}` : 'Add a user',
    action: user ? 'Save changes' : 'Add user',
    isWide: true,
    isReady: () =>
      form.name !== '' &&
      !isTaken() &&
      (user ? form.password === '' || form.password.length >= 8 : form.password.length >= 8),
    body: update => {
      if (!isAsked) {
        isAsked = true;
        fetchTables().then(
          found => {
            tables = found.filter(each => each.type === 'table' || each.type === 'view').map(each => each.name);
            update();
          },
          error => {
            tablesError = `Failed to load the tables. ${sentence(error)}`;
            update();
          },
        );
      }

      const box = (/** @type {string} */ permission, /** @type {string} */ title, isImplied = false) =>
        h(
          'label.check',
          { key: permission },
          h('input', {
            type: 'checkbox',
            checked: form.permissions.has(permission) || isImplied,
            disabled: isImplied,
            'aria-label': isImplied ? undefined : title,
            onchange: (/** @type {any} */ event) => {
              set(permission, event.target.checked);
              update();
            },
          }),
          title,
        );
      const isAdmin = form.permissions.has('admin');
      return [
        !user &&
          h(
            'label.field',
            h('span', 'Username'),
            h('input', {
              name: 'name',
              autocomplete: 'off',
              value: form.name,
              oninput: (/** @type {any} */ event) => {
                form.name = event.target.value;
                update();
              },
            }),
            isTaken() && h('span.error-text', 'A user with this name already exists.'),
          ),
        h(
          'label.field',
          h('span', user ? 'New password' : 'Password'),
          h('input', {
            type: 'password',
            name: 'password',
            autocomplete: 'new-password',
            value: form.password,
            oninput: (/** @type {any} */ event) => {
              form.password = event.target.value;
              update();
            },
          }),
          h(
            'span.quiet.small-text',
            `Must be at least 8 characters.${user ? ' Leave blank to keep the current password.' : ''}`,
          ),
        ),
        h(
          'fieldset.permissions',
          h('legend', 'Permissions'),
          Object.entries(general)
            .filter(([permission]) => !namedDatabase || permission !== 'admin')
            .map(([permission, title]) => box(permission, title, isAdmin && permission !== 'admin')),
          tablesError && !isAdmin && notice('error', failure(tablesError)),
          tables.length > 0 &&
            !isAdmin &&
            h(
              'details',
              h('summary', 'Per-table permissions'),
              h(
                'div.table-rights',
                tables.map(name =>
                  h(
                    'div',
                    { key: name },
                    h('span', name),
                    box(`read:${name}`, 'read', form.permissions.has('read')),
                    box(`write:${name}`, 'write', form.permissions.has('write')),
                  ),
                ),
              ),
            ),
        ),
        form.permissions.has('write') &&
          !form.permissions.has('read') &&
          !isAdmin &&
          h('p.quiet.small-text', "Without read permission, the user can run only statements that don't read rows."),
      ];
    },
    act: async signal => {
      await post(
        '/api/v1/users',
        {
          name: form.name,
          permissions: [...form.permissions],
          ...(form.password ? { password: form.password } : {}),
        },
        { signal },
      );
      tell(user ? `Updated ${form.name}` : `Added ${form.name}`);
    },
  });
}

/** @param {User} user */
const removeUser = user =>
  ask({
    title: `Delete ${user.name}?`,
    body: () =>
      h(
        'p',
        `${user.name} will no longer be able to log in.`,
        user.tokens > 0 && ` ${plural(user.tokens, 'token')} will stop working.`,
        user.name === live.login?.name && h('strong', ' This is your own account.'),
      ),
    action: `Delete ${user.name}`,
    isDangerous: true,
    typed: user.permissions.includes('admin') ? user.name : undefined,
    act: async signal => {
      await del('/api/v1/users', { query: { name: user.name }, signal });
      tell(`Deleted ${user.name}`);
    },
  });

/** @param {User[]} users */
async function addToken(users) {
  const form = { user: users[0].name, note: '', lifetime: '720h' };
  let made = '';
  const list = (
    /** @type {'user' | 'lifetime'} */ name,
    /** @type {string} */ title,
    /** @type {[string, string][]} */ items,
  ) =>
    h(
      'label.field',
      h('span', title),
      h(
        'select',
        { name, onchange: (/** @type {any} */ event) => (form[name] = event.target.value) },
        items.map(([value, text]) => h('option', { value, selected: value === form[name] }, text)),
      ),
    );
  const isDone = await ask({
    title: 'Add a token',
    action: 'Add token',
    body: () => [
      h(
        'label.field',
        h('span', 'Description'),
        h('input', {
          name: 'note',
          placeholder: 'web server',
          autocomplete: 'off',
          value: form.note,
          oninput: (/** @type {any} */ event) => (form.note = event.target.value),
        }),
      ),
      list(
        'user',
        'User',
        users.map(user => [user.name, user.name]),
      ),
      list('lifetime', 'Expiration', Object.entries(lifetimes)),
    ],
    act: async signal => {
      made = (await post('/api/v1/tokens', form, { signal })).token;
    },
  });
  if (isDone) {
    await ask({
      title: 'Copy the token now',
      body: () => [
        h('p', "This token won't be shown again. Applications send it in the Authorization header:"),
        command(made),
        h('code.quiet', 'Authorization: Bearer TOKEN'),
      ],
      action: 'Done',
    });
  }

  return isDone;
}
