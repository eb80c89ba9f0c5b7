import { find, make } from './elements.js';

/** The id of the latest line under "What happened". */
let latestId = 0;

/**
 * Shows the demo's news, with the latest at the top. The page adds no lines of its own, so all viewers read the same.
 *
 * @param {import('../src/page/reports.js').SaleReport['news']} news
 */
export function showStory(news = []) {
  const story = find('#story');
  // Lines that are already there stay, because a screen reader would read them out again.
  for (const { id, at, message } of news) {
    if (id <= latestId) continue;
    latestId = id;
    const entry = make('entry');
    find('time', entry).textContent = new Date(at).toLocaleTimeString('en-GB');
    find('span', entry).textContent = message;
    story.prepend(entry);
    story.children[news.length]?.remove();
  }
}
