// @ts-check
// Accessibility helpers: screen reader announcements, focus and reduced motion.

/** @type {Record<string, ReturnType<typeof setTimeout>>} */
const waiting = {};

/**
 * Announces a message to screen readers. Of several messages in quick succession, only the last is announced.
 * @param {string} text
 * @param {'polite' | 'assertive'} [how] `assertive` interrupts the user, so use it only for cluster outages.
 */
export function announce(text, how = 'polite') {
  clearTimeout(waiting[how]);
  waiting[how] = setTimeout(
    () => {
      const region = document.getElementById(`say-${how}`);
      if (region && region.textContent !== text) {
        region.textContent = text;
      }
    },
    how === 'polite' ? 400 : 50,
  );
}

/** Moves the focus to the heading of a page that was just opened. */
export function focusHeading() {
  const heading = document.querySelector('main h1');
  if (heading instanceof HTMLElement) {
    heading.tabIndex = -1;
    heading.focus({ preventScroll: true });
  }
}

/** Whether the user prefers reduced motion. */
export function isStill() {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}
