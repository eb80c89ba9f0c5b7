import type { Connection } from '../data/connection.js';
import type { KeyLookup } from '../data/key-lookup.js';
import type { PageState } from '../data/page-state.js';
import type { Route } from '../data/route.js';

/** The state and callbacks that the views render from. */
export interface Ui {
  readonly state: PageState;
  readonly connection: Connection;
  readonly lookup: KeyLookup;
  readonly route: Route;
  /** The server's time in whole seconds, so that an unchanged row is rendered at most once a second. */
  readonly now: number;
  readonly filterBy: (filter: string) => void;
  /** Renders the page again after a user's input. */
  readonly redraw: () => void;
}

/** Whether the page can read the tasks. A problem of the store is reported only once, for the locks. */
export function knowsTasks({ state, connection }: Ui): boolean {
  return connection.isLive && !state.problems.some(({ unread, reason }) => unread === 'tasks' || (unread && reason));
}

/** Whether the page has an up-to-date list of all locks, so that a lock that isn't in it is free. */
export function knowsLocks({ state, connection }: Ui): boolean {
  return connection.isLive && state.listing === 'complete';
}
