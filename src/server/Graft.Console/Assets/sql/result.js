// @ts-check
// Renders a statement's result: a grid of rows, a count of changes, a query plan or an error.

import { sentence } from '../core/api.js';
import { notice } from '../core/blocks.js';
import { h, own } from '../core/dom.js';
import { count, latency, plural } from '../core/format.js';
import { has } from '../core/live.js';
import { to } from '../core/router.js';
import { cellBar, showValue } from './cell.js';
import { allRows, levelOf, read } from './data.js';
import { exportMenus } from './export.js';
import { Grid } from './grid.js';
import { planTree } from './plan.js';

/**
 * @typedef {import('./data.js').Result} Result
 * @typedef {import('./tokens.js').Statement} Statement
 * @typedef {import('./plan.js').Step} Step
 */

const rowsMax = 1000;

let outcomes = 0;

/** An executed statement and the view of its result. */
export class Outcome {
  key = ++outcomes;
  grid = new Grid();
  isBusy = false;
  /** The number of rows that were requested. A result with fewer has reached the size limit, or is complete. */
  requested = rowsMax;
  isRolledBack = false;
  /** @type {Step[] | null} */
  plan = null;

  /**
   * @param {import('../core/page.js').Context} page
   * @param {Statement} statement
   * @param {Result | null} result
   * @param {string} level
   */
  constructor(page, statement, result, level) {
    Object.assign(this, { page, statement, result, level });
    this.page = page;
    this.statement = statement;
    this.result = result;
    this.level = level;
  }

  /** Loads more rows. Reruns the whole query, so that the rows are consistent with each other. @param {number} most */
  async more(most) {
    this.isBusy = true;
    this.page.update();
    try {
      const result = await read(this.statement.sql, { level: this.level, rowsMax: most, signal: this.page.signal });
      this.requested = result.error === null ? most : this.requested;
      this.result = result.error === null ? result : { .../** @type {Result} */ (this.result), error: result.error };
    } catch (error) {
      if (!this.page.signal.aborted) {
        this.result = { .../** @type {Result} */ (this.result), error: sentence(error) };
      }
    }

    this.isBusy = false;
    this.page.update();
  }

  render() {
    return this.plan
      ? planView(this.statement, this.plan)
      : this.result?.columns.length
        ? this.#rows(this.result)
        : this.#change();
  }

  /** @param {Result} result */
  #rows(result) {
    const { columns, rows, hasMore } = result;
    const title = `${hasMore ? 'First ' : ''}${plural(rows.length, 'row')}${this.isRolledBack ? ', rolled back' : ''}`;
    const cell = this.grid.cell;
    const value = rows[cell.row]?.[cell.column];
    this.grid.show({
      label: `Result: ${firstLine(this.statement.sql)}`,
      columns: columns.map(name => ({ name })),
      rows,
      moved: () => this.page.update(),
      opened: ({ row, column }) => showValue(columns[column], rows[row][column]),
    });
    const next = Math.min(allRows, Math.max(rowsMax, rows.length) * 10);
    return h(
      'section.panel.result',
      { key: this.key, 'aria-label': `Result: ${title}` },
      h(
        'header.panel-head',
        h('h2', title),
        this.#facts(result),
        h(
          'div.result-actions',
          hasMore &&
            rows.length === this.requested &&
            rows.length < allRows &&
            h(
              'button.small',
              { type: 'button', disabled: this.isBusy, onclick: () => this.more(next) },
              this.isBusy ? 'Loading…' : `Load up to ${count(next)}`,
            ),
          exportMenus(tableOf(this.statement.sql), { columns, rows }, async () =>
            hasMore ? read(this.statement.sql, { level: this.level, rowsMax: allRows }) : result,
          ),
        ),
      ),
      result.error && notice('error', h('p', { role: 'alert' }, result.error)),
      rows.length > 0 && own(`grid ${this.key}`, () => this.grid.place()),
      value !== undefined && cellBar(columns[cell.column], value),
    );
  }

  #change() {
    const changed = this.result?.changed;
    return h(
      'section.panel.result',
      { key: this.key, 'aria-label': 'Result' },
      h(
        'header.panel-head',
        h('h2', this.isRolledBack ? 'Rolled back' : changed ? `${plural(changed, 'row')} affected` : 'Done'),
        this.result && this.#facts(this.result),
      ),
      h('code.quiet.one-line', firstLine(this.statement.sql)),
    );
  }

  /** @param {Result} result */
  #facts({ took, began, index }) {
    const isWrite = this.statement.writes;
    const parts = [
      latency(took / 1000) +
        (took - began > 20 ? `, including ${latency((took - began) / 1000)} to fetch rows` : ''),
      !isWrite && levelOf(this.level).title.toLowerCase(),
    ].filter(Boolean);
    return h(
      'span.quiet.small-text',
      parts.join(' · '),
      index && [
        ' · ',
        isWrite && has('admin')
          ? h('a', { href: to('log', { from: index }) }, `log index ${count(Number(index))}`)
          : `log index ${count(Number(index))}`,
      ],
    );
  }
}

/** @param {string} sql */
export function firstLine(sql) {
  const line = sql
    .split('\n')
    .map(each => each.trim())
    .filter(each => each)
    .join(' ');
  return line.length > 160 ? `${line.slice(0, 160)}…` : line;
}

/** Returns the first table that a query reads, for use in file names. @param {string} sql */
const tableOf = sql => /\bfrom\s+("[^"]+"|\w+)/i.exec(sql)?.[1].replaceAll('"', '') ?? 'result';

/** @type {Record<import('./plan.js').Badge, string>} */
const badges = { scan: 'full scan', search: 'index', sort: 'sort', build: 'temporary', none: '' };

/** @param {Statement} statement @param {Step[]} steps */
function planView(statement, steps) {
  const isSlow = steps.length > 0 && JSON.stringify(steps).includes('"scan"');
  return h(
    'section.panel.result',
    { 'aria-label': 'Query plan' },
    h('header.panel-head', h('h2', 'Query plan'), h('code.quiet.one-line', firstLine(statement.sql))),
    steps.length > 0 ? planList(steps) : h('p.quiet', 'This statement has no query plan.'),
    isSlow &&
      h(
        'p.quiet.small-text',
        'A full scan gets slower as the table grows. Consider an index on the columns in the WHERE or ON clause.',
      ),
  );
}

/** @param {Step[]} steps @returns {import('../core/dom.js').Child} */
export function planList(steps) {
  return h(
    'ul.plan',
    steps.map((step, i) =>
      h(
        'li',
        { key: i },
        badges[step.badge] && h('span.badge', { class: step.badge }, badges[step.badge]),
        h('code', step.detail),
        step.meaning && h('span.quiet.plan-meaning', step.meaning),
        step.steps.length > 0 && planList(step.steps),
      ),
    ),
  );
}

/** Builds a tree from the rows of a query plan. @param {{ id: number, parent: number, detail: string }[]} rows */
export const treeOf = planTree;
