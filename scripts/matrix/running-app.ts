import { Child } from '../../testkit/child.ts';
import { freePort, startRedis } from '../../testkit/servers/index.ts';
import { until } from '../../testkit/until.ts';
import { outsideOfNpm, type Project } from './project.ts';

const endsWithinMs = 30_000;

/** A running process of a project's built app. */
export class RunningApp extends Child {
  url;

  constructor({ folder }: Project, redisUrl: string, port: number) {
    const env = { ...outsideOfNpm(), REDIS_URL: redisUrl, PORT: String(port) };
    super(process.execPath, ['dist/main.js'], { cwd: folder, env });
    this.url = `http://127.0.0.1:${port}`;
  }

  async answers() {
    await this.printed(/successfully started/); // Nest logs this before it starts listening
    await until('the app answers', async () => (await this.ask('', 'GET')).status > 0);
  }

  async ask(path: string, method: 'GET' | 'POST') {
    const answer = await fetch(`${this.url}/${path}`, { method });
    return { status: answer.status, text: await answer.text() };
  }

  /** @throws if the app has to be killed. */
  override async stop() {
    await super.stop(endsWithinMs);
    if (this.ending === 'SIGKILL') throw new Error(`The app did not shut down\n${this.output}`);
  }
}

/** Starts a Redis, and two nodes of the app that use it. */
export async function withTwoNodes(project: Project, work: (nodes: RunningApp[], redisUrl: string) => Promise<void>) {
  await withRedis(async (url) => {
    const nodes = await Promise.all([1, 2].map(async () => new RunningApp(project, url, await freePort())));
    try {
      await Promise.all(nodes.map((node) => node.answers()));
      await work(nodes, url);
    } finally {
      await Promise.all(nodes.map((node) => node.stop()));
    }
  });
}

/** @param work gets the URL of a private Redis */
export async function withRedis(work: (url: string) => Promise<void>) {
  const redis = await startRedis();
  try {
    await work(redis.url);
  } finally {
    await redis.stop();
  }
}
