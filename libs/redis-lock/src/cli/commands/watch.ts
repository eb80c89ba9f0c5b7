import type { Command } from 'commander';
import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { parseDuration } from '../../shared/duration.js';
import { findLocks, withClient, type FoundLocks } from '../connection/client.js';
import { waitForExitSignal } from '../exit-signal.js';
import { describeFailure, EXIT, UsageError } from '../errors.js';
import { ageOf, LOCK_COLUMNS } from '../locks/lock-columns.js';
import { noLocksText } from '../locks/prefix-text.js';
import type { Output } from '../output/output.js';
import { printable } from '../../shared/printable.js';
import { Screen } from '../output/screen.js';
import { tableText } from '../output/table.js';
import { addCommand } from './command.js';

/** The most locks that one refresh loads. */
const MAX_LOCKS = 1_000;

/** The sort orders of the table, by the key that selects them. */
const ORDERS = {
  w: { name: 'waiting', compare: (a: LockDetails, b: LockDetails) => b.waiting - a.waiting || ageOf(b) - ageOf(a) },
  a: { name: 'age', compare: (a: LockDetails, b: LockDetails) => ageOf(b) - ageOf(a) },
} as const;

/** `watch` shows a live table. */
export function addWatch(program: Command): void {
  addCommand<{ interval?: string }>(
    program,
    {
      usage: 'watch [pattern]',
      summary: 'show what is locked, live',
      description:
        'Shows a live table of locks. Press w to sort by waiters, a to sort by age, and q to quit. With --json, ' +
        'it prints one line per refresh until you stop it.',
      flags: [['--interval <duration>', 'the refresh interval (default: 1s)']],
      examples: ['watch', "watch 'order:*' --interval 5s", "watch --json | jq '.locks | length'"],
      exits: ['Stopped by the user', 'Never'],
    },
    async ({ args: [pattern], flags, target, output }) => {
      const everyMs = parseDuration(flags.interval ?? '1s', '--interval', 'flags', { min: 100 });
      if (!output.isJson && !(process.stdout.isTTY && process.stdin.isTTY)) {
        throw new UsageError('A live table needs a terminal', 'Pass --json, or use list.');
      }
      await withClient(target, async (client) => {
        const find = async (): Promise<FoundLocks> => findLocks(client, pattern, MAX_LOCKS);
        // If the first load fails, the command fails. Later failures are only displayed, since Redis may come back.
        const first = await find();
        const load: LoadLocks = async () => find().catch((error: unknown) => ({ error: describeFailure(error) }));
        return output.isJson
          ? writeLines(first, load, everyMs, output)
          : drawTable(first, load, everyMs, output, noLocksText(target.prefix, pattern));
      });
      return EXIT.ok;
    },
  );
}

type LoadLocks = () => Promise<Refresh>;

/** The locks, or why they couldn't be loaded. */
type Refresh = FoundLocks | { readonly error: string };

type Order = (typeof ORDERS)[keyof typeof ORDERS];

async function writeLines(first: Refresh, load: LoadLocks, everyMs: number, output: Output): Promise<void> {
  const stopped = waitForExitSignal();
  const write = (refresh: Refresh): void => output.write({ at: new Date().toISOString(), ...refresh }, () => '');
  write(first);
  while (!(await waitForStop(stopped, everyMs))) write(await load());
}

async function drawTable(
  first: Refresh,
  load: LoadLocks,
  everyMs: number,
  output: Output,
  empty: string,
): Promise<void> {
  let order: Order = ORDERS.w;
  let latest = first;
  const draw = (): void => screen.draw(frameText(latest, order, output, empty));
  using screen = new Screen((key) => {
    if (Object.hasOwn(ORDERS, key)) order = ORDERS[key as keyof typeof ORDERS];
    draw();
  });
  process.stdout.on('resize', draw);
  draw();
  while (!(await waitForStop(screen.closed, everyMs))) {
    latest = await load();
    draw();
  }
  process.stdout.off('resize', draw);
}

function frameText(latest: Refresh, order: Order, { style, width = 80 }: Output, empty: string): string {
  const time = new Date().toTimeString().slice(0, 8);
  if ('error' in latest) return `${time}  Locks unknown\n${style('red', printable(latest.error).slice(0, width))}`;
  const { locks, more } = latest;
  const head = `${time}  ${locks.length}${more ? '+' : ''} locked, by ${order.name}`;
  const help = '  w waiting  a age  q quit';
  const title = head + (head.length + help.length <= width ? style('dim', help) : '');
  const table = locks.length > 0 ? tableText(locks.toSorted(order.compare), LOCK_COLUMNS, style, width) : empty;
  return `${title}\n\n${table}`;
}

/** Waits for `end`, at most `ms`. Returns whether it resolved in that time. */
async function waitForStop(end: Promise<void>, ms: number): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const next = new Promise<false>((resolve) => (timer = setTimeout(() => resolve(false), ms)));
  const isEnded = await Promise.race([end.then(() => true), next]);
  clearTimeout(timer);
  return isEnded;
}
