import type { Notices } from './warnings.js';

/** A member of another package that the library relies on. */
export interface ReliedOn {
  /** The package, such as `ioredis`. */
  readonly dependency: string;
  /** Such as `Cluster.connectionPool`. */
  readonly member: string;
  /** What doesn't work without it, as a clause: `"a route's lock errors become a 500"`. */
  readonly consequence: string;
}

/** Warns that the installed version of a dependency lacks a member, or has it in another shape. */
export function warnOfChangedDependency(warnings: Notices, { dependency, member, consequence }: ReliedOn): void {
  warnings.warn(
    'DEPENDENCY_CHANGED',
    `This version of ${dependency} has no ${member} of the shape that nestjs-redis-lock knows, so ${consequence}. ` +
      `Update nestjs-redis-lock, or go back to the ${dependency} that you had before.`,
  );
}
