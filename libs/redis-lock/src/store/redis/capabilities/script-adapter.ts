import { isDeepStrictEqual } from 'node:util';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import { toUnavailable } from '../errors/redis-errors.js';
import { sha1, type Script } from '../scripts/script.js';
import { adaptScript, type ScriptText } from './adapt-script.js';
import { assumedCapabilities, probeCapabilities, type Capabilities, type ProbeTarget } from './capabilities.js';

/** What a {@link ScriptAdapter} needs from its connection. */
export interface ScriptAdapterOptions {
  /** The prefix of the locks. Without it, the server isn't probed and scripts run as they are. */
  readonly prefix?: string;
  /** Returns one of the server's slots. Only for a node of a Cluster. */
  readonly ownSlot?: () => number;
  readonly scripts: readonly ScriptText[];
  readonly call: ProbeTarget['call'];
}

const BRACES =
  'the hashing policy of this Redis splits a lock whose key has a {tag} over several slots; remove the braces ' +
  'from the key';

/** Tracks the capabilities of one server, and adapts the scripts to them. */
export class ScriptAdapter {
  /** Replaced only if a capability has changed, so callers can compare it by identity. */
  capabilities: Capabilities;
  private adapted = new WeakMap<object, unknown>();
  private probing: Promise<unknown> | undefined;
  private shouldProbeAgain = false;

  constructor(private readonly options: ScriptAdapterOptions) {
    // A Redlock server isn't probed, because it has to be a single server anyway.
    this.capabilities = {
      ...assumedCapabilities(options.ownSlot !== undefined),
      batches: options.prefix === undefined,
    };
  }

  /** Probes the server. If the probe fails, the known capabilities stay, and this resolves to the error. */
  probe(mayRepeat = true): Promise<unknown> {
    const { prefix, ownSlot, call } = this.options;
    if (prefix === undefined) return Promise.resolve();
    this.shouldProbeAgain = false;
    this.probing ??= probeCapabilities({ prefix, slot: ownSlot?.(), call })
      .then((found) => this.adopt(found))
      .catch((error: unknown) => {
        this.shouldProbeAgain = mayRepeat;
        return error;
      })
      .finally(() => (this.probing = undefined));
    return this.probing;
  }

  /**
   * Call this when a script was refused for the slots of its keys: the database may have been sharded since we
   * connected.
   * @param used the capabilities that the script was adapted to
   * @throws LockUnavailableError unless the script is worth resending.
   */
  async recover(name: string, refusal: unknown, used: Capabilities): Promise<void> {
    const failure = this.capabilities === used ? await this.probe() : undefined;
    const cause = failure ?? this.capabilities.redirects;
    if (cause) throw toUnavailable(name, cause);
    if (this.capabilities !== used) return;
    if (!used.greedyTags || !name.includes('{')) throw toUnavailable(name, refusal);
    throw new LockUnavailableError(name, BRACES, {
      cause: refusal,
      retryable: false,
      mayHaveRun: false,
      summary: BRACES,
    });
  }

  /** A script has run, so the server responds: repeats a failed probe once. */
  onScriptRan(): void {
    if (this.shouldProbeAgain) void this.probe(false);
  }

  /** Returns the script to send in place of this one. */
  script<Args extends readonly unknown[], Reply>(script: Script<Args, Reply>): Script<Args, Reply> {
    const known = this.adapted.get(script) as Script<Args, Reply> | undefined;
    if (known) return known;
    const { lua, unwrap } = adaptScript(script, this.capabilities);
    const publish = (channel: string, message: string): void => this.send('publish', channel, message);
    const read = (reply: unknown, args: Args): Reply => script.read(unwrap(reply, publish), args);
    const adapted = lua === script.lua ? script : { ...script, lua, sha: sha1(lua), read };
    this.adapted.set(script, adapted);
    return adapted;
  }

  private adopt(found: Capabilities): void {
    const { scripts } = this.options;
    if (!isDeepStrictEqual(found, this.capabilities)) {
      this.capabilities = found;
      this.adapted = new WeakMap();
    }
    for (const script of scripts) {
      const { lua } = adaptScript(script, found);
      if (lua !== script.lua) this.send('SCRIPT', 'LOAD', lua);
    }
  }

  /** Sends a command and ignores its errors. Only for commands that merely make locks faster. */
  private send(command: string, ...args: string[]): void {
    this.options.call(command, ...args).catch(() => undefined);
  }
}
