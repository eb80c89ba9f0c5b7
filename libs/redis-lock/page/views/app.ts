import { html, nothing, type TemplateResult } from 'lit-html';
import type { PageState } from '../data/page-state.js';
import { hrefOf, type View } from '../data/route.js';
import { isFailing } from '../data/tasks.js';
import { findLongWaits } from '../data/long-waits.js';
import { time } from '../texts/format.js';
import { chooseLanguage, language, LANGUAGES, text } from '../texts/index.js';
import { activityView } from './activity.js';
import { dialogView } from './dialog.js';
import { problemText } from './labels-and-links.js';
import { lockView } from './lock.js';
import { locksView } from './locks.js';
import { processesView } from './processes.js';
import { tasksView } from './tasks.js';
import { chooseTheme, theme } from './theme.js';
import type { Ui } from './ui.js';

const VIEWS = {
  locks: locksView,
  activity: activityView,
  processes: processesView,
  tasks: tasksView,
} satisfies Record<View, (ui: Ui) => TemplateResult>;

/** The whole page. */
export function app(ui: Ui): TemplateResult {
  const { state, connection, route, redraw } = ui;
  const stale = state.setup && !connection.isLive;
  return html`
    <header>
      <nav aria-label=${text.navigation}>${(Object.keys(VIEWS) as View[]).map((view) => link(view, route.view))}</nav>
      ${preferences(redraw)}
    </header>
    ${state.listing === 'failed' ? html`<div role="alert" class="failure">${problems(state)}</div>` : nothing}
    <main tabindex="-1" class=${stale ? 'stale' : ''}>
      ${route.view === 'lock' ? lockView(ui, route.key ?? '') : VIEWS[route.view](ui)}
    </main>
    <footer class="muted">
      ${state.setup && text.about(state.setup.instance, state.setup.prefix, state.setup.version)}
    </footer>
    <div class="banners">
      ${connectionBanner(ui)}
      <div role="status">${state.listing === 'failed' ? nothing : problems(state)}</div>
    </div>
    ${dialogView(ui)}
  `;
}

/** The tab's title, with the number of locks and tasks that need attention. */
export function title({ state, now }: Pick<Ui, 'state' | 'now'>): string {
  const length = findLongWaits(state.locks.values(), now).length + [...state.tasks.values()].filter(isFailing).length;
  return length === 0 ? text.title : `(${length}) ${text.title}`;
}

function link(view: View, open: View | 'lock'): TemplateResult {
  const current = view === open ? 'page' : view === 'locks' && open === 'lock' ? 'true' : nothing;
  return html`<a href=${hrefOf(view)} aria-current=${current}>${text.views[view]}</a>`;
}

function preferences(redraw: () => void): TemplateResult {
  const choice = (label: string, chosen: string, names: [string, string][], choose: (name: string) => void) =>
    html`<select
      aria-label=${label}
      title=${label}
      @change=${({ target }: Event) => {
        choose((target as HTMLSelectElement).value);
        redraw();
      }}
    >
      ${names.map(([value, name]) => html`<option value=${value} ?selected=${value === chosen}>${name}</option>`)}
    </select>`;
  const languages = Object.entries(LANGUAGES).map(([value, { name }]): [string, string] => [value, name]);
  return html`<div class="preferences">
    ${choice(text.language, language, languages, chooseLanguage)}
    ${choice(text.theme, theme(), Object.entries(text.themes), chooseTheme)}
  </div>`;
}

/** The containers always exist, because a screen reader announces only changes inside them. */
function connectionBanner(ui: Ui): TemplateResult {
  const { lostSince } = ui.connection;
  return html`<div role="alert">
    ${lostSince === undefined ? nothing : html`<p class="banner">${lossText(ui, lostSince)}</p>`}
  </div>`;
}

function lossText({ state, connection }: Ui, since: number): TemplateResult {
  const lost = html`<strong>${text.lost(time(since))}</strong>`;
  if (!state.setup?.isCommand)
    return html`${lost} ${text.lostHint}
      <button type="button" @click=${() => location.reload()}>${text.reload}</button>`;
  return html`${connection.isRefused ? html`<strong>${text.moved}</strong>` : lost} ${text.movedHint}`;
}

function problems({ problems: all, deaf }: PageState): TemplateResult | typeof nothing {
  if (all.length === 0 && !deaf) return nothing;
  return html`<div class="banner">
    <strong>${text.problems}</strong>
    ${all.map((problem) => html`<p>${problemText(problem)}</p>`)} ${deaf ? html`<p>${text.noPubSub}</p>` : nothing}
  </div>`;
}
