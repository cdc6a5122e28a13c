// @ts-check
// The SQL page: an editor with the results below. Reads run immediately; writes require confirmation.

import '../sql/style.js';
import { focusHeading } from '../core/a11y.js';
import { ApiError, isCancelled, sentence } from '../core/api.js';
import { failure as failureText, heading, notice } from '../core/blocks.js';
import { h, own } from '../core/dom.js';
import { plural, span } from '../core/format.js';
import { onKey } from '../core/keys.js';
import { replace, to } from '../core/router.js';
import { stored, whenOwned } from '../core/stored.js';
import { dangerOf, targetOf } from '../sql/danger.js';
import { explain, fetchTables, knownTables, levelOf, levels, read, reading, write } from '../sql/data.js';
import { Editor } from '../sql/editor.js';
import { History } from '../sql/history.js';
import { historyList } from '../sql/historylist.js';
import { quoteName } from '../sql/keywords.js';
import { locate } from '../sql/locate.js';
import { planTree } from '../sql/plan.js';
import { Outcome, firstLine } from '../sql/result.js';
import { whyNotWrite } from '../sql/rights.js';
import { undoneByScript } from '../sql/rollbacks.js';
import { split, statementAt } from '../sql/tokens.js';

/** @typedef {import('../sql/tokens.js').Statement} Statement */

/** State that survives navigation between pages, until the console is closed. */
const kept = { allowsWrites: false };

/** @param {import('../core/page.js').Context} page */
export default function sql(page) {
  return new Desk(page);
}

class Desk {
  isLive = true;
  history = new History(stored('localStorage'));
  draft = stored('sessionStorage');
  /** @type {Outcome[]} */
  outcomes = [];
  /**
   * @type {{ text: string, more: string, sql?: string, place: import('../sql/editor.js').Place | null,
   *   canReadHere: boolean } | null}
   */
  failure = null;
  /** @type {AbortController | null} */
  running = null;
  started = 0;
  isAsked = false;
  hasHistory = matchMedia('(min-width: 1200px)').matches;

  /** @param {import('../core/page.js').Context} page */
  constructor(page) {
    this.page = page;
    this.editor = new Editor({
      label: 'SQL',
      text: '',
      tables: knownTables,
      changed: () => {
        this.isAsked = false;
        this.draft.setItem('text', this.editor.text.slice(0, 1_000_000));
        page.update();
      },
    });
    this.editor.field.addEventListener('keydown', event => {
      if ((event.ctrlKey || event.metaKey) && event.key === 'Enter') {
        event.preventDefault();
        this.run(event.shiftKey);
      }
    });
    this.tables = page.load(signal => fetchTables(signal));
    page.onLeave(() => this.running?.abort());
    page.onLeave(
      // Pressing Ctrl+Enter twice must not confirm a write; only plain Enter does.
      onKey('Ctrl+Enter', 'Run SQL', () => this.isAsked || document.querySelector('dialog[open]') || this.run()),
    );
    page.every(1000, () => this.running && page.update());
    this.moved();
    whenOwned.then(() => {
      this.editor.text ||= this.draft.getItem('text') ?? '';
      page.update();
    });
  }

  /** Loads the statement and the read level that another page passed in the URL. */
  moved() {
    const { q: text, level } = this.page.place.query;
    if (levels.some(each => each.name === level)) {
      reading.level = level;
    }

    if (text !== undefined) {
      this.editor.text = text;
      replace(to('sql'));
      focusHeading();
    }
  }

  /** The statements to run: those in the selection, or all if nothing is selected. */
  get statements() {
    const { text, selection } = this.editor;
    const from = selection?.start ?? 0;
    return split(selection ? text.slice(selection.start, selection.end) : text).map(each => ({
      ...each,
      start: each.start + from,
      end: each.end + from,
      next: each.next + from,
    }));
  }

  /** @param {boolean} [isOnlyCurrent] Whether to run only the statement at the caret. */
  async run(isOnlyCurrent = false) {
    const current = statementAt(split(this.editor.text), this.editor.field.selectionStart);
    const statements = isOnlyCurrent && current ? [current] : this.statements;
    const isWrite = statements.some(each => each.writes);
    if (this.running || statements.length === 0 || whyNotRun(statements.filter(each => each.writes)) !== null) {
      return;
    }

    if (isWrite && !this.isAsked && !kept.allowsWrites) {
      this.isAsked = true;
      this.page.update();
      requestAnimationFrame(() => document.getElementById('run')?.focus());
      return;
    }

    await this.#during(async signal => {
      this.outcomes = [];
      isWrite ? await this.#write(statements, signal) : await this.#read(statements, signal);
    }, isWrite);
    this.history.add(statements.map(each => each.sql).join(';\n'), Date.now(), this.failure === null);
    if (isWrite) {
      this.tables.reload();
    }
  }

  /** @param {(signal: AbortSignal) => Promise<void>} act @param {boolean} [isWrite] */
  async #during(act, isWrite = false) {
    const running = (this.running = new AbortController());
    this.started = Date.now();
    this.isAsked = false;
    this.failure = null;
    this.editor.mark(null);
    this.page.update();
    try {
      await act(running.signal);
    } catch (error) {
      this.failure = {
        text:
          !isCancelled(error) && !running.signal.aborted
            ? sentence(error)
            : isWrite
              ? 'Canceled. The outcome is unknown: the write may still have been applied.'
              : 'Canceled.',
        more: isWrite && isRejected(error) && !/nothing was/i.test(sentence(error)) ? 'Nothing was stored.' : '',
        place: null,
        canReadHere:
          !isWrite &&
          error instanceof ApiError &&
          error.isThere &&
          /^(0|503|504)$/.test(String(error.status)) &&
          reading.level !== 'local',
      };
    }

    this.running = null;
    this.page.update();
    // Restore focus, because the button that was pressed no longer exists.
    requestAnimationFrame(() => document.activeElement === document.body && this.editor.field.focus());
  }

  /** @param {Statement[]} statements @param {AbortSignal} signal */
  async #read(statements, signal) {
    for (const [i, statement] of statements.entries()) {
      if (/^EXPLAIN\s+QUERY\s+PLAN\s/i.test(statement.sql)) {
        await this.#explain({ ...statement, sql: statement.sql.replace(/^EXPLAIN\s+QUERY\s+PLAN\s+/i, '') }, signal);
        continue;
      }

      const result = await read(statement.sql, { level: reading.level, signal });
      if (result.error !== null && result.rows.length === 0) {
        await this.#fail(statement, result.error, signal, progressOf(i, statements.length));
        return;
      }

      this.outcomes.push(new Outcome(this.page, statement, result, reading.level));
      this.page.update();
    }
  }

  /** @param {Statement[]} statements @param {AbortSignal} signal */
  async #write(statements, signal) {
    const results = await write(
      statements.map(each => each.sql),
      { signal },
    );
    const failed = results.findIndex(each => each.error !== null);
    const undone = undoneByScript(statements);
    this.outcomes = results.slice(0, failed < 0 ? undefined : failed).map((result, i) => {
      const outcome = new Outcome(this.page, statements[i], result, reading.level);
      outcome.isRolledBack = statements[i].writes && (failed >= 0 || undone.has(i));
      return outcome;
    });
    if (failed >= 0) {
      const error = results[failed].error ?? '';
      const more = failed < statements.length ? progressOf(failed, statements.length) : 'The commit failed.';
      await this.#fail(statements[failed], error, signal, `${more} Nothing was stored.`.trim());
    }
  }

  /**
   * @param {Statement | undefined} statement The statement that failed, if the error belongs to one.
   * @param {string} message @param {AbortSignal} signal @param {string} [more] What the failure means for the script.
   */
  async #fail(statement, message, signal, more = '') {
    const errorOf = async (/** @type {string} */ sql) => (await explain(sql, signal)).error;
    const token = statement && (await locate(statement.sql, message, errorOf).catch(() => null));
    const place = statement
      ? token
        ? { start: token.start + statement.start, end: token.end + statement.start }
        : { start: statement.start, end: statement.end }
      : null;
    this.failure = { text: message, more, sql: statement?.sql, place, canReadHere: false };
    this.editor.mark(place);
  }

  /** @param {Statement} statement @param {AbortSignal} signal */
  async #explain(statement, signal) {
    const { plan, error } = await explain(statement.sql, signal);
    if (error !== undefined) {
      await this.#fail(statement, error, signal);
      return;
    }

    const outcome = new Outcome(this.page, statement, null, reading.level);
    outcome.plan = planTree(plan ?? []);
    this.outcomes.push(outcome);
  }

  showPlans() {
    const { statements } = this;
    this.#during(async signal => {
      this.outcomes = [];
      for (const statement of statements) {
        if (this.failure === null) {
          await this.#explain(
            { ...statement, sql: statement.sql.replace(/^EXPLAIN\s+(QUERY\s+PLAN\s+)?/i, '') },
            signal,
          );
        }
      }
    });
  }

  render() {
    const { page, editor, history } = this;
    return [
      heading(
        'SQL',
        h(
          'button',
          {
            type: 'button',
            'aria-expanded': this.hasHistory,
            onclick: () => {
              this.hasHistory = !this.hasHistory;
              page.update();
            },
          },
          'History',
        ),
      ),
      h(
        'div.desk',
        { class: this.hasHistory && 'with-history' },
        h(
          'div.desk-main',
          h(
            'section.panel.desk-editor',
            { 'aria-label': 'Statement' },
            own('editor', () => ({ element: editor.element })),
            this.#controls(),
          ),
          this.#failure(),
          this.outcomes.map(outcome => outcome.render()),
          this.outcomes.length === 0 && !this.failure && !this.running && this.#start(),
        ),
        this.hasHistory &&
          historyList(history, page, text => {
            editor.text = text;
            editor.field.focus();
          }),
      ),
    ];
  }

  #controls() {
    const { statements } = this;
    const writes = statements.filter(each => each.writes);
    const why = whyNotRun(writes);
    const dangers = writes.map(dangerOf).filter(each => each !== null);
    const isPart = this.editor.selection !== null;
    const name = `Run${isPart ? ' selected' : ''}${writes.length > 0 ? ' write' : ''}`;
    return [
      writes.length > 0 &&
        h(
          'div.desk-writes',
          { role: 'status' },
          why
            ? notice('warning', h('p', why))
            : h(
                'p',
                this.isAsked ? h('strong', 'Press Enter to confirm. ') : null,
                dangers.length > 0
                  ? dangers.map(danger => h('span.warning-text', `${danger} `))
                  : `${plural(writes.length, 'statement')} will modify data on every node.`,
              ),
        ),
      h(
        'div.desk-bar',
        this.running
          ? h(
              'button.danger-text',
              { key: 'cancel', type: 'button', onclick: () => this.running?.abort() },
              `Cancel (${span((Date.now() - this.started) / 1000)})`,
            )
          : h(
              writes.length > 0 ? 'button.amber' : 'button.primary',
              {
                key: 'run',
                id: 'run',
                type: 'button',
                disabled: statements.length === 0 || why !== null,
                title: 'Ctrl+Enter',
                onclick: () => {
                  this.isAsked = true;
                  this.run();
                },
              },
              name,
            ),
        h(
          'button',
          {
            type: 'button',
            disabled: statements.length === 0 || this.running !== null,
            onclick: () => this.showPlans(),
          },
          'Explain',
        ),
        writes.length > 0 && !why
          ? h(
              'label.check',
              h('input', {
                type: 'checkbox',
                checked: kept.allowsWrites,
                onchange: (/** @type {any} */ event) => {
                  kept.allowsWrites = event.target.checked;
                  this.page.update();
                },
              }),
              "Don't ask to confirm writes",
            )
          : h(
              'label.level',
              h('span', 'Consistency'),
              h(
                'select',
                {
                  value: reading.level,
                  'aria-describedby': 'level-says',
                  onchange: (/** @type {any} */ event) => {
                    reading.level = event.target.value;
                    this.page.update();
                  },
                },
                levels.map(level =>
                  h('option', { value: level.name, selected: level.name === reading.level }, level.title),
                ),
              ),
              h(
                'span.quiet.small-text',
                { id: 'level-says', class: reading.level === levels[0].name && 'unseen' },
                levelOf(reading.level).says,
              ),
            ),
      ),
    ];
  }

  #failure() {
    const failure = this.failure;
    const place = failure?.place;
    const line = place ? this.editor.text.slice(0, place.start).split('\n').length : 0;
    return (
      failure &&
      notice(
        'error',
        failureText(failure.text),
        failure.sql && h('p', h('code', firstLine(failure.sql))),
        failure.more && h('p', failure.more),
        place &&
          h(
            'button.small',
            { type: 'button', onclick: () => this.editor.select(place) },
            `Go to line ${line}`,
          ),
        failure.canReadHere &&
          h(
            'button.small',
            {
              type: 'button',
              onclick: () => {
                reading.level = 'local';
                this.run();
              },
            },
            'Retry as a stale read',
          ),
      )
    );
  }

  #start() {
    const tables = (this.tables.data ?? [])
      .filter(table => table.type === 'table' && !table.name.startsWith('sqlite_'))
      .sort((a, b) => a.name.localeCompare(b.name));
    return (
      tables.length > 0 &&
      h(
        'div.desk-start',
        h('span.quiet', 'Examples:'),
        tables.slice(0, 3).map(table => {
          const text = `SELECT * FROM ${quoteName(table.name)}`;
          return h(
            'button.small',
            {
              type: 'button',
              key: table.name,
              onclick: () => {
                this.editor.text = text;
                this.run();
              },
            },
            h('code', firstLine(text)),
          );
        }),
      )
    );
  }
}

/** Whether the node ran a write, and rejected it as a whole. @param {unknown} error */
const isRejected = error => error instanceof ApiError && error.status === 200;

/** Describes how far a script ran. @param {number} failed The failed statement's index. @param {number} total */
function progressOf(failed, total) {
  const skipped = total - failed - 1;
  return total === 1
    ? ''
    : `Statement ${failed + 1} of ${total} failed` +
        (skipped === 0 ? '.' : `, and ${plural(skipped, 'later statement')} didn't run.`);
}

/** Returns why the user can't run these writes, or null if they can. @param {Statement[]} writes */
const whyNotRun = writes =>
  writes.map(each => whyNotWrite(targetOf(each) ?? undefined)).find(each => each !== null) ?? null;
