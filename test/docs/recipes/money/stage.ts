import { afterAll, beforeAll } from '@jest/globals';
import type { Redis } from 'ioredis';
import { DataSource } from 'typeorm';
import { startMariadb, startPostgres, startRedis } from '../../../../testkit/servers/index.ts';
import { newRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { temporaryFolder } from '../../run.js';
import { writeProject, type Edit } from './project.js';
import { RecipeNode, type Call, type DatabaseType, type NodeSettings, type Orm } from './recipe-node.js';
import type { Args, Entry, Recipe, World } from './recipes.js';

/** A private Redis and database for a `describe`, since the trials flush the one and watch the other's row locks. */
export class Servers {
  redis!: Redis;
  urls!: { redisUrl: string; databaseUrl: string };
  private admin!: DataSource;

  constructor(readonly type: DatabaseType) {
    const opened = new AsyncDisposableStack();
    beforeAll(async () => {
      const stop = async (server: { stop(): Promise<unknown> }) => void (await server.stop());
      const redisUrl = opened.adopt(await startRedis(), stop).url;
      const databaseUrl = opened.adopt(await (type === 'mariadb' ? startMariadb() : startPostgres()), stop).url;
      this.urls = { redisUrl, databaseUrl };
      this.redis = opened.adopt(newRedis(redisUrl), (redis) => redis.disconnect());
      this.admin = opened.adopt(await new DataSource({ type, url: databaseUrl }).initialize(), async (source) =>
        source.destroy(),
      );
    }, 120_000);
    afterAll(async () => opened.disposeAsync());
  }

  readonly sql = async (text: string): Promise<Entry[]> => {
    const rows = await this.admin.query<object[]>(this.type === 'mariadb' ? text.replaceAll('"', '`') : text);
    return /^(SELECT|SHOW)/.test(text) ? rows.map(Object.values) : [];
  };

  /** Whether a call waits for a lock in Redis, or for a row. */
  async hasWaiter(): Promise<boolean> {
    if ((await this.redis.keys('*:queue')).length > 0) return true;
    const [row] = await this.sql(
      this.type === 'mariadb'
        ? "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'"
        : 'SELECT COUNT(*) FROM pg_locks WHERE NOT granted',
    );
    return Number(row?.at(-1)) > 0;
  }
}

/** How two calls overlap. */
export interface Overlap {
  /** The first call pauses after this await. */
  step: number;
  /** What happens then, before the second call begins. */
  meanwhile?: () => unknown;
  /** The second call pauses after the same await, until the first has gone on as far as it can. */
  bothPause?: boolean;
  /** The first call learns of a lost lock before it goes on. */
  checksLock?: boolean;
}

/** A recipe on two nodes, each a process of its own. */
export class Stage {
  world!: World;
  root!: string;
  private readonly opened = new AsyncDisposableStack();
  private one!: RecipeNode;
  private other!: RecipeNode;
  private settings!: NodeSettings;

  private constructor(
    readonly recipe: Recipe,
    readonly servers: Servers,
  ) {}

  /** Opens the stage for a `describe`. */
  static use(recipe: Recipe, servers: Servers, orm: Orm, edit?: Edit): Stage {
    const stage = new Stage(recipe, servers);
    const { opened } = stage;
    beforeAll(async () => {
      const folder = opened.use(await temporaryFolder());
      const { providers, method, outside = {} } = recipe;
      const files = await writeProject(folder, recipe, orm, servers.type, edit);
      const settings = { orm, database: servers.type, ...servers.urls, files, providers, method };
      stage.root = folder.root;
      stage.settings = { ...settings, outside: Object.keys(outside), createsTables: false };
      [stage.one, stage.other] = await Promise.all([stage.startNode(true), stage.startNode()]);
    }, 120_000);
    afterAll(async () => opened.disposeAsync());
    return stage;
  }

  async reset(): Promise<void> {
    const { redis, sql } = this.servers;
    this.world = { effects: new Map(), refunded: 0 };
    await redis.flushall();
    for (const text of [...this.one.tables.map((table) => `DELETE FROM "${table}"`), ...this.recipe.seed])
      await sql(text);
  }

  /** Redis is back empty, as after a failover, and the holder doesn't know yet. */
  readonly loseLock = async (): Promise<unknown> => this.servers.redis.flushall();

  /** Makes a call from beginning to end. */
  async run(args: Args): Promise<Call> {
    return this.ended(this.other.begin(args));
  }

  /** Pauses the first call, and lets the second run on the other node as far as it can. Then both end. */
  async overlap(first: Args, second: Args, { step, meanwhile, bothPause, checksLock }: Overlap): Promise<Call[]> {
    const paused = await this.pause(this.one, first, step);
    await meanwhile?.();
    const later = this.other.begin(second, bothPause ? step : 0);
    await waitFor(async () => later.state !== 'running' || this.servers.hasWaiter());
    this.one.resume(checksLock);
    await waitFor(async () => paused.state === 'ended' || this.servers.hasWaiter());
    this.other.resume();
    return [await this.ended(paused), await this.ended(later)];
  }

  /** Starts a node for each crash. They start together, because starting takes most of a trial's time. */
  async victims(count: number): Promise<RecipeNode[]> {
    return Promise.all(Array.from({ length: count }, async () => this.startNode()));
  }

  /** Kills a node after an await of its call, and lets its leases end. */
  async crash(victim: RecipeNode, args: Args, step: number): Promise<void> {
    await this.pause(victim, args, step);
    await victim.kill();
    for (const lock of await this.servers.redis.keys('*}')) await this.servers.redis.del(lock);
  }

  private async pause(node: RecipeNode, args: Args, step: number): Promise<Call> {
    const call = node.begin(args, step);
    await waitFor(() => call.state !== 'running');
    if (call.state === 'ended') throw new Error(`The call ended before await ${step}: ${call.error}`);
    return call;
  }

  private async ended(call: Call): Promise<Call> {
    await waitFor(() => call.state === 'ended');
    if (this.recipe.repeatError && call.error?.includes(this.recipe.repeatError)) delete call.error;
    return call;
  }

  private async startNode(createsTables = false): Promise<RecipeNode> {
    const node = await RecipeNode.start({ ...this.settings, createsTables }, (name, args) =>
      this.recipe.outside?.[name]?.(this.world, ...args),
    );
    return this.opened.adopt(node, async () => node.kill());
  }
}
