import { tell } from './story.js';

/** Sends the action of a pressed button to the server, and shows the response in the story. */
export function listenToButtons() {
  document.addEventListener('click', ({ target }) => {
    const button = /** @type {Element} */ (target).closest('button');
    if (button) void send(button.dataset).then(tell);
  });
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
