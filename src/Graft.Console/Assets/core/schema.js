// @ts-check
// The schema for dialogs that show what an action will delete.

import { consolePrefix, get, post } from './api.js';

/**
 * Fetches a schema that includes every acknowledged write. Requires a quorum.
 * @returns {Promise<{ tables: any[], missing?: string[] }>} `missing` lists the parts that the node couldn't read.
 */
export async function fetchCurrentSchema() {
  // The node reads the schema from its local data, so make it catch up first.
  await post('/db/query', [`${consolePrefix}SELECT 1`], { query: { level: 'linearizable' } });
  return get('/api/v1/schema', { timeout: 30_000 });
}
