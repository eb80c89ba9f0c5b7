import type { Command } from 'commander';
import type { ForcedHolder, ForcedRelease } from '../../client/inspecting/forced-release.js';
import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import { TASK_PREFIX } from '../../client/tasks/task-keys.js';
import { withClient } from '../connection/client.js';
import { EXIT } from '../errors.js';
import { detailsText, isLocked } from '../locks/details-text.js';
import { holderText, processText } from '../locks/lock-columns.js';
import { underPrefix } from '../locks/prefix-text.js';
import { confirm, requireTerminal } from '../output/confirm.js';
import { durationText } from '../output/duration-text.js';
import { printable } from '../output/printable.js';
import { addCommand } from './command.js';
import { userName } from './user-name.js';

const CONSEQUENCES =
  "The next waiter gets the lock immediately. The holder's signal aborts, but its work doesn't stop by itself. " +
  'Until it\ndoes, two callers run at the same time, unless the resource checks fencing tokens.';

const OF_TASK =
  'This is a scheduled task: its next attempt or tick may start beside the run that is still going. Pause the task\n' +
  'first, or stop that process instead.';

/** `release` force-releases a lock. */
export function addRelease(program: Command): void {
  addCommand<{ yes?: boolean; member?: string; by?: string }>(
    program,
    {
      usage: 'release <key>',
      summary: 'force-release a lock',
      description: `Shows who holds the lock, and asks for confirmation before releasing it. ${CONSEQUENCES.replace('\n', ' ')}`,
      flags: [
        ['-y, --yes', "don't ask"],
        ['--member <member>', 'only this holder or waiter, as shown by inspect'],
        ['--by <name>', "who is releasing it, for the holder's logs (default: your user name)"],
      ],
      examples: ['release order:7', 'release order:7 --yes --by "ops: incident 12"'],
      exits: ['The lock was released', "Nobody held it, or you didn't confirm"],
    },
    async ({ args: [key = ''], flags: { yes, member, by = userName() }, target, output }) => {
      if (!yes) requireTerminal();
      return withClient(target, async (client) => {
        const lock = await client.inspect(key);
        const hasMember = ({ holders, waiters }: LockDetails): boolean =>
          [...holders, ...waiters].some((each) => each.member === member);
        if (member === undefined ? !isLocked(lock) : !hasMember(lock)) {
          const what =
            member === undefined
              ? `${printable(key)} is free ${underPrefix(target.prefix)}.`
              : `${printable(member)} is not a holder or waiter.`;
          output.write({ released: [], removed: [] }, () => what);
          return EXIT.finding;
        }
        if (!yes) {
          const ofTask = key.startsWith(TASK_PREFIX) && lock.holders.length > 0 ? `${OF_TASK}\n\n` : '';
          process.stderr.write(`${detailsText(lock, output, target.prefix)}\n\n${CONSEQUENCES}\n\n${ofTask}`);
          const whom = member === undefined ? '' : ` from ${printable(member)}`;
          if (!(await confirm(`Take ${printable(key)} away${whom}?`))) {
            output.write({ released: [], removed: [] }, () => 'Nothing was changed.');
            return EXIT.finding;
          }
        }
        // Another caller may have acquired the lock during the prompt. Only the holders that the user saw lose it.
        const confirmedHolders = yes ? [] : lock.holders.map((holder) => holder.member);
        const forced = await forceRelease(client, key, member === undefined ? confirmedHolders : [member], by);
        // The release has succeeded, even if the next holder can't be looked up.
        const now = output.isJson ? undefined : await client.inspect(key).catch(() => undefined);
        output.write(
          forced,
          () => forcedText(key, forced) + (now?.holders.length ? `\nNow held by ${holderText(now)}.` : ''),
        );
        const isDone = forced.released.length > 0 || forced.removed.length > 0 || lock.holders.length === 0;
        return isDone ? EXIT.ok : EXIT.finding;
      });
    },
  );
}

/** @param members who loses the lock. If empty, all holders lose it, and a cooldown or hand-off ends too. */
async function forceRelease(
  client: LockClient,
  key: string,
  members: readonly string[],
  by: string,
): Promise<ForcedRelease> {
  if (members.length === 0) return client.forceRelease(key, { by });
  const all: ForcedRelease[] = [];
  for (const member of members) all.push(await client.forceRelease(key, { by, member }));
  return { released: all.flatMap(({ released }) => released), removed: all.flatMap(({ removed }) => removed) };
}

function forcedText(key: string, { released, removed }: ForcedRelease): string {
  const lines = [
    ...released.map((holder) => `Taken from ${processText(holder)}, ${noticeText(holder)}.`),
    ...removed.map((member) => `Removed from the queue: ${printable(member)}.`),
  ];
  return lines.length > 0 ? lines.join('\n') : `The holder of ${printable(key)} has already released it.`;
}

function noticeText({ told, remainingMs }: ForcedHolder): string {
  const risk = `may keep working for up to ${durationText(Math.max(1_000, remainingMs))}`;
  return told
    ? `which was sent a notice. If it misses the notice, it ${risk}`
    : `which couldn't be notified and ${risk}`;
}
