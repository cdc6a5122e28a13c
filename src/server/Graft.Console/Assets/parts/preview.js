// @ts-check
import { sentence } from '../core/api.js';

/**
 * The dry run of a change. It is repeated until the change is allowed, because an obstacle such as an election or a
 * slow member is often temporary. An allowed plan is kept, so that users confirm the plan that they have read.
 * @template T
 */
export class Preview {
  /** @type {T | null} */
  plan = null;
  failure = '';
  changed = () => {};
  #round = 0;

  /** @param {() => Promise<T>} fetch @param {(plan: T) => boolean} isAllowed */
  constructor(fetch, isAllowed) {
    this.fetch = fetch;
    this.isAllowed = isAllowed;
    this.restart();
  }

  get isReady() {
    return this.plan !== null && this.isAllowed(this.plan);
  }

  /** Discards the plan and fetches a new one. */
  async restart() {
    const round = ++this.#round;
    [this.plan, this.failure] = [null, ''];
    while (round === this.#round && !this.isReady) {
      const result = await this.fetch().then(
        plan => ({ plan, failure: '' }),
        error => ({ plan: null, failure: sentence(error) }),
      );
      if (round === this.#round) {
        Object.assign(this, result);
        this.changed();
        await new Promise(done => setTimeout(done, 2000));
      }
    }
  }

  stop() {
    this.#round++;
  }
}
