/**
 * @typedef {import('./redis/server.ts').RedisServer} Server
 *
 * @typedef {object} Holder
 * @property {string} member
 * @property {number} token
 * @property {number} permits
 * @property {number} expiresAt in ms of the server's clock
 */

/** The only key of a plan with batches. */
export const KEY = 'a';

/** The key that stores the highest token. */
export const FENCE = 'lock:fence';

const LOCK = `lock:{${KEY}}`;

/** A lock's holders on a server, also those of unconfirmed grants. @param {Server} server @returns {Holder[]} */
export function holdersOn({ data }, lock = LOCK) {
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

/** The member of a plain lock's unconfirmed grant, even after its deadline. @param {Server} server @param {string} lock */
export function grantedOn({ data }, lock) {
  const { value } = data.entries.get(lock) ?? {};
  const fields = value instanceof Map && value.has('@until') ? [...value.keys()] : [];
  return fields.flatMap((field) => /^(.+)\/\d+$/.exec(field)?.[1] ?? []);
}

/** The entries of the key's queue, in order. A `!` marks a member whose inbox the server can't see. @param {Server} server */
function queueOn({ data }, lock = LOCK) {
  const { value } = data.entries.get(`${lock}:queue`) ?? {};
  return Array.isArray(value) ? value.map(({ member }) => member) : [];
}

/** The members in the key's queue, in order. @param {Server} server */
export const waitersOn = (server, lock = LOCK) => queueOn(server, lock).map((entry) => entry.replace('!', ''));

/** Those of them of which the server knows that they don't listen. @param {Server} server */
export const deafWaitersOn = (server) =>
  queueOn(server).filter((entry) => !entry.endsWith('!') && server.listeners(`lock:inbox:${clientOf(entry)}`) === 0);

/** The client of a member. @param {string} member */
export const clientOf = (member) => member.replace(/#\d+$/, '');

/** The share that a waiter wants, unless the lock is a plain one. @param {Server} server @param {string} member */
export function shareOn({ data }, member) {
  const [permits = 0, limit] = (data.HGET(`${LOCK}:members`, member) || '').split(' ').map(Number);
  return limit ? { permits, limit } : undefined;
}
