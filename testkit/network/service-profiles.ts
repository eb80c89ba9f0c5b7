import { createHash } from 'node:crypto';
import slotOf from 'cluster-key-slot';
import { Network } from './network.ts';

/** The rules of a hosted service, as its documentation or its users describe them. */
export interface Profile {
  /** The keys of a script must share this slot. */
  slotOf?: (key: string) => number;
  /** The error if they don't. */
  crossSlot?: string;
  /** The service presents itself as a Cluster with one node. */
  clusterApi?: boolean;
  /** Channels have slots too, and scripts can't publish outside their own. */
  shardsChannels?: boolean;
  /** Commands that scripts may not call, with their errors. */
  notInScripts?: Record<string, string>;
  /** The service's full reply to INFO. */
  info?: string;
  /** Lua patterns in the server's own reply to INFO, and their replacements. */
  infoEdits?: [string, string][];
  /** Returns the error if the service rejects the command. */
  refuses?: (command: string[]) => string | undefined;
}

const CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot";
const OTHER_SLOT = 'ERR Script attempted to access keys that do not hash to the same slot';

/** The default rule in "Clustering Redis Databases" of the Redis Cloud documentation. */
const standardSlotOf = (key: string) => slotOf(/.*\{(.*)\}.*/s.exec(key)?.[1] ?? key);

/** INFO is "not supported for scripts" in the command tables of Redis Cloud and Redis Software. */
export const ENTERPRISE = { notInScripts: { INFO: 'ERR This Redis command is not allowed from script' } };

/**
 * Redis Cloud and Azure Managed Redis reportedly leave `maxmemory` out of INFO, and Azure hides the address of a replica.
 */
export const ENTERPRISE_INFO: Profile = {
  infoEdits: [
    ['\nmaxmemory:[^\n]*', ''],
    ['ip=[^,]*,port=%d+', 'ip=0.0.0.0,port=0'],
  ],
};

/** Redis 6.0 doesn't support `SET … GET`. */
export const REDIS_6_0 = {
  info: 'redis_version:6.0.16\r\nrole:master\r\nmaxmemory_policy:noeviction\r\n',
  notInScripts: { SET: 'ERR syntax error' },
};

/** Envoy's Redis proxy before it supported HELLO and TIME, with the commands that locks use. */
export const ENVOY: Profile = {
  refuses: ([name = '', ...args]) => {
    if (/^(auth|ping|eval|evalsha|exists|get|set|del|h(?!ello)\w+|z\w+|pexpire|pttl)$/i.test(name)) return undefined;
    return args.length === 0 ? 'invalid request' : `unsupported command '${name}'`;
  },
};

/** The services that the manual lists as tested against their rules. */
export const PROFILES = {
  // Redis Cloud, Redis Enterprise, and Azure Managed Redis with the Enterprise clustering policy
  'a sharded endpoint': { slotOf, ...ENTERPRISE_INFO },
  'standard hashing': { slotOf: standardSlotOf },
  'standard hashing with the Cluster API': { slotOf: standardSlotOf, clusterApi: true },
  // "Use a Lua script" in the user guide of ApsaraDB for Redis, without its check of a script's text
  "Alibaba's proxy": {
    slotOf,
    crossSlot: 'ERR eval/evalsha command keys must be in same slot',
    notInScripts: { PUBLISH: 'ERR unsupported command', PUBSUB: 'ERR unsupported command' },
  },
  // https://github.com/spring-projects/spring-integration/issues/10471
  'ElastiCache Serverless': {
    slotOf,
    clusterApi: true,
    shardsChannels: true,
    info: 'redis_version:7.1\r\nredis_mode:cluster\r\nrole:master\r\ncluster_enabled:1\r\n',
  },
} satisfies Record<string, Profile>;

/** A single Redis behind a proxy that applies a service's rules. All data stays on that one server. */
export class Service {
  network: Network;
  profile: Profile;
  /** Maps the digest of each original script to that of the rewritten script. */
  #digests = new Map<string, string>();

  /** @param profile may be replaced while clients are connected */
  constructor(network: Network, profile: Profile) {
    this.network = network;
    this.profile = profile;
    network.translator = () => eachCommand((command) => this.#translate(command));
  }

  /** @param port of a Redis that isn't in cluster mode */
  static async before(port: number, profile: Profile) {
    return new Service(await Network.to(port), profile);
  }

  /** The `connection` option that the manual gives for this service. */
  get connection() {
    const { url } = this.network;
    return this.profile.clusterApi ? { cluster: [url] } : url;
  }

  /**
   * Returns the command to send to the server instead. The service's own replies are also produced by the server, which
   * keeps all replies in order.
   */
  #translate(command: string[]): string[] {
    const [name = '', first = '', ...rest] = command;
    const { clusterApi, shardsChannels, info, infoEdits, refuses } = this.profile;
    const refusal = refuses?.(command);
    if (refusal) return failure(refusal);
    switch (name.toUpperCase()) {
      case 'INFO':
        if (infoEdits) return ['EVAL', EDITED_INFO, '0', first || 'default', ...infoEdits.flat()];
        return info === undefined ? command : ['ECHO', info];
      case 'CLUSTER':
        if (!clusterApi) return failure('ERR command is not allowed');
        if (/keyslot/i.test(first)) return answer(String(this.profile.slotOf?.(rest[0] ?? '')));
        if (/slots/i.test(first)) return answer(`{{0, 16383, {'127.0.0.1', ${this.network.port}, 'node'}}}`);
        return failure('ERR unknown subcommand');
      case 'SUBSCRIBE':
        return (shardsChannels && this.#refusal([first, ...rest])) || command;
      case 'SCRIPT':
        return /load/i.test(first) ? [name, first, this.#restrict(rest[0] ?? '')] : command;
      case 'EVAL':
        return this.#refusal(keysIn(rest)) ?? [name, this.#restrict(first), ...rest];
      case 'EVALSHA':
        return this.#refusal(keysIn(rest)) ?? [name, this.#digests.get(first) ?? '0'.repeat(40), ...rest];
      default:
        return command;
    }
  }

  #refusal(keys: string[]) {
    const slots = new Set(keys.map((key) => this.profile.slotOf?.(key)));
    return slots.size > 1 ? failure(this.profile.crossSlot ?? CROSSSLOT) : undefined;
  }

  /** Prepends the service's rules to a script. Assumes that no inbox shares a lock's slot. */
  #restrict(lua: string) {
    const { notInScripts, shardsChannels } = this.profile;
    const refused = Object.entries({ ...notInScripts, ...(shardsChannels && { PUBLISH: OTHER_SLOT }) });
    const restricted = `local server, refused = redis, {${refused.map(([name, error]) => `${name} = '${error}'`).join()}}
local redis = {
  call = function(name, ...) if refused[name] then error({err = refused[name]}) end return server.call(name, ...) end,
  pcall = function(name, ...) return refused[name] and {err = refused[name]} or server.pcall(name, ...) end,
}
${lua}`;
    this.#digests.set(digestOf(lua), digestOf(restricted));
    return restricted;
  }
}

const EDITED_INFO = `local info = redis.call('INFO', ARGV[1])
for at = 2, #ARGV, 2 do info = info:gsub(ARGV[at], ARGV[at + 1]) end
return info`;

const answer = (lua: string) => ['EVAL', `return ${lua}`, '0'];
const failure = (error: string) => [...answer('{err = ARGV[1]}'), error];
const keysIn = ([count, ...args]: string[]) => args.slice(0, Number(count));
const digestOf = (lua: string) => createHash('sha1').update(lua).digest('hex');

/** Rewrites a stream of commands whose arguments are UTF-8. */
function eachCommand(translate: (command: string[]) => string[]): (chunk: Buffer) => Buffer {
  let pending = Buffer.alloc(0);
  return (chunk) => {
    pending = Buffer.concat([pending, chunk]);
    let text = '';
    for (let next = firstCommand(pending); next; next = firstCommand(pending)) {
      pending = pending.subarray(next.length);
      const words = translate(next.words);
      text += `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`;
    }
    return Buffer.from(text);
  };
}

/** Undefined until a whole command has arrived. */
function firstCommand(bytes: Buffer) {
  let at = 0;
  const header = () => {
    const [start, end] = [at + 1, bytes.indexOf('\r\n', at)];
    at = end + 2;
    return end < 0 ? undefined : Number(bytes.toString('latin1', start, end));
  };
  const count = header();
  if (count === undefined) return undefined;
  const words = [];
  while (words.length < count) {
    const size = header();
    if (size === undefined || at + size + 2 > bytes.length) return undefined;
    words.push(bytes.toString('utf8', at, at + size));
    at += size + 2;
  }
  return { words, length: at };
}
