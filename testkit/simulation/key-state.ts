import type { RedisServer as Server } from './redis/server.ts';

export interface Holder {
  member: string;
  token: number;
  permits: number;
  /** In ms of the server's clock. */
  expiresAt: number;
}

/** The only key of a plan with batches. */
export const KEY = 'a';

/** The key that stores the highest token. */
export const FENCE = 'lock:fence';

const LOCK = `lock:{${KEY}}`;

/** A lock's holders on a server, also those of unconfirmed grants. */
export function holdersOn({ data }: Server, lock = LOCK): Holder[] {
  const { value, expiresAt = 0 } = data.entries.get(lock) ?? {};
  const fields =
    value instanceof Map
      ? [...value.keys()].map((member) => ({ member, score: Number(value.get('@until') ?? expiresAt) }))
      : [];
  return (Array.isArray(value) ? value : fields).flatMap(({ member: name, score }) => {
    const [, member, token, permits = 1] = /^(.+)\/(\d+)(?:\*(\d+))?$/.exec(name) ?? [];
    if (!member || score < data.nowMs) return [];
    return [{ member, token: Number(token), permits: Number(permits), expiresAt: score }];
  });
}

/** The member of a plain lock's unconfirmed grant, even after its deadline. */
export function grantedOn({ data }: Server, lock: string) {
  const { value } = data.entries.get(lock) ?? {};
  const fields = value instanceof Map && value.has('@until') ? [...value.keys()] : [];
  return fields.flatMap((field) => /^(.+)\/\d+$/.exec(field)?.[1] ?? []);
}

/** The entries of the key's queue, in order. A `!` marks a member whose inbox the server can't see. */
function queueOn({ data }: Server, lock = LOCK) {
  const { value } = data.entries.get(`${lock}:queue`) ?? {};
  return Array.isArray(value) ? value.map(({ member }) => member) : [];
}

/** The members in the key's queue, in order. */
export const waitersOn = (server: Server, lock = LOCK) => queueOn(server, lock).map((entry) => entry.replace('!', ''));

/** Those of them of which the server knows that they don't listen. */
export const deafWaitersOn = (server: Server) =>
  queueOn(server).filter((entry) => !entry.endsWith('!') && server.listeners(`lock:inbox:${clientOf(entry)}`) === 0);

/** The client of a member. */
export const clientOf = (member: string) => member.replace(/#\d+$/, '');

/** The share that a waiter wants, unless the lock is a plain one. */
export function shareOn({ data }: Server, member: string) {
  const [permits = 0, limit] = (data.HGET(`${LOCK}:members`, member) || '').split(' ').map(Number);
  return limit ? { permits, limit } : undefined;
}
