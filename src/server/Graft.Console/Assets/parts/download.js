// @ts-check
// Downloads a backup.

import { address, consolePrefix, namedDatabase, post } from '../core/api.js';
import { showFailure, tell } from '../core/dialog.js';
import { live } from '../core/live.js';

/**
 * Hands the download to the browser, because a backup may not fit in memory. The page can't see that response, so a
 * query first checks what the backup needs: the login, the database and a quorum.
 * @param {string} ending The file name's extension.
 * @param {import('../core/api.js').Query} query The options of `/db/backup`.
 */
export async function downloadBackup(ending, query) {
  try {
    if (live.login && !live.login.admin && !live.login.permissions.includes('read')) {
      throw new Error('A backup requires the permission read for all tables. An administrator can grant it.');
    }

    const level = query.noleader ? 'none' : 'linearizable';
    await post('/db/query', [`${consolePrefix}SELECT 1`], { query: { level } });
  } catch (error) {
    showFailure("The backup can't be downloaded", error);
    return;
  }

  const time = new Date().toISOString().slice(0, 16).replace('T', '-').replace(':', '');
  const link = document.createElement('a');
  link.href = address('/db/backup', query);
  link.download = `${namedDatabase ?? 'graft'}-${time}.${ending}`;
  link.click();
  tell("Backup requested. Check your browser's downloads.");
}
