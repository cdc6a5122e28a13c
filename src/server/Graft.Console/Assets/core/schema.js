// @ts-check
// The schema for dialogs that show what an action will delete.

import { get } from './api.js';

/**
 * Fetches a schema that includes every acknowledged write. Requires a quorum.
 * @returns {Promise<{ tables: any[], missing?: string[] }>} `missing` lists the parts that the node couldn't read.
 */
export function fetchCurrentSchema() {
  return get('/api/v1/schema', { timeout: 30_000 });
}
