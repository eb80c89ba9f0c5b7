import type { Command } from 'commander';
import { isLocked } from '../../client/inspecting/lock-details.js';
import type { ForcedHolder, ForcedRelease } from '../../client/inspecting/forced-release.js';
import { TASK_PREFIX } from '../../client/tasks/data/task-keys.js';
import { withClient } from '../connection/client.js';
import { awaitChange, EXIT, type ExitCode } from '../errors.js';
import { detailsText } from '../locks/details-text.js';
import { holderText, processText } from '../locks/lock-columns.js';
import { freeText } from '../locks/prefix-text.js';
import { confirm, requireTerminal } from '../output/confirm.js';
import { durationText } from '../output/duration-text.js';
import { printable } from '../../shared/printable.js';
import { throwAsUncertain } from '../../shared/uncertain.js';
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
        const unchanged = (why: string): ExitCode => {
          output.write({ released: [], removed: [] }, () => why);
          return EXIT.finding;
        };
        if (member === undefined && !isLocked(lock))
          return unchanged(`${printable(key)} ${freeText(key, target.prefix)}.`);
        if (member !== undefined && ![...lock.holders, ...lock.waiters].some((each) => each.member === member))
          return unchanged(`${printable(member)} is not among the holders and the first 100 waiters.`);
        if (!yes) {
          const ofTask = key.startsWith(TASK_PREFIX) && lock.holders.length > 0 ? `${OF_TASK}\n\n` : '';
          process.stderr.write(`${detailsText(lock, output, target)}\n\n${CONSEQUENCES}\n\n${ofTask}`);
          const whom = member === undefined ? '' : ` from ${printable(member)}`;
          if (!(await confirm(`Take ${printable(key)} away${whom}?`))) return unchanged('Nothing was changed.');
        }
        // Another caller may have acquired the lock during the prompt. Only the holders that the user saw lose it.
        // Without a member, all holders lose it, and a cooldown or hand-off ends too.
        const seen = lock.holders.map((holder) => holder.member);
        const isHeld = async (): Promise<boolean> => seen.length > 0 || (await client.inspect(key)).holders.length > 0;
        const members = !yes && member === undefined && (await isHeld()) ? seen : [member];
        const hasChanged = `Nothing was released: ${printable(key)} has changed in the meantime.`;
        // A waiter keeps its member when it gets the lock.
        const wasWaiter = !yes && member !== undefined && !seen.includes(member);
        if (wasWaiter && (await client.inspect(key)).holders.some((holder) => holder.member === member))
          return unchanged(hasChanged);
        // Only the event tells that a cooldown or a hand-off was ended.
        let isChanged = false;
        client.events.on('forced', () => (isChanged = true));
        const all: ForcedRelease[] = [];
        const hint = 'Check the lock with "inspect" before you try again.';
        for (const each of members) {
          const request = client.forceRelease(key, { by, member: each });
          all.push(await awaitChange(isChanged ? request.catch(throwAsUncertain) : request, hint));
        }
        if (!isChanged) return unchanged(hasChanged);
        const forced = { released: all.flatMap((one) => one.released), removed: all.flatMap((one) => one.removed) };
        // The release has succeeded, even if the next holder can't be looked up.
        const now = output.isJson ? undefined : await client.inspect(key).catch(() => undefined);
        const next = now?.holders.length ? `\nNow held by ${holderText(now)}.` : '';
        const ended = `Ended the ${lock.handedOff ? 'hand-off' : 'minHold cooldown'} of ${printable(key)}.`;
        output.write(forced, () => (forcedText(forced) || ended) + next);
        return EXIT.ok;
      });
    },
  );
}

function forcedText({ released, removed }: ForcedRelease): string {
  return [
    ...released.map(
      (holder) => `Taken from ${processText(holder)}, ${noticeText(holder)}. Its work may still be running.`,
    ),
    ...removed.map((member) => `Removed from the queue: ${printable(member)}.`),
  ].join('\n');
}

function noticeText({ told, remainingMs }: ForcedHolder): string {
  if (told) return 'which was sent a notice';
  return `which couldn't be notified and may not find out for ${durationText(Math.max(1_000, remainingMs))}`;
}
