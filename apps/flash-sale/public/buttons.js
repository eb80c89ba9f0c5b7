import { find } from './elements.js';
import { tell } from './story.js';

/** A reply soon stops being true, so only the story keeps it, with its time. */
const REPLY_MS = 6_000;

/** Sends the action of a pressed button to the server, and shows the reply near the button and in the story. */
export function listenToButtons() {
  document.addEventListener('click', ({ target }) => {
    const button = /** @type {Element} */ (target).closest('button');
    const place = button?.closest('section');
    if (button && place) void send(button.dataset).then((reply) => show(reply, place));
  });
}

/** @param {string} reply @param {Element} place */
function show(reply, place) {
  const words = document.createTextNode(reply);
  find('.reply', place).replaceChildren(words);
  setTimeout(() => words.remove(), REPLY_MS);
  tell(reply);
}

/** @param {DOMStringMap} dataset @returns {Promise<string>} */
async function send({ action, detail }) {
  try {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ wish: action, detail });
    const response = await fetch('page/wishes', { method: 'POST', headers, body });
    return (await response.json()).message;
  } catch {
    return 'No response: try again in a few seconds';
  }
}
