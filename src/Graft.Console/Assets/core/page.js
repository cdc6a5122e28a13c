// @ts-check
// The page lifecycle: a page opens at a route, renders on changes, and cleans up when the user navigates away.

import { isCancelled } from './api.js';
import { render } from './dom.js';
import { watch } from './live.js';

/**
 * @typedef {import('./router.js').Place} Place
 * @typedef {import('./dom.js').Child} Child
 * @typedef {{ render: () => Child, isLive?: boolean, moved?: () => void }} View
 * `isLive`: re-render whenever the cluster state changes.
 * `moved`: called when the route changes within the page.
 * @typedef {(page: Context) => View} Create
 */

/**
 * The state of a fetch. `data` keeps the previous value during a reload and after a failed one.
 * @template T
 * @typedef {object} Loaded
 * @property {T | null} data
 * @property {Error | null} error
 * @property {boolean} isBusy
 * @property {number} at When `data` arrived.
 * @property {() => Promise<void>} reload
 */

/** The route, rendering and lifetime services available to a page. */
export class Context {
  #isWaiting = false;
  #leaving = new AbortController();
  /** @type {() => void} */
  #draw;

  /** @param {Place} place @param {() => void} draw */
  constructor(place, draw) {
    /** The current route. */
    this.place = place;
    this.#draw = draw;
  }

  /** Aborted when the user leaves the page. Pass it to every request. */
  get signal() {
    return this.#leaving.signal;
  }

  /** Schedules a render before the next paint, coalescing all changes until then. */
  update() {
    if (!this.#isWaiting && !this.signal.aborted) {
      this.#isWaiting = true;
      requestAnimationFrame(() => {
        this.#isWaiting = false;
        if (!this.signal.aborted) {
          this.#draw();
        }
      });
    }
  }

  /**
   * Renders immediately. Unlike requesting an animation frame, this causes no paint if nothing changed. Rendering is
   * deferred while the page is hidden.
   */
  refresh() {
    document.hidden ? this.update() : this.signal.aborted || this.#draw();
  }

  /** @param {() => void} act Cleanup to run when the user leaves the page. */
  onLeave(act) {
    this.signal.addEventListener('abort', act, { once: true });
  }

  /**
   * Runs an action periodically until the user leaves the page. Skips runs while the page is hidden.
   * @param {number} milliseconds
   * @param {() => void} act
   */
  every(milliseconds, act) {
    const timer = setInterval(() => document.hidden || act(), milliseconds);
    this.onLeave(() => clearInterval(timer));
  }

  /**
   * Reloads data periodically. A running request isn't replaced, because a slow node would then never complete one.
   * @param {number} milliseconds
   * @param {Loaded<any>} loaded
   */
  poll(milliseconds, loaded) {
    this.every(milliseconds, () => loaded.isBusy || loaded.reload());
  }

  /**
   * Fetches data now and on each `reload()`. Responses to superseded requests are ignored.
   * @template T
   * @param {(signal: AbortSignal) => Promise<T>} fetch
   * @returns {Loaded<T>}
   */
  load(fetch) {
    let last = new AbortController();
    this.onLeave(() => last.abort());
    /** @type {Loaded<T>} */
    const loaded = {
      data: null,
      error: null,
      isBusy: false,
      at: 0,
      reload: async () => {
        last.abort();
        const mine = (last = new AbortController());
        loaded.isBusy = true;
        this.update();
        try {
          const data = await fetch(mine.signal);
          if (mine === last) {
            Object.assign(loaded, { data, error: null, at: Date.now() });
          }
        } catch (error) {
          if (mine === last && !isCancelled(error)) {
            loaded.error = /** @type {Error} */ (error);
          }
        }

        if (mine === last) {
          loaded.isBusy = false;
          this.update();
        }
      },
    };
    loaded.reload();
    return loaded;
  }

  /** Cancels the page's requests and timers, and runs the cleanup callbacks. */
  leave() {
    this.#leaving.abort();
  }
}

/**
 * Opens a page within an element.
 * @param {Element} host @param {Create} create @param {Place} place
 * @returns {{ move: (place: Place) => void, close: () => void }}
 */
export function open(host, create, place) {
  /** @type {View | undefined} */
  let view;
  const page = new Context(place, () => view && render(host, view.render()));
  view = create(page);
  if (view.isLive) {
    page.onLeave(watch(() => page.refresh()));
  }

  render(host, view.render());
  return {
    move(next) {
      page.place = next;
      view?.moved?.();
      page.update();
    },
    close() {
      page.leave();
      render(host, null);
    },
  };
}
