import { runInThisContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { currentLock, Locked, lockKey } from 'nestjs-redis-lock';
import { typeCheck } from '../../docs/type-check.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

type Key = Parameters<typeof Locked>[0];
type Add = (...args: unknown[]) => Promise<string>;

const evaluate = (source: string): unknown =>
  (runInThisContext(`(lockKey, currentLock) => ${source}`) as (...imports: unknown[]) => unknown)(lockKey, currentLock);

const offeredIn = (message: string = ''): string => /this key function: (.*)$/.exec(message)?.[1] ?? 'none offered';

describeWithRedis('A parameter with a default in a key', () => {
  const fixture = NestFixture.use();
  const warnings = (): string[] => fixture.logs.of('warn');

  /** Starts an app with a locked method that returns its key. The parameters are text, so that no compiler changes them. */
  async function start(key: Key, parameters: string): Promise<Add> {
    const type = evaluate(`class Stock { async add(${parameters}) { return currentLock().key; } }`) as Type<{
      add: Add;
    }>;
    const descriptor = Object.getOwnPropertyDescriptor(type.prototype, 'add') as PropertyDescriptor;
    (Locked(key) as MethodDecorator)(type.prototype as object, 'add', descriptor);
    Object.defineProperty(type.prototype, 'add', descriptor);
    const stock = (await fixture.module({ providers: [type], lock: { warnings: 'throw' } })).get(type);
    return async (...args) => stock.add(...args);
  }

  const refusalOf = async (key: Key, parameters: string): Promise<string> =>
    ((await rejection(start(key, parameters))) as Error).message;

  test('causes a missing-value error that names the default and does not suggest "?"', async () => {
    const add = await start('stock:<region>', "region = 'eu'");
    const { message } = (await rejection(add())) as Error;
    expect(message).toContain("can't see the default 'eu'");
    expect(message).not.toContain('<region?>');
    expect(offeredIn(message)).toBe("(...args: any[]) => lockKey`stock:${args[0] ?? 'eu'}`");
    expect(warnings()).toEqual([]);
  });

  test('is refused if the placeholder is optional, with a way out that keeps the keys', async () => {
    expect(await refusalOf('stock:<region?>', "region = 'eu'")).toMatch(
      /^@Locked on Stock.add: .*apply the default in the method's body.*default 'eu'/,
    );
    const add = await start('stock:<region?>', 'region');
    expect([await add(), await add('eu')]).toEqual(['stock:', 'stock:eu']);
  });

  test.each<[key: Key, parameters: string, omitted: unknown[], explicit: unknown[], other: unknown[]]>([
    ['stock:<sku>:<1?>', "sku, region = 'eu'", ['a:b'], ['a:b', 'eu'], ['a', 'u:s']],
    ['stock:<shelf?:int>', 'shelf = -1', [], [-1], [0]],
    ['stock:<region?:lower>', 'region = "EU"', [], ['EU'], ['Us']],
    ['stock:<dto.region?>', "dto = { region: 'eu' }", [], [{ region: 'eu' }], [{ region: 'us' }]],
    ['stock:<0.x-region?>', "{ 'x-region': region = 'eu' } = {}", [{}], [{ 'x-region': 'eu' }], [{ 'x-region': 'us' }]],
    ['stock:<0.1?>', '[, isNew = false] = []', [], [[0, false]], [[0, true]]],
    ['`${}\\<<:<region?>/<ids.0>', "region = 'eu', ...ids", [undefined, 7], ['eu', 7], ['u/s', 8]],
    [['from:<from>', 'to:<to?>', lockKey`all`], "from, to = 'eu'", ['us'], ['us', 'eu'], ['eu', 'us']],
  ])('%j on (%s) can be replaced by the key function in the error', async (key, parameters, omitted, ...passed) => {
    const template = await start(key, parameters.replace(/ = (\{.*?\}|\[\]|[^,\] ]+)/g, ''));
    const refusal = await refusalOf(key, parameters);
    const pasted = await start(evaluate(offeredIn(refusal).replace(': any[]', '')) as Key, parameters);
    for (const args of passed) expect(await pasted(...args)).toBe(await template(...args));
    expect(await pasted(...omitted)).toBe(await template(...passed[0]));
  });

  test('causes an error whose suggested key function type-checks', async () => {
    const refusal = await refusalOf(['stock:<dto.sku>:<region?:lower>', 'all'], "dto, region = 'eu'");
    const code = `
      import { Locked, lockKey } from 'nestjs-redis-lock';
      export class Stock<T> {
        @Locked(${offeredIn(refusal)})
        async add(dto: { sku?: string } | undefined, region: 'eu' | 'us' = 'eu', item?: T): Promise<void> {}
      }`;
    const marks = { prelude: undefined, file: undefined, notRun: undefined, runBy: undefined };
    expect(typeCheck([{ page: 'pasted', line: 1, language: 'ts', code, ...marks }])).toEqual([]);
  }, 300_000);

  test.each([
    ['<region?>', 'region = this.region', 'this.region'],
    ['<dto.region?>', 'dto = DEFAULTS', 'DEFAULTS'],
    ['<0.region?>', "{ region = 'eu' } = { region: 'us' }", "{ region = 'eu' } = { region: 'us' }"],
    ['<tenant?>:<region?>', "tenant, region = 'eu'", "'eu'"],
  ])('%s on (%s) names the default, but no code, which would be wrong', async (key, parameters, named) => {
    const refusal = await refusalOf(`stock:${key}`, parameters);
    expect(refusal).toContain(`can't see the default ${named}.`);
    expect(refusal).toMatch(/a key function that has the same default\.$/);
  });

  test.each([
    ['<region?>', 'region = undefined'],
    ['<region?>', 'region = void 0'],
    ['<region?>', 'region = null'],
    ['<region?>', "region = ''"],
    ['<region?>', 'region, count = 1'],
    ['<dto.region?>', 'dto = {}'],
    ['<dto.region?>', 'dto = null'],
    ['<dto.region?>', 'dto = { count: 1 }'],
    ['<0.region?>', '{ region, count = 1 } = {}'],
  ])('%s on (%s) is accepted', async (key, parameters) => {
    const add = await start(`stock:${key}`, parameters);
    expect(await add()).toBe('stock:');
  });
});
