/** @param {string} selector @param {ParentNode} [parent] @returns {HTMLElement} */
export function find(selector, parent = document) {
  const element = parent.querySelector(selector);
  if (!element) throw new Error(`The page has no ${selector}`);
  return /** @type {HTMLElement} */ (element);
}

/** @param {string} id of a template @returns {HTMLElement} a copy of its first element */
export function make(id) {
  const template = /** @type {HTMLTemplateElement} */ (find(`template#${id}`));
  return /** @type {HTMLElement} */ (document.importNode(template.content, true).firstElementChild);
}

/** @param {number} value */
export const text = (value) => Math.round(value).toLocaleString('en');
