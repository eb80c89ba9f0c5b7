import { runInBackground } from '../../shared/async-context.js';
import { clientOf } from '../layout.js';
import type { ForcedNotice, Grant, GrantInbox, GrantListener, HeldReply, QueuePlace } from '../lock-store.js';
import { time } from '../../shared/time.js';

/** The open inboxes of one store's clients. Messages arrive asynchronously, as they do over a network. */
export class MemoryInboxes {
  private readonly listeners = new Map<string, GrantListener>();

  inbox(instance: string, listener: GrantListener): GrantInbox {
    return {
      usable: true,
      generation: 0,
      open: () => {
        this.listeners.set(instance, listener);
        this.deliverLater(instance, (open) => open.opened());
      },
      close: async () => {
        if (this.listeners.get(instance) === listener) this.listeners.delete(instance);
      },
    };
  }

  isOpen(member: string): boolean {
    return this.listeners.has(clientOf(member));
  }

  /** Whether a grant can be delivered to a waiting member. If not, the member is skipped. */
  canNotify({ member, unseen }: { readonly member: string; readonly unseen: boolean }): boolean {
    return unseen || this.isOpen(member);
  }

  /** The reply to a member that doesn't own the lock, with its place in the queue if it has one. */
  withPlace(held: HeldReply, member: string, place: Omit<QueuePlace, 'listening'> | undefined): HeldReply {
    return place ? { ...held, place: { ...place, listening: this.isOpen(member) } } : held;
  }

  notify(grant: Grant): void {
    this.deliverLater(clientOf(grant.member), (open) => open.granted(grant));
  }

  /** Notifies a member that it was removed by force. Returns whether its inbox is open. */
  notifyForced(notice: ForcedNotice): boolean {
    this.deliverLater(clientOf(notice.member), (open) => open.forced?.(notice));
    return this.isOpen(notice.member);
  }

  clear(): void {
    this.listeners.clear();
  }

  /** Runs outside the caller's context, because a listener's work doesn't belong to the caller's lock. */
  private deliverLater(instance: string, notify: (listener: GrantListener) => void): void {
    runInBackground(() =>
      time.setImmediate(() => {
        const listener = this.listeners.get(instance);
        if (listener) notify(listener);
      }),
    );
  }
}
