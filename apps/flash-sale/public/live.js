/** The server reports twice a second. After this long, the connection is dead even if the browser hasn't noticed. */
const SILENCE = 5_000;

/**
 * Listens to the node that serves this page. It reconnects automatically, even after that node was killed.
 *
 * @param {{
 *   node: (report: import('../src/page/reports.js').NodeReport) => void,
 *   sale: (report: import('../src/page/reports.js').SaleReport) => void,
 *   lost: () => void,
 * }} listeners
 */
export function listen({ node, sale, lost }) {
  let lastEventAt = 0;
  let source = open();

  function open() {
    lastEventAt = Date.now();
    const stream = new EventSource('page/live');
    stream.addEventListener('node', ({ data }) => node(JSON.parse(data)));
    stream.addEventListener('sale', ({ data }) => {
      lastEventAt = Date.now();
      sale(JSON.parse(data));
    });
    stream.onerror = lost;
    return stream;
  }

  setInterval(() => {
    // Browsers reconnect by themselves after most errors, but not all.
    if (source.readyState !== EventSource.CLOSED && Date.now() - lastEventAt < SILENCE) return;
    source.close();
    lost();
    source = open();
  }, 1_000);
}
