import { describe, expect, test } from '@jest/globals';
import { Inject, Module, Optional, type DynamicModule, type Provider, type Type } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronLocked, Leader } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, type ModuleSetup } from '../support/nest-fixture.js';

class Mailer {}

class Configured {
  @Optional() @Inject('property') readonly property: unknown;

  constructor(@Optional() @Inject('parameter') readonly parameter?: unknown) {}
}

function leader(options = {}): Type {
  @Leader('sweep', options)
  class Sweeper extends Configured {
    onElected(): void {}
  }
  return Sweeper;
}

function task(): Type {
  class Sweeper extends Configured {
    @Cron('0 3 * * *')
    @CronLocked('sweep')
    async sweep(): Promise<void> {}
  }
  return Sweeper;
}

@Module({})
class CityModule {}

const given = (useValue: unknown, provide = 'parameter'): Provider => ({ provide, useValue });

function circular(): object {
  const options: Record<string, unknown> = {};
  return Object.assign(options, { options });
}

describeWithRedis('With one key in the modules of two cities', () => {
  const fixture = NestFixture.use();

  async function start(providersOf: (city: string) => Provider[], lock: ModuleSetup['lock'] = {}): Promise<string[]> {
    const cities = ['north', 'south'].map((city): DynamicModule => ({
      module: CityModule,
      providers: providersOf(city),
    }));
    await fixture.module({ imports: [ScheduleModule.forRoot(), ...cities], lock });
    return fixture.logs.of('warn');
  }

  const REFUSAL = { warning: 'DUPLICATE_TASK', message: expect.stringContaining("DUPLICATE_TASK: 'off'") };

  describe.each(Object.entries({ leader, task }))('a %s', (_kind, define) => {
    type Row = [string, (Sweeper: Type, city: string) => Provider[]];

    test.each<Row>([
      ['another text', (Sweeper, city) => [Sweeper, given(city)]],
      ['other options', (Sweeper, city) => [Sweeper, given({ buckets: [{ city }] })]],
      ['other options in a property', (Sweeper, city) => [Sweeper, given({ city }, 'property')]],
      ['a factory under another token', (Sweeper, city) => [{ provide: city, useFactory: () => new Sweeper(city) }]],
    ])('is refused if each gets %s, unless that is turned off', async (_, providers) => {
      const Sweeper = define();
      await expect(start((city) => providers(Sweeper, city))).rejects.toMatchObject(REFUSAL);
      await start((city) => providers(Sweeper, city), { warnings: { DUPLICATE_TASK: 'off' } });
    });

    test('starts if locks are off, because all work then', async () => {
      const Sweeper = define();
      await expect(start((city) => [Sweeper, given(city)], { enabled: false })).resolves.toBeDefined();
    });

    test.each<Row>([
      ['nothing', (Sweeper) => [Sweeper]],
      ['an alias', (Sweeper, city) => [{ provide: city, useExisting: Sweeper }, Sweeper]],
      ['equal options', (Sweeper) => [Sweeper, given({ ports: [1], nameOf: () => 'a', id: Symbol() })]],
      ['circular options', (Sweeper) => [Sweeper, given(circular())]],
      ['a copy of a service', (Sweeper) => [Sweeper, { provide: 'parameter', useClass: Mailer }]],
    ])('starts with a warning if each gets %s', async (_, providers) => {
      const Sweeper = define();
      expect(await start((city) => providers(Sweeper, city))).toEqual([expect.stringMatching(/^\[DUPLICATE_TASK]/)]);
    });
  });

  test('two classes of leaders are refused, and named', async () => {
    const message = expect.stringContaining(
      '@Leader("sweep"), and only one of them leads at a time: Sweeper, Sweeper.',
    );
    await expect(start(() => [leader()])).rejects.toMatchObject({ ...REFUSAL, message });
  });

  test('leaders that take turns start with a warning', async () => {
    expect(await start(() => [leader({ maxHold: '1m' })])).toEqual([expect.stringMatching(/^\[DUPLICATE_TASK]/)]);
  });

  test('one leader under two tokens starts without a warning', async () => {
    const sweeper: unknown = new (leader())();
    expect(await start((city) => [given(sweeper, city)])).toEqual([]);
  });
});
