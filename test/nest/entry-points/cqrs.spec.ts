import { expect, test } from '@jest/globals';
import {
  Command,
  CommandBus,
  CommandHandler,
  CqrsModule,
  EventBus,
  EventsHandler,
  Query,
  QueryBus,
  QueryHandler,
  type ICommandHandler,
  type IEventHandler,
  type IQueryHandler,
} from '@nestjs/cqrs';
import { currentLock, LockBusyError, Locked } from 'nestjs-redis-lock';
import { NestFixture, locksOf } from '../support/nest-fixture.js';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

class Buy extends Command<string> {
  constructor(readonly id: number) {
    super();
  }
}

class Stock extends Query<string> {
  constructor(readonly id: number) {
    super();
  }
}

class Bought {
  constructor(readonly id: number) {}
}

@CommandHandler(Buy)
class BuyHandler implements ICommandHandler<Buy> {
  @Locked('order:<command.id>', { wait: 0 })
  async execute(command: Buy): Promise<string> {
    return `${command.id} under ${currentLock().key}`;
  }
}

@QueryHandler(Stock)
class StockHandler implements IQueryHandler<Stock> {
  @Locked('order:<query.id>', { wait: 0 })
  async execute(query: Stock): Promise<string> {
    return `${query.id} under ${currentLock().key}`;
  }
}

@EventsHandler(Bought)
class BoughtHandler implements IEventHandler<Bought> {
  readonly seen: string[] = [];

  @Locked('order:<event.id>', { wait: 0 })
  async handle(event: Bought): Promise<void> {
    this.seen.push(`${event.id} under ${currentLock().key}`);
  }
}

describeWithRedis('Locked handlers of @nestjs/cqrs', () => {
  const fixture = NestFixture.use();

  const start = async (ours = 'first') => {
    const cqrs = CqrsModule.forRoot();
    const app = await fixture.compile({
      imports: ours === 'first' ? [fixture.lockModule(), cqrs] : [cqrs, fixture.lockModule()],
      providers: [BuyHandler, StockHandler, BoughtHandler],
    });
    return {
      commands: app.get(CommandBus),
      queries: app.get(QueryBus),
      events: app.get(EventBus),
      seen: app.get(BoughtHandler).seen,
      refused: recordEvents(locksOf(app), 'refused'),
    };
  };

  test.each(['first', 'last'])('lock commands, queries and events when our module is imported %s', async (ours) => {
    const { commands, queries, events, seen } = await start(ours);
    expect(await commands.execute(new Buy(7))).toBe('7 under order:7');
    expect(await queries.execute(new Stock(7))).toBe('7 under order:7');
    events.publish(new Bought(7));
    await waitFor(() => seen.length === 1);
    expect(seen).toEqual(['7 under order:7']);
    await fixture.expectNothingLocked();
  });

  test('throw LockBusyError for a command or query whose lock is busy', async () => {
    const { commands, queries } = await start();
    await fixture.lockElsewhere('order:7');
    await expect(commands.execute(new Buy(7))).rejects.toBeInstanceOf(LockBusyError);
    await expect(queries.execute(new Stock(7))).rejects.toBeInstanceOf(LockBusyError);
    expect(await commands.execute(new Buy(8))).toBe('8 under order:8');
  });

  test('log and skip an event whose lock is busy, and handle the next one', async () => {
    const { events, seen, refused } = await start();
    await fixture.lockElsewhere('order:7');
    events.publish(new Bought(7));
    await waitFor(() => refused.length === 1 && fixture.logs.of('error').length > 0);
    events.publish(new Bought(8));
    await waitFor(() => seen.length > 0);
    expect(seen).toEqual(['8 under order:8']);
    expect(fixture.logs.of('error')).toEqual([expect.stringContaining('unhandled exception')]);
  });
});
