import type { MemoryLockStore } from 'nestjs-redis-lock';
import type {
  AcquireCommand,
  AcquireReply,
  Grant,
  GrantInbox,
  GrantListener,
  HandOffCommand,
  JoinCommand,
  ReleaseCommand,
  ReleaseReply,
  RenewCommand,
  RenewReply,
} from 'nestjs-redis-lock/store';
import { Link } from './link.js';

interface Replies {
  acquire: AcquireReply;
  release: ReleaseReply;
  renew: RenewReply;
}

/** Handles one command. It may run the command, and may return any reply. */
type Script<Reply> = (carryOut: () => Promise<Reply>) => Promise<Reply> | Reply;

/**
 * A client's link to a memory store. The test scripts what happens to each command, and the link records what was sent.
 */
export class ScriptedLink extends Link {
  readonly acquires: AcquireCommand[] = [];
  readonly releases: ReleaseCommand[] = [];
  readonly renewals: RenewCommand[] = [];
  /** How often the inbox was opened. */
  opened = 0;
  private mayListen = true;
  private connections = 0;
  private listener: GrantListener | undefined;
  private readonly scripts: { [Name in keyof Replies]: Script<Replies[Name]>[] } = {
    acquire: [],
    release: [],
    renew: [],
  };

  constructor(private readonly store: MemoryLockStore) {
    super(store);
  }

  join(command: JoinCommand): Promise<RenewReply> {
    return this.store.join(command);
  }

  handOff(command: HandOffCommand): Promise<boolean> {
    return this.store.handOff(command);
  }

  /** The member of the client's first acquire. */
  get member(): string {
    return this.acquires[0]?.member ?? '';
  }

  /** Scripts the next command of this kind that has no script yet. */
  next<Name extends keyof Replies>(name: Name, script: Script<Replies[Name]>): void {
    this.scripts[name].push(script);
  }

  /** Delivers a grant to the client, whether or not the store made it. */
  deliverGrant(grant: Grant): void {
    this.listener?.granted(grant);
  }

  /** Simulates a reconnect, after which the inbox is open again. */
  reconnect(): void {
    this.connections++;
    this.listener?.opened();
  }

  /** Simulates a server that forbids the client's subscription from now on. */
  forbid(): void {
    this.mayListen = false;
    this.listener?.refused();
  }

  override acquire(command: AcquireCommand): Promise<AcquireReply> {
    this.acquires.push(command);
    // Once the command is sent, `stillWanted` is no longer called.
    if (command.stillWanted?.() === false) return super.acquire(command);
    return this.play('acquire', async () => super.acquire({ ...command, stillWanted: undefined }));
  }

  override release(command: ReleaseCommand): Promise<ReleaseReply> {
    this.releases.push(command);
    return this.play('release', async () => super.release(command));
  }

  override renew(commands: readonly RenewCommand[]): Promise<RenewReply>[] {
    this.renewals.push(...commands);
    return commands.map(async (command) =>
      this.play('renew', async () => (await super.renew([command])[0]) ?? { status: 'gone' }),
    );
  }

  override grants(instance: string, listener: GrantListener): GrantInbox {
    this.listener = listener;
    const inbox = super.grants(instance, listener);
    const { mayListen, connections } = { mayListen: () => this.mayListen, connections: () => this.connections };
    return {
      get usable() {
        return mayListen();
      },
      get generation() {
        return connections();
      },
      open: () => {
        this.opened++;
        inbox.open();
      },
      close: async () => inbox.close(),
    };
  }

  private async play<Name extends keyof Replies>(
    name: Name,
    carryOut: () => Promise<Replies[Name]>,
  ): Promise<Replies[Name]> {
    const script = this.scripts[name].shift();
    return script ? script(carryOut) : carryOut();
  }
}
