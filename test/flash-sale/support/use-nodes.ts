import { afterAll, beforeAll } from '@jest/globals';
import { TestApp } from '../../../apps/flash-sale/test/test-app.js';
import { emptyDatabase, type TestDatabase } from '../../support/servers/mariadb.js';
import { uniquePrefix } from '../../support/servers/redis.js';

/** Nodes of one app with a database of their own, named `node-0` and so on. They are there once a test runs. */
export function useNodes(count: number): { nodes: TestApp[]; node: (index: number) => TestApp } {
  const nodes: TestApp[] = [];
  let mariadb: TestDatabase | undefined;

  beforeAll(async () => {
    mariadb = await emptyDatabase();
    const prefix = uniquePrefix();
    for (let i = 0; i < count; i++) {
      nodes.push(await TestApp.start(mariadb.url, prefix, { NODE_NAME: `node-${i}` }));
    }
  });

  afterAll(async () => {
    for (const node of nodes) await node.close();
    await mariadb?.stop();
  });

  const node = (index: number): TestApp => {
    const found = nodes[index];
    if (!found) throw new Error(`There is no node ${index}`);
    return found;
  };
  return { nodes, node };
}
