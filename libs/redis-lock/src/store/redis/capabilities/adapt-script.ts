import { slotOf, tagOf } from '../cluster/hash-slots.js';
import type { Script } from '../scripts/script.js';
import type { Capabilities } from './capabilities.js';

/** The part of a script that is adapted. */
export type ScriptText = Pick<Script<never, unknown>, 'lua' | 'keys'>;

/** A script that is adapted to one server. */
export interface AdaptedScript {
  readonly lua: string;
  /** Publishes the messages in a reply, if any, and returns the reply of the original script. */
  readonly unwrap: (reply: unknown, publish: (channel: string, message: string) => void) => unknown;
}

/** The call through which every script publishes. */
const PUBLISH = "redis.pcall('PUBLISH', ";

/** Adapts a script to a server. For most servers, the text stays as it is. */
export function adaptScript({ lua, keys }: ScriptText, { relays, tokenFloor }: Capabilities): AdaptedScript {
  const fence = keys.indexOf('fence') + 1;
  const text = tokenFloor > 0 && fence > 0 ? raiseCounter(`KEYS[${fence}]`, tokenFloor) + lua : lua;
  if (!relays || !lua.includes(PUBLISH)) return { lua: text, unwrap: (reply) => reply };
  return {
    lua: withOutbox(text),
    unwrap: (wrapped, publish) => {
      const [messages, reply = null] = wrapped as [[channel: string, message: string][], unknown];
      for (const [channel, message] of messages) publish(channel, message);
      return reply;
    },
  };
}

/** Where each slot has a token counter, replaces the prefix's counter with that of the first key's slot. */
export function adaptKeys(
  { keys: keyNames }: Pick<ScriptText, 'keys'>,
  keys: readonly string[],
  { perSlot, greedyTags }: Capabilities,
): readonly string[] {
  if (!perSlot) return keys;
  return keys.map((key, at) =>
    keyNames[at] === 'fence' ? `${key}:{${tagOf(slotOf(keys[0] ?? '', greedyTags))}}` : key,
  );
}

/**
 * Lua that raises the counter to `floor`. A token is never below the clock, so the floor matters only until the shard's
 * clock has passed it.
 */
function raiseCounter(counter: string, floor: number): string {
  return `
if tonumber(redis.call('TIME')[1]) <= ${Math.floor(floor / 1e6)} then
  local counted = tonumber(redis.call('GET', ${counter}) or 0)
  if counted and counted < ${floor} then redis.call('SET', ${counter}, '${floor}', 'KEEPTTL') end
end
`;
}

/**
 * Makes a script return its messages with its reply, instead of publishing them. If a message gets lost, the waiter
 * finds its grant at its next poll.
 */
function withOutbox(lua: string): string {
  return `
local outbox = {}
local function post(channel, message)
  outbox[#outbox + 1] = {channel, message}
  return 0
end
local function main()
${lua.replaceAll(PUBLISH, 'post(')}
end
local answer = main()
return {outbox, answer}
`;
}
