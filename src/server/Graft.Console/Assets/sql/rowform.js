// @ts-check
// Forms that edit rows. Each form shows the generated statement, and makes no other change.

import { sentence } from '../core/api.js';
import { notice } from '../core/blocks.js';
import { ask, tell } from '../core/dialog.js';
import { h, own } from '../core/dom.js';
import { plural, size } from '../core/format.js';
import { fetchCurrentSchema } from '../core/schema.js';
import { deleteRow, differences, findRow, insertRow, rowOf, shownColumns, updateRow, withTargets } from './rows.js';
import { readChange, writeChange, writeChanges } from './data.js';
import { coloured } from './editor.js';
import { cellText } from './formats.js';
import { Guard } from './guard.js';
import { countsOf, guaranteeOf, reachOf, sentencesOf, undoOf } from './reach.js';
import { blobOf, bytesOf, guessKind, isNeverEmpty, isSame, kindOf, parse, textOf, whyOddText } from './values.js';

/**
 * @typedef {import('./rows.js').Table} Table
 * @typedef {import('./rows.js').Column} Column
 * @typedef {import('./values.js').Value} Value
 * @typedef {import('./values.js').Kind} Kind
 * @typedef {import('./rows.js').Change} Change
 * @typedef {Map<string, Value>} Row
 * @typedef {{ text: string, undo: Change[] | null }} Done A description of a change, and its undo statements.
 * @typedef {{ column: Column, text: string, kind: Kind | 'default', isFixed: boolean, file: Value | undefined }} Field
 * `isFixed`: the user chose the kind explicitly. `file`: bytes that can't be edited in a text field.
 */

const kindNames = {
  text: 'text',
  integer: 'integer',
  real: 'real',
  blob: 'blob',
  null: 'NULL',
  default: 'default',
};
const bytesShown = 256;

/** @param {Column} column @param {Value} value @returns {Field} */
function fieldOf(column, value) {
  const bytes = bytesOf(value);
  const isOpaque = bytes !== null && (bytes.length > bytesShown || kindOf(value) === 'text');
  return {
    column,
    text: isOpaque ? '' : textOf(value),
    kind: kindOf(value),
    isFixed: false,
    file: isOpaque ? value : undefined,
  };
}

/** @param {Field} field @returns {{ value?: Value, problem?: string }} */
const valueOf = field =>
  field.file !== undefined ? { value: field.file } : field.kind === 'default' ? {} : parse(field.text, field.kind);

/**
 * Returns a prompt to fix the first invalid field, or undefined if all fields are valid.
 * @param {Field[]} fields
 */
function missing(fields) {
  const field = fields.find(each => valueOf(each).problem);
  return field && `${field.text === '' ? 'Enter a value for' : 'Fix the value of'} ${field.column.name} first.`;
}

/**
 * Shows the dialog that edits a row.
 * @param {Table} table
 * @param {Row} seen
 * @param {string} [first] The column to focus first.
 * @returns {Promise<Done | null>}
 */
export async function changeRow(table, seen, first) {
  /** @type {Change[] | null} */
  let undo = null;
  const columns = shownColumns(table);
  const fields = columns.map(column => fieldOf(column, seen.get(column.name) ?? null));
  const start = firstField(columns, first);
  /** @type {string[]} Descriptions of concurrent changes to the row. */
  let others = [];
  const changes = () =>
    new Map(
      fields
        .filter(field => !field.column.generated && field.kind !== 'default')
        .flatMap(field => {
          const { value } = valueOf(field);
          return value === undefined || isSame(value, seen.get(field.column.name) ?? null)
            ? []
            : [[field.column.name, value]];
        }),
    );
  const isDone = await ask({
    title: `Edit row in ${table.name}`,
    action: 'Save changes',
    isWide: true,
    isReady: () => !missing(fields) && changes().size > 0,
    isTouched: () => changes().size > 0,
    body: update => [
      others.length > 0 &&
        notice(
          'warning',
          h(
            'p',
            `This row was modified after you loaded it: ${others.join(', ')}. `,
            "The fields you haven't edited now show the current values. ",
            'Save again to apply your changes.',
          ),
        ),
      form(fields, update, start),
      statement(
        missing(fields) ?? (changes().size > 0 ? updateRow(table, seen, changes()) : 'No changes yet.'),
        whyAsSeen,
      ),
    ],
    act: async signal => {
      const result = await writeChange(updateRow(table, seen, changes()), signal);
      if (result.changed === 0) {
        const now = await rowNow(table, seen);
        others = differences(seen, now).map(
          name =>
            `${name} changed from ${cellText(seen.get(name) ?? null, 40)} to ${cellText(now.get(name) ?? null, 40)}`,
        );
        const mine = changes();
        seen = now;
        for (const [i, field] of fields.entries()) {
          if (!mine.has(field.column.name)) {
            fields[i] = fieldOf(field.column, now.get(field.column.name) ?? null);
          }
        }

        throw new Error(
          others.length > 0
            ? "The row wasn't updated."
            : "The row wasn't updated. A trigger on this table may have prevented the update.",
        );
      }

      tell('Updated 1 row');
      // The stored values may differ from those sent, for example because of a trigger.
      const now = await rowNow(table, new Map([...seen, ...changes()])).catch(() => null);
      const before = new Map([...changes().keys()].map(name => [name, seen.get(name) ?? null]));
      undo = now && [updateRow(table, now, before)];
    },
  });
  return isDone ? { text: 'Row updated.', undo } : null;
}

/**
 * Chooses the field to focus first. Avoids generated columns and keys, which other rows may reference, if possible.
 * @param {Column[]} columns @param {string} [wanted]
 */
export function firstField(columns, wanted) {
  const open = columns.filter(column => column.key === 0 && !column.generated);
  return (open.find(column => column.name === wanted) ?? open[0])?.name ?? wanted;
}

/** Reads the current values of a row. @param {Table} table @param {Row} seen */
async function rowNow(table, seen) {
  const {
    rows: [row],
  } = await readChange(findRow(table, seen), { level: 'linearizable' });
  if (!row) {
    throw new Error('This row was deleted after you loaded it.');
  }

  return rowOf(table, row);
}

/** Shows the dialog that adds a row. @param {Table} table @returns {Promise<Done | null>} */
export async function addRow(table) {
  const fields = shownColumns(table).map(column => {
    const needsValue = column.not_null && column.default === null && !isNumbered(table, column);
    return /** @type {Field} */ ({
      column,
      text: '',
      kind: needsValue ? guessKind('', column.type, 'text') : 'default',
      isFixed: false,
      file: undefined,
    });
  });
  const values = () =>
    new Map(
      fields
        .filter(field => !field.column.generated)
        .flatMap(field => {
          const { value } = valueOf(field);
          return value === undefined ? [] : [[field.column.name, value]];
        }),
    );
  const isDone = await ask({
    title: `Add a row to ${table.name}`,
    action: 'Add row',
    isWide: true,
    isReady: () => !missing(fields),
    isTouched: () => fields.some(field => field.text !== '' || field.file !== undefined),
    body: update => [
      form(fields, update, undefined, table),
      statement(missing(fields) ?? insertRow(table, values())),
    ],
    act: async signal => {
      await writeChange(insertRow(table, values()), signal);
      tell('Added 1 row');
    },
  });
  return isDone ? { text: 'Row added.', undo: null } : null;
}

/**
 * Whether SQLite assigns the column's value automatically, as the next rowid.
 * @param {Table} table
 * @param {Column} column
 */
const isNumbered = (table, column) =>
  column.key === 1 &&
  column.type.toUpperCase() === 'INTEGER' &&
  !table.without_rowid &&
  table.columns.filter(each => each.key > 0).length === 1;

/**
 * Finds the rows that a deletion would affect now. Neither the page's schema nor its consistency level is used, because
 * a row that this check misses is deleted without a warning, and can't be restored.
 * @param {Table} table
 * @param {Row} seen
 * @param {Guard} [guard] Records what was read.
 * @returns {Promise<import('./reach.js').Reach>}
 */
async function findAffectedRows(table, seen, guard = new Guard()) {
  try {
    const { tables, missing } = await fetchCurrentSchema();
    const needed = missing?.find(part => /^(table columns|foreign keys)/.test(part));
    if (needed) {
      throw new Error(`The node couldn't read the ${needed}.`);
    }

    guard.watchForeignKeys(tables);
    return await reachOf(table, seen, withTargets(tables), (query, rowsMax, other) =>
      guard.read(other, query, rowsMax, each => readChange(each, { rowsMax, level: 'linearizable', seconds: 5 })),
    );
  } catch (error) {
    return { deleted: [{ table, row: seen }], detached: [], preventing: [], isWhole: false, failure: sentence(error) };
  }
}

/**
 * Shows the dialog that deletes a row, listing the other affected rows first.
 * @param {Table} table
 * @param {Row} seen
 * @returns {Promise<Done | null>}
 */
export async function removeRow(table, seen) {
  /** @type {import('./reach.js').Reach | null} */
  let found = null;
  let isAsked = false;
  const isDone = await ask({
    title: `Delete this row from ${table.name}?`,
    action: () => (found && found.deleted.length > 1 ? `Delete ${rowsOf(found)}` : 'Delete this row'),
    isDangerous: true,
    isWide: true,
    isReady: () => found !== null,
    body: update => {
      if (!isAsked) {
        isAsked = true;
        findAffectedRows(table, seen).then(reach => {
          found = reach;
          update();
        });
      }

      return [
        found === null
          ? h('p.quiet', 'Checking for referencing rows…')
          : sentencesOf(found).map(text => notice('warning', h('p', text))),
        found?.failure && h('p.quiet', found.failure),
        statement(deleteRow(table, seen), found ? `${whyAsSeen} ${guaranteeOf(found)}` : whyAsSeen),
      ];
    },
    act: async signal => {
      const before = found;
      const guard = new Guard();
      found = await findAffectedRows(table, seen, guard);
      if (before && sentencesOf(before).join() !== sentencesOf(found).join()) {
        throw new Error('Nothing was deleted, because a second check had a different result. Review it and try again.');
      }

      const result = await writeChange(guard.protect(deleteRow(table, seen)), signal);
      if (result.changed === 0) {
        const names = differences(seen, await rowNow(table, seen));
        found = await findAffectedRows(table, seen);
        throw new Error(
          names.length > 0
            ? `The row wasn't deleted, because it was modified after you loaded it (${names.join(', ')}).`
            : "The row wasn't deleted, because the referencing rows have just changed, or a trigger prevented it. " +
                'Review the deletion and try again.',
        );
      }

      tell(`Deleted ${rowsOf(found)}`);
    },
  });
  const reach = /** @type {import('./reach.js').Reach | null} */ (found);
  return isDone && reach
    ? {
        text: reach.deleted.length > 1 ? `Deleted ${countsOf(reach.deleted)}.` : 'Row deleted.',
        undo: undoOf(reach),
      }
    : null;
}

/** @param {import('./reach.js').Reach} reach */
const rowsOf = ({ deleted, isWhole }) =>
  `${isWhole || deleted.length === 1 ? '' : 'at least '}${plural(deleted.length, 'row')}`;

/** Shows the dialog that undoes the last change. @param {Change[]} undo @returns {Promise<Done | null>} */
export async function undoChanges(undo) {
  let left = 0;
  const isDone = await ask({
    title: 'Undo the last change?',
    action: 'Undo change',
    isWide: true,
    body: () => [
      undo.slice(0, undoShown).map(change => statement(change)),
      undo.length > undoShown && h('p.quiet', `And ${plural(undo.length - undoShown, 'more statement')}.`),
    ],
    act: async signal => {
      left = (await writeChanges(undo, signal)).filter(result => result.changed === 0).length;
      if (left === undo.length) {
        throw new Error('Nothing was undone, because the row has been modified since your change.');
      }

      tell('Change undone');
    },
  });
  const but = left > 0 ? ` Skipped ${plural(left, 'row')} modified since your change.` : '';
  return isDone ? { text: `Change undone.${but}`, undo: null } : null;
}

/** The maximum number of undo statements displayed. */
const undoShown = 5;

const whyAsSeen = 'The WHERE clause ensures that nothing happens if the row was modified after you loaded it.';

/**
 * @param {Change | string} change A string explains why there is no statement yet.
 * @param {string} [note]
 */
const statement = (change, note) =>
  h(
    'div.statement',
    h('h3', 'Statement'),
    typeof change === 'string'
      ? h('p.quiet', change)
      : [own(change.text, () => ({ element: coloured(change.text) })), note && h('p.quiet.small-text', note)],
  );

/**
 * @param {Field[]} fields
 * @param {() => void} update
 * @param {string} [first]
 * @param {Table} [added] The table, if the row is new.
 */
function form(fields, update, first, added) {
  return h(
    'div.row-form',
    fields.map(field => {
      const { column } = field;
      const id = `field-${fields.indexOf(field)}`;
      const problem =
        field.text === ''
          ? undefined
          : (valueOf(field).problem ?? (field.kind === 'text' ? whyOddText(field.text, column.type) : undefined));
      return h(
        'div.row-field',
        { key: column.name, class: problem && 'wrong' },
        h(
          'label',
          { for: id },
          column.name,
          h('span.quiet', ` ${column.type.toLowerCase()}${column.key > 0 ? ' · key' : ''}`),
        ),
        column.generated
          ? h('output', { id }, 'generated')
          : [input(field, id, update, column.name === first, added), kindList(field, update, added)],
        problem && h('p.error-text.small-text', problem),
      );
    }),
  );
}

/**
 * @param {Field} field
 * @param {string} id
 * @param {() => void} update
 * @param {boolean} isFirst
 * @param {Table} [added]
 */
function input(field, id, update, isFirst, added) {
  if (field.file !== undefined || field.kind === 'blob') {
    return bytesInput(field, id, update);
  }

  const { column } = field;
  const isLong = field.text.length > 60 || field.text.includes('\n');
  const placeholder =
    field.kind === 'null'
      ? 'NULL'
      : field.kind === 'default'
        ? (column.default ?? (added && isNumbered(added, column) ? 'auto-generated' : 'NULL'))
        : valueOf(field).problem
          ? 'required'
          : field.kind === 'text'
            ? 'empty string'
            : '';
  return h(isLong ? 'textarea' : 'input', {
    id,
    placeholder,
    value: field.text,
    rows: isLong ? 4 : undefined,
    autocomplete: 'off',
    spellcheck: 'false',
    autofocus: isFirst,
    created: (/** @type {HTMLElement} */ element) => isFirst && requestAnimationFrame(() => element.focus()),
    oninput: (/** @type {any} */ event) => {
      field.text = event.target.value;
      if (field.text === '' && isNeverEmpty(column.type) && !column.not_null) {
        field.kind = 'null';
      } else if (!field.isFixed || field.kind === 'null' || field.kind === 'default') {
        field.kind = guessKind(field.text, column.type, field.kind === 'default' ? 'null' : field.kind);
      }

      update();
    },
  });
}

/** @param {Field} field @param {string} id @param {() => void} update */
function bytesInput(field, id, update) {
  const bytes = field.file === undefined ? null : bytesOf(field.file);
  return h(
    'div.bytes',
    { key: 'bytes' },
    bytes
      ? h('span', { id }, size(bytes.length))
      : h('input', {
          id,
          value: field.text,
          placeholder: '00ff…',
          autocomplete: 'off',
          spellcheck: 'false',
          oninput: (/** @type {any} */ event) => {
            field.text = event.target.value;
            update();
          },
        }),
    h('input', {
      type: 'file',
      'aria-label': `Load ${field.column.name} from a file`,
      onchange: async (/** @type {any} */ event) => {
        const [file] = event.target.files;
        if (file) {
          field.file = blobOf(new Uint8Array(await file.arrayBuffer()));
          update();
        }
      },
    }),
  );
}

/** @param {Field} field @param {() => void} update @param {Table} [added] */
function kindList(field, update, added) {
  const kinds = /** @type {(Kind | 'default')[]} */ ([
    'text',
    'integer',
    'real',
    'blob',
    ...(field.column.not_null ? [] : ['null']),
    ...(added ? ['default'] : []),
  ]);
  return h(
    'select',
    {
      'aria-label': `Type of ${field.column.name}`,
      onchange: (/** @type {any} */ event) => {
        field.kind = event.target.value;
        field.isFixed = true;
        field.file = undefined;
        field.text = field.kind === 'null' || field.kind === 'default' ? '' : field.text;
        update();
      },
    },
    kinds.map(kind => h('option', { key: kind, value: kind, selected: kind === field.kind }, kindNames[kind])),
  );
}
