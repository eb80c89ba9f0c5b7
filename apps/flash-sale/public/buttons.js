import { find } from './elements.js';
import { showStory } from './story.js';

/** A reply soon stops being true. The story keeps what happened, with its time. */
const REPLY_MS = 6_000;
/** After this long, the page says that it is still waiting. */
const SLOW_MS = 2_000;

/** Sends the action of a pressed button to the server, and shows the reply near the button. */
export function listenToButtons() {
  document.addEventListener('click', ({ target }) => {
    const button = /** @type {Element} */ (target).closest('button');
    const place = button?.closest('section');
    if (button && place) void press(button, find('.reply', place));
  });
}

/** @param {HTMLButtonElement} button @param {Element} reply */
async function press(button, reply) {
  // The browser holds the request back while it asks for the password, and doesn't say whose it wants.
  const waiting = document.body.classList.contains('has-password')
    ? 'No response yet. If the browser asks you to log in, enter admin and your ADMIN_PASSWORD'
    : 'No response yet. If many tabs of this app are open, close some';
  const timer = setTimeout(() => reply.replaceChildren(waiting), SLOW_MS);
  const words = document.createTextNode(await send(button.dataset));
  clearTimeout(timer);
  reply.replaceChildren(words);
  setTimeout(() => words.remove(), REPLY_MS);
}

/** @param {DOMStringMap} dataset @returns {Promise<string>} */
async function send({ action, detail }) {
  try {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ wish: action, detail });
    const response = await fetch('page/wishes', { method: 'POST', headers, body });
    const { message, news } = await response.json();
    showStory(news);
    return message;
  } catch {
    return 'No response: try again in a few seconds';
  }
}
