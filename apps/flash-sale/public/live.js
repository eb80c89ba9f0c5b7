/** The server reports twice a second. After this long, the connection is dead even if the browser hasn't noticed. */
const SILENCE = 5_000;

/**
 * @typedef {object} StreamEvent
 * @property {number} stream identifies the stream; a later one has a higher number
 * @property {'node' | 'sale' | 'end'} type after `end`, each tab opens a stream of its own
 * @property {string} [data]
 */

/**
 * Listens to the node that serves this page. It reconnects automatically, even after that node was killed.
 *
 * A browser has six connections to a host for all its tabs, and a stream occupies one. So the tabs share a stream: a tab
 * passes the events of its own on to the others, and closes it when it hears of a later one.
 *
 * @param {{
 *   node: (report: import('../src/page/reports.js').NodeReport) => void,
 *   sale: (report: import('../src/page/reports.js').SaleReport) => void,
 *   lost: () => void,
 * }} listeners
 */
export function listen({ node, sale, lost }) {
  const tabs = new BroadcastChannel(`flash sale at ${location.pathname}`);
  /** Undefined while this tab follows the stream of another. @type {EventSource | undefined} */
  let source;
  let stream = 0;
  let lastEventAt = 0;
  /** Whether other tabs may be following this one. */
  let isFollowed = false;

  function open() {
    source?.close();
    lastEventAt = Date.now();
    stream = Date.now() + Math.random();
    source = new EventSource('page/live');
    for (const type of /** @type {const} */ (['node', 'sale'])) {
      source.addEventListener(type, ({ data }) => {
        isFollowed = true;
        tabs.postMessage({ stream, type, data });
        onEvent({ stream, type, data });
      });
    }
    // Leaving the page causes an error too, so the other tabs have to find out for themselves whether the node is lost.
    source.onerror = () => {
      dismissFollowers();
      lost();
    };
  }

  function dismissFollowers() {
    if (isFollowed) tabs.postMessage({ stream, type: 'end' });
    isFollowed = false;
  }

  /** @param {StreamEvent} event */
  function onEvent({ type, data = '' }) {
    if (type === 'end') return open();
    if (type === 'node') return node(JSON.parse(data));
    lastEventAt = Date.now();
    sale(JSON.parse(data));
  }

  tabs.onmessage = (/** @type {MessageEvent<StreamEvent>} */ { data: event }) => {
    if (event.stream < stream) return;
    source?.close();
    source = undefined;
    isFollowed = false;
    stream = event.stream;
    onEvent(event);
  };
  addEventListener('pagehide', dismissFollowers);
  // A browser may freeze or discard a hidden tab, so the visible one takes the stream over.
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden && !source) open();
  });

  open();
  setInterval(() => {
    // Browsers reconnect by themselves after most errors, but not all.
    if (source?.readyState !== EventSource.CLOSED && Date.now() - lastEventAt < SILENCE) return;
    lost();
    open();
  }, 1_000);
}
