// @ts-check
// Hash routing: `#/nodes/n2?from=5` is the path ['nodes', 'n2'] with the query { from: '5' }. Routes are in the
// fragment so that they work under any base URL and can be carried over to another node.

/** @typedef {{ path: string[], query: Record<string, string> }} Place */

/** @param {string} hash @returns {Place} */
export function parse(hash) {
  const [path, query = ''] = hash.replace(/^#?\/?/, '').split(/\?(.*)/s);
  return {
    path: path.split('/').filter(Boolean).map(decode),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

/**
 * Builds the URL fragment of a route: `to('nodes', 'n2')`, `to('log', { from: 5 })`.
 * @param {...(string | Record<string, string | number | boolean | null | undefined>)} parts
 */
export function to(...parts) {
  const path = parts
    .filter(part => typeof part === 'string')
    .map(encodeURIComponent)
    .join('/');
  const query = new URLSearchParams();
  for (const part of parts) {
    for (const [name, value] of typeof part === 'object' ? Object.entries(part) : []) {
      if (value !== undefined && value !== null && value !== '' && value !== false) {
        query.set(name, String(value));
      }
    }
  }

  return `#/${path}${query.size > 0 ? `?${query}` : ''}`;
}

/** @param {string} hash The route to navigate to, adding a history entry. */
export function go(hash) {
  location.hash = hash;
}

/**
 * @param {string} hash Replaces the current history entry, such as after a filter change, so "Back" leaves the page.
 */
export function replace(hash) {
  history.replaceState(null, '', hash);
}

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
