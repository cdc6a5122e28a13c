// @ts-check
// The application page under graft run: where the application runs, its restarts, its data and its output.

import { callForText, chooseDatabase, chosenDatabase, get } from '../core/api.js';
import { command, heading, notice, panel, pending, table } from '../core/blocks.js';
import { h } from '../core/dom.js';
import { count, plural, size, span } from '../core/format.js';
import { has, live } from '../core/live.js';
import { to } from '../core/router.js';

/**
 * @typedef {{ id: string, name: string | null, address: string | null, state: string | null, restarts: number | null,
 *   last_failure: string | null, last_failure_seconds_ago: number | null, pending_bytes: number | null,
 *   file_problem: string | null, notes: string[] }} Machine
 * @typedef {{ name: string, bytes: number | null }} Database
 * @typedef {{ files: number, bytes: number, reach_seconds: number | null, retention_seconds: number,
 *   awaits_restore: boolean }} Trash
 * @typedef {{ name: string, leader: string | null, nodes: Machine[], databases?: Database[],
 *   default_database?: string | null, directories?: string[], entries?: number, bytes?: number,
 *   restoring?: boolean, trash?: Trash }} Application
 */

/** @type {Record<string, string>} */
const states = {
  standby: 'Standby',
  waiting: 'Waiting',
  starting: 'Starting',
  up: 'Up',
  failing: 'Failing',
  maintenance: 'Maintenance',
  unreachable: 'Unreachable',
};

/** @param {Machine} machine */
const nameOf = machine => machine.name ?? machine.address ?? machine.id;

/**
 * Summarizes the application's state in the whole cluster.
 * @param {Application} application
 * @returns {['error' | 'warning' | 'ok', string]}
 */
export function summary({ name, nodes, restoring, trash }) {
  /** @param {string} state */
  const find = state => nodes.find(machine => machine.state === state);
  const [up, maintenance, starting, failing] = ['up', 'maintenance', 'starting', 'failing'].map(find);
  const waiting = find('waiting');
  if (trash?.awaits_restore && !maintenance) {
    return ['error', `${name} is stopped, because files were deleted from outside. Run graft restore --deleted.`];
  }

  return up
    ? ['ok', `${name} is running on ${nameOf(up)}.`]
    : maintenance
      ? ['warning', `${name} is stopped for maintenance on ${nameOf(maintenance)}.`]
      : restoring
        ? ['error', `${name} is stopped, because a restore was interrupted. Repeat graft restore.`]
        : starting
          ? ['warning', `${name} is starting on ${nameOf(starting)}.`]
          : failing
            ? ['error', `${name} is failing on ${nameOf(failing)}. ${failing.last_failure ?? ''}`.trim()]
            : waiting
              ? ['error', `${name} can't start yet on ${nameOf(waiting)}. The reason is below.`]
              : ['error', `${name} is not running on any reachable machine.`];
}

/**
 * Describes the deleted files that the cluster keeps.
 * @param {Trash} trash
 */
export function describeTrash({ files, bytes, reach_seconds: reach, retention_seconds: retention }) {
  const contents = files > 0 ? `${plural(files, 'file')}, ${size(bytes)}, reaches back ${span(reach ?? 0)}` : 'empty';
  return `${contents} (${retention > 0 ? `kept for up to ${span(retention)}` : 'turned off'})`;
}

/** @type {import('../core/page.js').Create} */
export default function application(page) {
  /** The machine whose output is shown, or empty for the one that runs the application. */
  let shown = '';
  const loaded = page.load(signal => get('/api/v1/program', { signal }));
  const output = page.load(async signal =>
    has('admin')
      ? callForText('GET', '/api/v1/program/output', { signal, query: { node: shown || null } })
      : null,
  );
  page.poll(3000, loaded);
  page.poll(3000, output);

  /** @param {Machine[]} nodes */
  const outputPanel = nodes =>
    panel(
      'Output',
      h(
        'div.filters',
        h(
          'select',
          {
            'aria-label': 'Machine',
            onchange: (/** @type {any} */ event) => {
              shown = event.target.value;
              output.data = null;
              output.reload();
            },
          },
          h('option', { value: '', selected: shown === '' }, 'Current machine'),
          nodes.map(each => h('option', { key: each.id, value: each.id, selected: shown === each.id }, nameOf(each))),
        ),
      ),
      pending(output),
      output.data === ''
        ? h('p.quiet', 'No output on this machine. Output that goes to a terminal is not recorded.')
        : output.data &&
            h('div.output', { tabindex: 0, role: 'region', 'aria-label': 'Recent output' }, h('pre', output.data)),
    );

  return {
    render() {
      /** @type {Application | null} */
      const all = loaded.data;
      if (live.login !== null && !live.login.application) {
        return [heading('Application'), notice('info', 'This cluster was not started with graft run.')];
      }

      const [level, text] = all ? summary(all) : [];
      return [
        heading('Application'),
        pending(loaded),
        all && [
          level && notice(level, h('p', { role: 'status' }, text)),
          all.nodes.map(machine => [
            machine.file_problem && notice('error', `${nameOf(machine)}: ${machine.file_problem}`),
            machine.notes.map(note => notice('warning', `${nameOf(machine)}: ${note}`)),
          ]),
          machines(all.nodes),
          all.databases && data(all, all.databases),
          has('admin') && outputPanel(all.nodes),
        ],
      ];
    },
  };
}

/** @param {Machine[]} nodes */
function machines(nodes) {
  return panel(
    'Machines',
    table({
      label: 'Machines',
      rows: nodes,
      key: machine => machine.id,
      columns: [
        { name: 'Node', cell: machine => h('a', { href: to('nodes', machine.id) }, nameOf(machine)) },
        {
          name: 'State',
          cell: ({ state }) =>
            h(
              'span',
              { class: (state === 'failing' || state === 'unreachable') && 'error-text' },
              state === null ? 'No application' : (states[state] ?? state),
            ),
        },
        { name: 'Restarts', isNumber: true, cell: machine => count(machine.restarts) },
        {
          name: 'Pending files',
          isNumber: true,
          isExtra: true,
          title: 'Changes to files that are not replicated yet',
          cell: machine => size(machine.pending_bytes),
        },
        {
          name: 'Last failure',
          isWide: true,
          cell: ({ last_failure: reason, last_failure_seconds_ago: seconds }) =>
            reason === null ? '–' : [reason, seconds !== null && h('span.quiet', ` (${span(seconds)} ago)`)],
        },
      ],
    }),
  );
}

/** @param {Application} all @param {Database[]} databases */
function data(all, databases) {
  const current = chosenDatabase() ?? all.default_database;

  /** @param {Database} database */
  const browse = ({ name }) => {
    // The data pages cache the schema, so they need a fresh start.
    chooseDatabase(name);
    location.hash = to('schema');
    location.reload();
  };

  return panel(
    'Replicated data',
    h(
      'dl.facts',
      h('dt', 'Directories'),
      h('dd', all.directories?.length ? all.directories.join(', ') : 'none'),
      h('dt', 'Total'),
      h('dd', `${plural(all.entries ?? 0, 'entry', 'entries')}, ${size(all.bytes)}`),
      all.trash && [h('dt', 'Trash'), h('dd', describeTrash(all.trash))],
    ),
    table({
      label: 'Databases',
      rows: databases,
      key: database => database.name,
      empty: 'The application has not written to a database yet.',
      columns: [
        {
          name: 'Database',
          isWide: true,
          cell: ({ name }) => [name, name === current && [' ', h('span.tag', 'shown in the data pages')]],
        },
        { name: 'Size', isNumber: true, cell: ({ bytes }) => (bytes === null ? 'not created yet' : size(bytes)) },
        {
          name: '',
          cell: database =>
            database.bytes !== null &&
            h(
              'button.small',
              { type: 'button', 'aria-label': `Browse ${database.name}`, onclick: () => browse(database) },
              'Browse',
            ),
        },
      ],
    }),
    h('p.quiet', 'The databases are read-only in the console. To change one, use graft exec:'),
    command(`graft exec -- sqlite3 ${current ?? 'DATABASE'}`),
  );
}
