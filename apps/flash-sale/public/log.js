import { find, make } from './elements.js';

/** The maximum number of lines under "What happened". */
const LONGEST = 8;

/**
 * Adds a line to "What happened", which has the latest at its top.
 *
 * @param {string} message
 * @param {{ at?: number, isLate?: boolean }} [time] `isLate`: it happened at some unknown time before `at`
 */
export function addLine(message, { at = Date.now(), isLate = false } = {}) {
  const entry = make('entry');
  entry.dataset.at = String(at);
  find('time', entry).textContent = (isLate ? 'by ' : '') + new Date(at).toLocaleTimeString('en-GB');
  find('span', entry).textContent = message;
  const story = find('#story');
  const earlier = [...story.querySelectorAll('p')].find(({ dataset }) => Number(dataset.at) <= at);
  story.insertBefore(entry, earlier ?? null);
  while (story.children.length > LONGEST) story.lastElementChild?.remove();
}
