import { find } from './elements.js';
import { tellNews } from './story.js';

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
  const waiting = 'No response yet. If many tabs of this app are open, close some';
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
    tellNews(news);
    return message;
  } catch {
    return 'No response: try again in a few seconds';
  }
}
