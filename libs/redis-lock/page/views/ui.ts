import type { Connection } from '../data/connection.js';
import type { PageState } from '../data/page-state.js';
import type { Route } from '../data/route.js';

/** All that the views draw from. */
export interface Ui {
  readonly state: PageState;
  readonly connection: Connection;
  readonly route: Route;
  /** The time by the clock of the server, in whole seconds, so that no row changes more often without news. */
  readonly now: number;
  readonly filterBy: (filter: string) => void;
  /** Draws again, since a user has changed something. */
  readonly redraw: () => void;
}
