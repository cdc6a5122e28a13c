// @ts-check
// The page lifecycle: a page opens at a route, renders on changes, and cleans up when the user navigates away.

import { isCancelled } from './api.js';
import { pending } from './blocks.js';
import { h, render } from './dom.js';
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
 * @property {boolean} [isShown] Whether the current render has passed this to `pending`.
 * @property {() => Promise<void>} reload
 */

/** The route, rendering and lifetime services available to a page. */
export class Context {
  #isWaiting = false;
  #leaving = new AbortController();
  /** @type {() => void} */
  #draw;
  /** @type {Loaded<any>[]} */
  #loads = [];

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
    this.#loads.push(loaded);
    loaded.reload();
    return loaded;
  }

  /**
   * Renders a view below the errors that it doesn't show itself, so that a failed request never looks like empty data.
   * @param {View} view
   * @returns {Child}
   */
  withErrors(view) {
    this.#loads.forEach(each => (each.isShown = false));
    const content = view.render();
    const failed = this.#loads.filter(each => each.error);
    const errors = [...new Set(failed.map(each => each.error?.message))].map(message => {
      const same = failed.filter(each => each.error?.message === message);
      const reload = async () => same.forEach(each => each.reload());
      return !same.some(each => each.isShown) && h('div', { key: `error ${message}` }, pending({ ...same[0], reload }));
    });
    return [errors, content];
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
  /** @type {Context} */
  const page = new Context(place, () => view && render(host, page.withErrors(view)));
  view = create(page);
  if (view.isLive) {
    page.onLeave(watch(() => page.refresh()));
  }

  render(host, page.withErrors(view));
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
