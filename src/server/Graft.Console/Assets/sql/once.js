// @ts-check
// Writes that apply only once, even when retried after a lost response. See docs/concepts/outcomes.md.

/**
 * @typedef {{ status: number, outcome?: string | null, message: string }} Failure
 * @typedef {object} Ways
 * @property {() => Promise<string>} open Opens a client session.
 * @property {(milliseconds: number) => Promise<void>} wait
 */

const attemptsMax = 5;

/** Holds a client session and the sequence number of the last write. */
export class Writer {
  /** @type {Promise<string> | null} */
  #session = null;
  #number = 0;

  /** @param {Ways} ways */
  constructor(ways) {
    this.ways = ways;
  }

  /** Discards the session, so that the next write opens a new one. */
  #forget() {
    this.#session = null;
  }

  /**
   * Sends a write, and retries with the same key while the outcome is unknown.
   * @template T
   * @param {(key: string) => Promise<T>} send Sends the request with the given `Idempotency-Key`.
   * @returns {Promise<T>}
   */
  async write(send) {
    /** @type {string | null} */
    let key = null;
    let isUnsure = false;
    for (let attempt = 1; ; attempt++) {
      try {
        key ??= await this.#next();
        return await send(key);
      } catch (error) {
        const { status, outcome } = /** @type {Failure} */ (error);
        const isLost = status === 0 || outcome === 'unknown';
        isUnsure ||= isLost && key !== null;
        if (status === 422) {
          // A different request has used the key, so no attempt was applied. The session's other keys may be used too.
          this.#forget();
          throw error;
        } else if (status === 409 && !isUnsure && attempt === 1) {
          // The session expired after an hour without writes.
          this.#forget();
          key = null;
        } else if (!isLost || attempt === attemptsMax) {
          // A rejection covers only this attempt. An earlier one may still take effect.
          throw isUnsure ? unsure(error) : error;
        } else {
          await this.ways.wait(attempt * 400);
        }
      }
    }
  }

  async #next() {
    this.#session ??= this.ways.open();
    this.#session.catch(() => this.#forget());
    return `${await this.#session}/${++this.#number}`;
  }
}

/** @param {unknown} error */
function unsure(error) {
  const known = /** @type {Failure} */ (error);
  known.message += ' The write may still have been applied. Check the data before you retry.';
  return error;
}
