// @ts-check
// Lets the user continue on another node when the node that serves this page fails.

import { ApiError, post } from '../core/api.js';
import { h } from '../core/dom.js';
import { nodeName, span } from '../core/format.js';
import { age, live, servingNode } from '../core/live.js';
import { to } from '../core/router.js';

const renewal = 120000;
const patience = 3;

/** @type {string | null} A single-use login token for another node. */
let link = null;

/** Keeps a fresh login link for other nodes, because this node can't issue one after a failure. */
export function keepLink() {
  let owner = live.login;
  let due = 0;
  setInterval(async () => {
    if (owner !== live.login) {
      [owner, link, due] = [live.login, null, 0];
    }

    if (owner?.required && owner.name !== null && live.state === 'live' && Date.now() >= due) {
      due = Date.now() + renewal;
      try {
        link = (await post('/api/v1/login/link')).link;
      } catch (error) {
        if (error instanceof ApiError && (error.status === 0 || error.status >= 500)) {
          due = 0; // The node may be about to fail, so keep the previous link.
        } else {
          link = null;
        }
      }
    }
  }, 2000);
}

/** @param {string} address The node on which to open the same route. */
export function placeAt(address, hash = location.hash) {
  const place = hash.replace(/^#/, '') || '/';
  const target = link ? to('login', { t: link, to: place }) : `#${place}`;
  return `${location.protocol}//${address}${location.pathname}${location.search}${target}`;
}

/** Renders the banner shown while the serving node is unresponsive; null otherwise. */
export function handOver() {
  if (live.state === 'connecting' || age() < patience || live.heard === 0) {
    return live.refusal ? h('div.hand-over', { role: 'status' }, h('p', live.refusal)) : null;
  }

  const self = servingNode();
  const others = (live.cluster?.nodes ?? [])
    .filter(node => node.id !== self?.id && node.address)
    .sort(
      (a, b) => Number(b.reachable) - Number(a.reachable) || Number(b.role === 'voter') - Number(a.role === 'voter'),
    );
  return h(
    'div.hand-over',
    { role: 'alert' },
    h(
      'p',
      h('strong', `${self ? nodeName(self) : location.host} is not responding.`),
      ` The data on this page is ${span(Math.floor(age()))} old. Reconnecting…`,
    ),
    others.length > 0 &&
      h(
        'div.actions',
        others
          .slice(0, 3)
          .map((node, i) =>
            h(
              i === 0 ? 'a.button.primary' : 'a.button',
              { key: node.id, href: placeAt(/** @type {string} */ (node.address)) },
              `Switch to ${nodeName(node)}`,
            ),
          ),
      ),
  );
}
