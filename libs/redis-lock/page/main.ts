import { render } from 'lit-html';
import { findLock } from './data/actions.js';
import { Connection } from './data/connection.js';
import { KeyLookup } from './data/key-lookup.js';
import { PageState } from './data/page-state.js';
import { hrefOfFilter, keyToLookUp, readRoute } from './data/route.js';
import { initLanguage } from './texts/index.js';
import { app, title } from './views/app.js';
import { forgetOutcome, reviewOutcome } from './views/dialog.js';
import { PlotElement } from './views/plot.js';
import { initTheme } from './views/theme.js';

/** Limits redraws, since nobody reads faster than this. */
const REDRAW_DELAY_MS = 250;

const state = new PageState();
const lookup = new KeyLookup(findLock);
let route = readRoute(location.hash);
/** The time of the last drawing, and of the last one with a current list of locks. */
let [drawnAt, listedAt] = [0, 0];
let redrawTimer: ReturnType<typeof setTimeout> | undefined;

const connection = new Connection((frame) => {
  if (frame) state.apply(frame);
  reviewOutcome(state);
  redrawTimer ??= setTimeout(() => requestAnimationFrame(draw), REDRAW_DELAY_MS);
});

function draw(): void {
  clearTimeout(redrawTimer);
  redrawTimer = undefined;
  const focused = document.activeElement;
  // Ages stop advancing while the data may be stale.
  if (connection.isLive || drawnAt === 0) drawnAt = Math.floor(state.now / 1_000) * 1_000;
  if (state.listing !== 'failed' || listedAt === 0) listedAt = drawnAt;
  const now = route.view === 'locks' ? listedAt : drawnAt;
  const ui = { state, connection, lookup, route, now, filterBy, redraw: draw };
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

/** The timer calls this, so that not every keystroke causes a request. */
async function lookUpFilter(): Promise<void> {
  const key = keyToLookUp(route);
  const canRead = !document.hidden && connection.isLive && state.listing !== 'failed';
  const before = lookup.get(key);
  await lookup.update(canRead && key !== undefined && !state.locks.has(key) ? key : undefined);
  if (lookup.get(key) !== before) requestAnimationFrame(draw);
}

function navigate(): void {
  // An open dialog and the outcome of an action belong to the previous view.
  document.querySelector('dialog')?.close();
  forgetOutcome();
  route = readRoute(location.hash);
  // Otherwise a user who returns to a lock would see its former holder.
  if (state.open?.key !== route.key) state.open = undefined;
  connection.listen(route.key);
  draw();
  document.querySelector('main')?.focus({ preventScroll: true });
  // The history entry stores the scroll position; see the `scrollend` listener below.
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
// Ages and leases change without a new frame. One timer updates all of them.
setInterval(() => {
  connection.check();
  void lookUpFilter();
  // Nothing is drawn in a hidden tab, but its title may bring the user back.
  if (document.hidden) document.title = title({ state, now: state.now });
  else redrawTimer ??= setTimeout(() => requestAnimationFrame(draw));
}, 1_000);
connection.listen(route.key);
// Drawn in a separate task, since this one has already spent time loading the number and time formats.
setTimeout(draw);
