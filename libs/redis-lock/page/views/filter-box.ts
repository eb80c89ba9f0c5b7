import { html, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { hrefOfLock } from '../data/route.js';
import { text } from '../texts/index.js';
import type { Ui } from './ui.js';

interface Filtered {
  readonly label: string;
  /** How many rows match, and how many there are. */
  readonly found: number;
  readonly all: number;
  /** The key of the lock that the filter names exactly, if there is one. */
  readonly findExact: () => Promise<string | undefined> | string | undefined;
}

/** A list's filter box, and how many rows match. Enter opens an exact match. */
export function filterBox(ui: Ui, { label, found, all, findExact }: Filtered): TemplateResult {
  const onKeydown = async ({ key, isComposing }: KeyboardEvent): Promise<void> => {
    // In an input method, such as one for Chinese, Enter only accepts what was typed.
    if (key !== 'Enter' || isComposing) return;
    const { hash } = location;
    const exact = await findExact();
    // The user may have typed on, or left the view, during a look-up.
    if (exact !== undefined && location.hash === hash) location.hash = hrefOfLock(exact);
  };
  return html`<div class="tools">
    <input
      type="search"
      id="filter"
      spellcheck="false"
      autocomplete="off"
      aria-keyshortcuts="/"
      aria-label=${label}
      placeholder=${label}
      .value=${live(ui.route.filter)}
      @input=${({ target }: Event) => ui.filterBy((target as HTMLInputElement).value)}
      @keydown=${onKeydown}
    />
    <span class="muted">${all > 0 ? text.showing(found, all) : undefined}</span>
  </div>`;
}
