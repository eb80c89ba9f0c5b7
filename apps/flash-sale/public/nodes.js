import { spark } from './curves.js';
import { find, make, text } from './elements.js';

/** By node name. @type {Map<string, HTMLElement>} */
const rows = new Map();

/** @param {import('./figures.js').Figures['nodes']} nodes @param {string} serving the node that serves this page */
export function showNodes(nodes, serving) {
  const body = find('#nodes');
  for (const name of rows.keys()) if (!nodes.has(name)) rows.delete(name);
  for (const [name, node] of nodes) {
    const row = rows.get(name) ?? newRow(name);
    row.classList.toggle('gone', node.isGone);
    find('small', row).textContent = node.isGone ? 'gone' : name === serving ? 'this page' : '';
    find('.orders', row).textContent = text(node.latest.accepted);
    find('.requests', row).textContent = text(node.rate('requests'));
    /** @type {HTMLButtonElement} */ (find('button', row)).disabled = node.isGone;
    spark(row, node.history);
  }
  // Reorder only when needed, because a button that moves loses the focus.
  if (body.children.length !== rows.size) {
    body.replaceChildren(...[...rows].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, row]) => row));
  }
}

/** @param {string} name */
function newRow(name) {
  const row = make('node');
  rows.set(name, row);
  find('.name', row).textContent = name;
  const button = find('button', row);
  button.dataset.detail = name;
  button.ariaLabel = `Kill ${name}`;
  return row;
}
