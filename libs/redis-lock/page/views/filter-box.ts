import { html, type TemplateResult } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { text } from '../texts/index.js';
import type { Ui } from './ui.js';

/** A list's filter box, and how many rows match. */
export function filterBox(ui: Ui, label: string, found: number, all: number): TemplateResult {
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
    />
    <span class="muted">${all > 0 ? text.showing(found, all) : undefined}</span>
  </div>`;
}
