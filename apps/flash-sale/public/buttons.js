import { find } from './elements.js';
import { tellNews } from './story.js';

/** A reply soon stops being true. The story keeps what happened, with its time. */
const REPLY_MS = 6_000;
/** Without a limit, a request that waits for a connection would kill a node long after the click. */
const TIMEOUT_MS = 5_000;

/** Sends the action of a pressed button to the server, and shows the reply near the button. */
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
}

/** @param {DOMStringMap} dataset @returns {Promise<string>} */
async function send({ action, detail }) {
  try {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ wish: action, detail });
    const response = await fetch('page/wishes', {
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const { message, news } = await response.json();
    tellNews(news);
    return message;
  } catch {
    return 'No response: try again in a few seconds, or with fewer tabs of this app';
  }
}
