import { expect, it } from '@jest/globals';
import { startRedis } from '../../testkit/servers/index.ts';
import { codeBlocks, type CodeBlock } from './markdown.js';
import { originals, readPage } from './pages.js';
import { runBlocks } from './run.js';
import { describeWithRedisServer } from '../support/servers/redis.js';

const failing = 'test/docs/failing.md';

/** The blocks of a page that are run: all that are TypeScript, less those that say why not, or name another spec. */
function runnable(page: string): CodeBlock[] {
  const blocks = codeBlocks(page, readPage(page));
  return blocks.filter(({ language, notRun, runBy }) => language === 'ts' && !notRun && !runBy);
}

describeWithRedisServer('code blocks that are run', () => {
  it('finish without an error', async () => {
    const servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
    try {
      const blocks = [...originals, failing].flatMap(runnable);
      const problems = await runBlocks(
        blocks,
        servers.map(({ url }) => url),
      );
      expect(problems.filter(({ at }) => !at.startsWith(failing))).toEqual([]);
      expect(blocks.length).toBeGreaterThan(40);

      const found = problems.filter(({ at }) => at.startsWith(failing)).map(({ message }) => message.split('\n')[0]);
      expect(found).toEqual([
        'Error: thrown by a block',
        expect.stringContaining('there is no parameter "userIdd"'),
        'Error: rejected by a block, and nobody looks',
      ]);
    } finally {
      await Promise.all(servers.map(async (server) => server.stop()));
    }
  });
});
