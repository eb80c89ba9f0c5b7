import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Args } from './recipes.js';

export type Orm = 'TypeORM 1' | 'TypeORM 0.3' | 'Prisma 7' | 'Prisma 8';
export type DatabaseType = 'mariadb' | 'postgres';

export interface NodeSettings {
  orm: Orm;
  database: DatabaseType;
  databaseUrl: string;
  redisUrl: string;
  createsTables: boolean;
  files: string[];
  providers: string[];
  method: string;
  outside: string[];
}

export type ToNode =
  { args: Args; pauseAfter: number } | { resume: true; checksLock: boolean } | { value: unknown } | { error: unknown };

type FromNode = { paused: true } | { asks: string; args: Args } | { ended: { error?: string; awaits: number } };

export interface Call {
  readonly args: Args;
  state: 'running' | 'paused' | 'ended';
  /** How many awaits the call has passed when it ends. */
  awaits?: number;
  error?: string;
}

/** The parent's end of `node.mjs`. */
export class RecipeNode {
  private call!: Call;

  private constructor(
    private readonly child: ChildProcess,
    readonly tables: string[],
  ) {}

  /** @param answer runs a function that the recipe only declares */
  static async start(settings: NodeSettings, answer: (name: string, args: Args) => unknown): Promise<RecipeNode> {
    const child = fork(new URL('node.mjs', import.meta.url), [JSON.stringify(settings)], {
      // The child must not inherit Jest's flags, and `undefined` must arrive as it is.
      env: { ...process.env, NODE_OPTIONS: '', DATABASE_URL: settings.databaseUrl },
      execArgv: [],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let errors = '';
    child.stderr?.on('data', (text: Buffer) => (errors += text.toString()));
    const [ready] = (await Promise.race([once(child, 'message'), once(child, 'close')])) as [
      { tables?: string[] } | null,
    ];
    if (!ready?.tables) throw new Error(`The node didn't start: ${errors}`);
    const node = new RecipeNode(child, ready.tables);
    child.on('message', (message: FromNode) => {
      if ('paused' in message) node.call.state = 'paused';
      else if ('ended' in message) Object.assign(node.call, message.ended, { state: 'ended' });
      else
        void Promise.try(answer, message.asks, message.args).then(
          (value) => node.send({ value }),
          (error: Error) => node.send({ error: error.message }),
        );
    });
    return node;
  }

  /** @param pauseAfter the number of an await, from 1 */
  begin(args: Args, pauseAfter = 0): Call {
    this.call = { args, state: 'running' };
    this.send({ args, pauseAfter });
    return this.call;
  }

  /** Lets the call run to its end, even if it hasn't paused yet. With `checksLock`, it first asks Redis about its lock. */
  resume(checksLock = false): void {
    this.send({ resume: true, checksLock });
  }

  async kill(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'close');
  }

  private send(message: ToNode): void {
    this.child.send(message);
  }
}
