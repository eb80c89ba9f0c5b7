import type { HeldReply } from '../lock-store.js';

/** Returns the replies that name the holder that most servers report. */
export function repliesForTopHolder(replies: readonly HeldReply[]): HeldReply[] {
  const byHolder = new Map<string, HeldReply[]>();
  let most: HeldReply[] = [];
  for (const reply of replies) {
    const same = byHolder.getOrInsert(`${reply.holder}/${reply.token}`, []);
    same.push(reply);
    if (same.length > most.length) most = same;
  }
  return most;
}

/** Merges several servers' replies about one holder. It holds the lock until `needed` of those servers are free. */
export function mergeHeldReplies(replies: readonly HeldReply[], needed: number): HeldReply {
  const sorted = [...replies].sort((a, b) => a.remainingMs - b.remainingMs);
  const last = sorted[Math.min(sorted.length, Math.max(1, needed)) - 1] as HeldReply;
  return { ...last, queued: Math.max(...replies.map(({ queued }) => queued)) };
}
