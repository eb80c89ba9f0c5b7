import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { processText } from './lock-columns.js';
import { stripKeyValues } from '../../shared/key-label.js';
import type { LockMember } from '../../shared/lock-members.js';

/** The longest hold or wait: its lock, its member and its duration in ms. */
export interface Longest {
  readonly key: string;
  readonly member: string;
  readonly ms: number;
}

/** The totals of one template or one process. */
export interface Sum {
  readonly name: string;
  readonly held: number;
  readonly waiting: number;
}

/** A summary of the locks in Redis at one moment. */
export interface Statistics {
  readonly locks: number;
  readonly waiting: number;
  readonly longestHeld: Longest | undefined;
  readonly longestWaiting: Longest | undefined;
  /** The keys that most members wait for. */
  readonly hottest: readonly { readonly key: string; readonly waiting: number }[];
  readonly templates: readonly Sum[];
  readonly processes: readonly Sum[];
}

/** Adds up locks one by one, so that its memory doesn't grow with their number. */
export class Tally {
  private locks = 0;
  private waiting = 0;
  private longestHeld: Longest | undefined;
  private longestWaiting: Longest | undefined;
  private hottest: { key: string; waiting: number }[] = [];
  private readonly templates = new Map<string, Sum>();
  private readonly processes = new Map<string, Sum>();

  /** @param top how many entries each ranking has */
  constructor(private readonly top: number) {}

  add({ key, holders, waiters, waiting }: LockDetails): void {
    this.locks++;
    this.waiting += waiting;
    count(this.templates, stripKeyValues(key), 1, waiting);
    for (const holder of holders) count(this.processes, processText(holder), 1, 0);
    for (const waiter of waiters) count(this.processes, processText(waiter), 0, 1);
    for (const holder of holders) this.longestHeld = longer(this.longestHeld, key, holder);
    for (const waiter of waiters) this.longestWaiting = longer(this.longestWaiting, key, waiter);
    if (waiting > 0) {
      this.hottest.push({ key, waiting });
      this.hottest.sort((a, b) => b.waiting - a.waiting).splice(this.top);
    }
  }

  result(): Statistics {
    const { locks, waiting, longestHeld, longestWaiting, hottest, top } = this;
    const [templates, processes] = [largest(this.templates, top), largest(this.processes, top)];
    return { locks, waiting, longestHeld, longestWaiting, hottest, templates, processes };
  }
}

function count(sums: Map<string, Sum>, name: string, held: number, waiting: number): void {
  const sum = sums.get(name);
  sums.set(name, { name, held: (sum?.held ?? 0) + held, waiting: (sum?.waiting ?? 0) + waiting });
}

function longer(longest: Longest | undefined, key: string, { member, since }: LockMember): Longest {
  const ms = Math.max(0, Date.now() - since);
  return longest && longest.ms >= ms ? longest : { key, member, ms };
}

function largest(sums: ReadonlyMap<string, Sum>, top: number): readonly Sum[] {
  return [...sums.values()]
    .sort((a, b) => b.waiting - a.waiting || b.held - a.held || a.name.localeCompare(b.name))
    .slice(0, top);
}
