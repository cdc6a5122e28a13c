// @ts-check
// How to connect to the cluster from .NET, Python, Go, a libSQL client and curl.

import { databaseFlag, namedDatabase } from '../core/api.js';
import { command, panel } from '../core/blocks.js';
import { h } from '../core/dom.js';

/**
 * Returns each kind of client with the text to copy. Credentials appear only as placeholders.
 * @param {Pick<import('../core/live.js').Member, 'address' | 'role'>[]} nodes
 * @param {{ page: string, usesTls: boolean, privateCa?: boolean, needsLogin: boolean }} access `usesTls` and
 * `privateCa` describe the nodes' own port, which the drivers connect to. HTTP clients use the URL of the `page`,
 * which may be a proxy's.
 * @returns {[string, string][]}
 */
export function connections(nodes, { page, usesTls, privateCa, needsLogin }, database = namedDatabase) {
  const { origin, pathname, protocol, port } = new URL(database ? `../dev/${database}/` : '..', page);
  const base = origin + pathname.replaceAll("'", '%27');
  const hosts = nodes.filter(node => node.address && node.role !== 'witness').map(node => node.address);
  const target = `Host=${hosts.join(',')}${database ? `;Database=${database}` : ''}`;
  const tls = privateCa ? ';Certificate Authority=ca.pem' : usesTls ? ';TLS=True' : '';
  const options = privateCa ? '?ca=ca.pem' : usesTls ? '?tls=true' : '';
  const url = `graft://${hosts.join(',')}${database ? `/${database}` : ''}${options}`;
  const connect = `connect(${JSON.stringify(url)}${needsLogin ? ', token="TOKEN"' : ''})`;
  const access = [privateCa ? '"ca": "ca.pem"' : usesTls && '"tls": True', needsLogin && '"token": "TOKEN"'];
  const django = `"NAME": "${database || 'default'}", "OPTIONS": {${access.filter(Boolean).join(', ')}}`;
  // A page on another port comes from a proxy, which has its own certificate.
  const needsCa = privateCa && protocol === 'https:' && hosts.some(host => host?.endsWith(`:${port || 443}`));
  const flags = `${needsCa ? '--cacert ca.pem ' : ''}${needsLogin ? "-H 'Authorization: Bearer TOKEN' " : ''}`;
  /** @type {[string, string][]} */
  const trust = needsCa ? [['Node.js', 'export NODE_EXTRA_CA_CERTS=ca.pem']] : [];
  return [
    ['.NET', `${target}${tls}${needsLogin ? ';Token=TOKEN' : ''}`],
    ['Python', `graft.${connect}`],
    ['asyncio', `await graft.aio.${connect}`],
    ['Django', `"ENGINE": "graft.django", "HOST": ${JSON.stringify(hosts.join(','))}, ${django}`],
    ['Go', `sql.Open("graft", ${JSON.stringify(needsLogin ? url.replace('//', '//:TOKEN@') : url)})`],
    ['libSQL', pathname === '/' ? origin : base],
    ...trust,
    ['HTTP', `curl ${flags}-d '["SELECT 1"]' '${base}db/query'`],
  ];
}

/** @param {Parameters<typeof connections>[0]} nodes @param {Parameters<typeof connections>[1]} access */
export function connectPanel(nodes, access) {
  return panel(
    'Connect',
    h(
      'dl.facts.connect',
      connections(nodes, access).map(([client, text]) => [h('dt', client), h('dd', command(text))]),
    ),
    access.privateCa &&
      h('p.quiet', 'Copy the CA certificate, ', h('code', 'ca.pem'), ', from a node to the machine of each client.'),
    access.needsLogin &&
      h(
        'p.quiet',
        'Get a TOKEN with ',
        h('code', `graft token create USER${databaseFlag}`),
        '. A libSQL client takes it as authToken.',
      ),
  );
}
