// @ts-check
// Draws the members in a ring at stable positions. A node's shape shows the role, and the border shows reachability.

import { h } from '../core/dom.js';
import { nodeName } from '../core/format.js';
import { to } from '../core/router.js';
import { roleOf, stateOf } from './health.js';

const width = 340;
const height = 224;

/** @param {number} i @param {number} count @returns {[number, number]} */
export function placeOf(i, count) {
  const angle = (2 * Math.PI * i) / count - Math.PI / 2;
  return count === 1
    ? [width / 2, height / 2 - 8]
    : [width / 2 + 118 * Math.cos(angle), height / 2 + (count === 3 ? 14 : 0) + 66 * Math.sin(angle)];
}

/** @param {import('../core/live.js').Cluster} cluster */
export function topology({ nodes }) {
  const leader = nodes.findIndex(node => node.leads);
  return h(
    'svg.topology',
    { viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'Cluster topology' },
    leader >= 0 &&
      nodes.map((node, i) => {
        const [[x1, y1], [x2, y2]] = [placeOf(leader, nodes.length), placeOf(i, nodes.length)];
        return (
          i !== leader &&
          h(node.reachable ? 'line.link' : 'line.link.cut', { key: `link ${node.id}`, x1, y1, x2, y2 })
        );
      }),
    nodes.map((node, i) => point(node, placeOf(i, nodes.length))),
  );
}

/** @param {import('../core/live.js').Member} node @param {[number, number]} place */
function point(node, [x, y]) {
  const role = roleOf(node);
  const name = nodeName(node);
  // Keep the distinctive part: the start of a name, or the end of an address.
  const short = name.length <= 16 ? name : /^[\d[]/.test(name) ? `…${name.slice(-15)}` : `${name.slice(0, 15)}…`;
  return h(
    `a.point.${node.reachable ? 'up' : 'down'}.${role}`,
    { key: node.id, href: to('nodes', node.id), 'aria-label': `${name}, ${role}, ${stateOf(node)}` },
    role === 'learner' || role === 'witness'
      ? h('rect.body', { x: x - 15, y: y - 15, width: 30, height: 30, rx: 7 })
      : h('circle.body', { cx: x, cy: y, r: 17 }),
    role === 'leader' && h('circle.halo', { cx: x, cy: y, r: 22 }),
    !node.reachable
      ? h('path.cross', { d: `M${x - 5} ${y - 5}l10 10m0-10-10 10` })
      : role === 'leader' && h('path.star', { d: star(x, y) }),
    h('text', { x, y: y < height / 3 ? y - 28 : y + 38, 'text-anchor': 'middle' }, short),
  );
}

/** @param {number} x @param {number} y */
function star(x, y) {
  const corners = Array.from({ length: 10 }, (_, i) => {
    const [angle, radius] = [(Math.PI * i) / 5 - Math.PI / 2, i % 2 === 0 ? 8.5 : 3.8];
    return `${(x + radius * Math.cos(angle)).toFixed(1)} ${(y + radius * Math.sin(angle)).toFixed(1)}`;
  });
  return `M${corners.join('L')}Z`;
}
