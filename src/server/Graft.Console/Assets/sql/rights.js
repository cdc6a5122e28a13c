// @ts-check
// Explains why an action is unavailable before the user attempts it.

import { live } from '../core/live.js';
import { settings } from '../core/settings.js';

/**
 * Returns why the user can't modify data right now, or null if they can.
 * @param {string} [table] The table to check; if omitted, permission for any table suffices.
 */
export function whyNotWrite(table) {
  const login = live.login;
  if (settings.isReadOnly) {
    return 'Read-only mode is on in this browser. You can turn it off in Settings.';
  }

  if (login?.read_only) {
    return 'This console is read-only because the node was started with --ui readonly. Use graft sql to modify data.';
  }

  const quorum = live.cluster?.quorum;
  if (quorum && quorum.reachable < quorum.needed) {
    return 'Writes are unavailable because the cluster has no quorum. They resume when a majority of voters is up.';
  }

  const needed = table ? `write:${table}` : 'write';
  const who = login?.name ? `User ${login.name}` : 'This account';
  const permissions = login === null || login.admin ? ['write'] : login.permissions;
  return permissions.includes('write') ||
    (table ? permissions.includes(`write:${table}`) : permissions.some(each => each.startsWith('write:')))
    ? null
    : `${who} has read-only access to ${table ?? 'the data'}. An administrator can grant the ${needed} permission.`;
}
