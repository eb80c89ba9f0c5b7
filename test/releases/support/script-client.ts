import { randomBytes } from 'node:crypto';
import { Redis } from 'ioredis';

export type ScriptTexts = Readonly<Record<'acquire' | 'release' | 'renew' | 'inspect', string>>;

/** Runs the scripts of a plain lock directly, without the library. */
export class ScriptClient {
  readonly instance = `old-host-1-${randomBytes(16).toString('hex')}`;
  /** `<token> <member> <name of the lock>`, as they came. */
  readonly messages: string[] = [];
  private members = 0;

  private constructor(
    private readonly redis: Redis,
    private readonly inbox: Redis,
    private readonly prefix: string,
    private readonly scripts: ScriptTexts,
  ) {}

  static async connect(url: string, prefix: string, scripts: ScriptTexts): Promise<ScriptClient> {
    const client = new ScriptClient(new Redis(url), new Redis(url), prefix, scripts);
    client.inbox.on('message', (_, message: string) => message && client.messages.push(message));
    await client.inbox.subscribe(`${prefix}:inbox:${client.instance}`);
    return client;
  }

  nextMember(): string {
    return `${this.instance}#${++this.members}`;
  }

  nameOf(key: string): string {
    return `${this.prefix}:{${key}}`;
  }

  /**
   * @param arrival a member that queues: its place, '0' for a new one.
   * @param mark '!' for a member whose inbox cannot be counted.
   */
  async acquire(key: string, member: string, leaseMs: number, arrival?: string, mark = ''): Promise<unknown[]> {
    const notAfter = (Date.now() + 60_000) * 1_000;
    return this.eval('acquire', key, [member, leaseMs, notAfter, ...(arrival === undefined ? [] : [arrival, mark])]);
  }

  /** @param token '' for whatever the member has. */
  async release(
    key: string,
    member: string,
    token: string,
    minHoldMs = 0,
    successor?: { member: string; leaseMs: number },
  ): Promise<unknown[]> {
    const next = successor ? [successor.member, successor.leaseMs, '0', ''] : [];
    return this.eval('release', key, [member, token, minHoldMs, ...next]);
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<number> {
    return (await this.redis.eval(this.scripts.renew, 1, this.nameOf(key), owner, leaseMs)) as number;
  }

  async inspect(key: string): Promise<unknown[] | null> {
    const name = this.nameOf(key);
    return (await this.redis.eval(this.scripts.inspect, 2, name, `${name}:queue`)) as unknown[] | null;
  }

  /** The token of a grant that was delivered to this member. */
  grantTo(member: string): string | undefined {
    const message = this.messages.findLast((each) => each.split(' ')[1] === member);
    return message?.split(' ')[0];
  }

  close(): void {
    this.redis.disconnect();
    this.inbox.disconnect();
  }

  private async eval(script: 'acquire' | 'release', key: string, args: (string | number)[]): Promise<unknown[]> {
    const name = this.nameOf(key);
    const keys = [name, `${name}:queue`, `${this.prefix}:fence`];
    const answer: unknown = await this.redis.eval(this.scripts[script], 3, ...keys, ...args);
    if (Array.isArray(answer)) return answer as unknown[];
    // The reply is a bare value if nobody else wants the lock.
    return script === 'acquire' ? ['acquired', answer, Number(args[1])] : [answer];
  }
}
