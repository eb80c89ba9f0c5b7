import { render } from 'lit-html';
import { Connection } from './data/connection.js';
import { PageState } from './data/page-state.js';
import { hrefOfFilter, readRoute } from './data/route.js';
import { initLanguage } from './texts/index.js';
import { app, title } from './views/app.js';
import { PlotElement } from './views/plot.js';
import { initTheme } from './views/theme.js';

/** However much happens, nobody reads faster than this. */
const REDRAW_DELAY_MS = 250;

const state = new PageState();
let route = readRoute(location.hash);
let now = 0;
let redrawTimer: ReturnType<typeof setTimeout> | undefined;

const connection = new Connection((frame) => {
  if (frame) state.apply(frame);
  redrawTimer ??= setTimeout(() => requestAnimationFrame(draw), REDRAW_DELAY_MS);
});

function draw(): void {
  clearTimeout(redrawTimer);
  redrawTimer = undefined;
  const focused = document.activeElement;
  // Time stands still for what may no longer be true.
  if (connection.isLive) now = Math.floor(state.now / 1_000) * 1_000;
  const ui = { state, connection, route, now, filterBy, redraw: draw };
  render(app(ui), document.body);
  document.title = title(ui);
  // A row that moves loses the focus.
  if (focused instanceof HTMLElement && focused !== document.activeElement && focused.isConnected)
    focused.focus({ preventScroll: true });
}

function filterBy(filter: string): void {
  history.replaceState(history.state, '', hrefOfFilter(filter, route.view === 'tasks' ? 'tasks' : 'locks'));
  route = readRoute(location.hash);
  draw();
}

function navigate(): void {
  // It asks about something in the view that was open.
  document.querySelector('dialog')?.close();
  route = readRoute(location.hash);
  // Whoever comes back to a lock would see who held it back then.
  if (state.open?.key !== route.key) state.open = undefined;
  connection.listen(route.key);
  draw();
  document.querySelector('main')?.focus({ preventScroll: true });
  // A page that the user comes back to has remembered its place; see below.
  scrollTo(0, (history.state as { scroll?: number } | null)?.scroll ?? 0);
}

function onKeydown(event: KeyboardEvent): void {
  const filter = document.querySelector<HTMLInputElement>('#filter');
  if (!filter || document.querySelector('dialog[open]')) return;
  if (event.key === 'Escape' && document.activeElement === filter) {
    if (filter.value === '') filter.blur();
    else filterBy('');
  }
  const typing = event.target instanceof Element && event.target.matches('input, select, textarea');
  if (event.key !== '/' || typing || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  filter.focus();
}

initLanguage();
initTheme();
customElements.define('lock-plot', PlotElement);
document.body.replaceChildren();
history.scrollRestoration = 'manual';
addEventListener('hashchange', navigate);
addEventListener('keydown', onKeydown);
addEventListener('scrollend', () => history.replaceState({ scroll: scrollY }, ''));
// Ages and leases change without news. One timer does for all of them.
setInterval(() => {
  connection.check();
  // Nothing is drawn in a hidden tab, but its title may bring the user back.
  if (document.hidden) document.title = title({ state, now: state.now });
  else redrawTimer ??= setTimeout(() => requestAnimationFrame(draw));
}, 1_000);
connection.listen(route.key);
// In a task of its own: until here, the browser has loaded what it needs to write numbers and times.
setTimeout(draw);
