import { expect, test } from '@jest/globals';
import { LockService } from 'nestjs-redis-lock';
import { describeWithMariadb } from '../support/servers/redis.js';
import { useNodes } from './support/use-nodes.js';

describeWithMariadb('The catalogue', () => {
  const { nodes, node } = useNodes(3);
  /** A price says of which edition it is, and so does a name. */
  const edition = (number: number) => ({
    items: [1, 2, 3].map((id) => ({ id, name: `Edition ${number}`, cents: number })),
  });

  test('is read consistently on all nodes while one node keeps replacing it', async () => {
    const [, ...readers] = nodes;
    expect(await node(0).put('/catalogue', edition(1))).toMatchObject({ status: 204 });
    const seen: ReturnType<typeof edition>[] = [];
    let replacing = true;
    const reading = readers.map(async (reader) => {
      while (replacing) seen.push((await reader.get('/catalogue')).body as ReturnType<typeof edition>);
    });
    for (let number = 2; number <= 30; number++) await node(0).put('/catalogue', edition(number));
    replacing = false;
    await Promise.all(reading);
    const numbers = seen.map(({ items }) => Number(items[0]?.cents));
    expect(seen).toEqual(numbers.map(edition));
    expect(new Set(numbers).size).toBeGreaterThan(1);
    expect((await node(1).get('/catalogue')).body).toEqual(edition(30));
  });

  test('allows concurrent readers', async () => {
    const { read } = node(0).app.get(LockService).readWrite('catalogue');
    expect(await read.run(() => node(1).get('/catalogue'))).toMatchObject({ status: 200 });
  });

  test('may be empty, and rejects duplicate products', async () => {
    expect(await node(0).put('/catalogue', { items: [] })).toMatchObject({ status: 204 });
    expect((await node(0).get('/catalogue')).body).toEqual({ items: [] });
    const [item] = edition(1).items;
    expect(await node(0).put('/catalogue', { items: [item, item] })).toMatchObject({ status: 400 });
  });
});
