// This file is compiled but never run. It shows what must and what must not type-check: an expected error that doesn't
// occur fails the compilation.
import type { Observable } from 'rxjs';
import {
  CronLocked,
  Idempotent,
  IdempotentHandler,
  Locked,
  LockedHandler,
  lockKey,
  type LockedOptions,
  type LockService,
} from 'nestjs-redis-lock';

declare const anyOptions: LockedOptions;

export class Accepted {
  @Idempotent((id?: number) => `pay:${id}`, { keep: '1d', when: (id?: number) => id !== undefined })
  async payIfIdentified(id?: number, note?: string): Promise<unknown> {
    return [id, note];
  }

  @Locked('order:<userId>:<dto.voucherId>', { wait: '2s' })
  async template(userId: number, dto: { voucherId: number }): Promise<number> {
    return userId + dto.voucherId;
  }

  @Locked((userId: number) => `order:${userId}`)
  async keyFunction(userId: number, voucherId: string): Promise<string> {
    return voucherId + String(userId);
  }

  @Locked((order: { id: number }) => lockKey`order:${order.id}`, { ttl: '1m' })
  async keyFunctionOfAnEntity(order: { id: number; paid: boolean }): Promise<boolean> {
    return order.paid;
  }

  @Locked((...args: unknown[]) => `all:${args.length}`)
  async restKeyFunction(first: string): Promise<string> {
    return first;
  }

  @Locked(() => 'all')
  async keyFunctionOfNothing(first: string): Promise<string> {
    return first;
  }

  @Locked(['account:<from>', 'account:<to>', lockKey`all`])
  async severalTemplates(from: number, to: number): Promise<number> {
    return from + to;
  }

  @Locked((from: number, to: number) => [lockKey`account:${from}`, `account:${to}`])
  async keyFunctionOfSeveral(from: number, to: number): Promise<number> {
    return from + to;
  }

  @Idempotent('pay:<id>', { keep: '3d', wait: '10s', maxBytes: 1_000 })
  async pay(id: number): Promise<number> {
    return id;
  }

  @Idempotent((order: { id: number }) => lockKey`pay:${order.id}`)
  async payOrder(order: { id: number; paid: boolean }): Promise<boolean> {
    return order.paid;
  }

  @IdempotentHandler((request: { user: { id: number } }) => lockKey`payments:${request.user.id}`, { required: false })
  async payFor(): Promise<void> {}

  @Locked('order:<id>', { when: (id: number, isPaid: boolean) => id > 0 && !isPaid, wait: 0 })
  async lockedSometimes(id: number, isPaid: boolean, by?: string): Promise<string> {
    return `${id} ${isPaid} ${by}`;
  }

  @Locked((order: { id: number }) => lockKey`order:${order.id}`, { when: (order: { paid: boolean }) => order.paid })
  async lockedByAnEntity(order: { id: number; paid: boolean }): Promise<number> {
    return order.id;
  }

  @Locked('ticker', { when: () => true, onBusy: 'skip' })
  lockedStream(): Observable<number> {
    throw new Error('not called');
  }

  @Locked('all', { onBusy: 'skip' })
  async skipsVoid(): Promise<void> {}

  @Locked('all', { onBusy: 'skip' })
  async skipsOptional(): Promise<number | undefined> {
    return 1;
  }

  @Locked('all', { onBusy: ({ error, args }) => args.length + error.message.length })
  async givesInstead(): Promise<number> {
    return 1;
  }

  @Locked('all', { instance: 'payments', onBusy: async () => Promise.resolve(undefined) })
  async givesUndefined(): Promise<number | undefined> {
    return 1;
  }

  @Locked('stream')
  stream(): Observable<number> {
    throw new Error('not called');
  }

  @Locked('items')
  async *items(): AsyncGenerator<number> {
    yield 1;
  }

  @CronLocked('report', { minHold: '1m', maxHold: '30m' })
  async report(): Promise<void> {}
}

export class Refused {
  // @ts-expect-error a synchronous method can't wait for a lock
  @Locked('all')
  plain(): number {
    return 1;
  }

  // @ts-expect-error neither can a void method
  @Locked('all')
  nothing(): void {}

  // @ts-expect-error the key function takes a string
  @Locked((userId: string) => `order:${userId}`)
  async wrongParameter(userId: number): Promise<number> {
    return userId;
  }

  // @ts-expect-error the key function has more parameters than the method
  @Locked((userId: number, voucherId: number) => `order:${userId}:${voucherId}`)
  async tooFew(userId: number): Promise<number> {
    return userId;
  }

  // @ts-expect-error a skipped call returns undefined
  @Locked('all', { onBusy: 'skip' })
  async skipsNumber(): Promise<number> {
    return 1;
  }

  // @ts-expect-error onBusy returns a different type than the method
  @Locked('all', { onBusy: () => 'later' })
  async givesText(): Promise<number> {
    return 1;
  }

  // @ts-expect-error the condition takes a string
  @Locked('order:<id>', { when: (id: string) => id !== '' })
  async wrongCondition(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error the condition has more parameters than the method
  @Locked('order:<id>', { when: (id: number, isPaid: boolean) => isPaid })
  async tooFewForTheCondition(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error the condition must return a boolean, not a promise
  @Locked('order:<id>', { when: async (id: number) => id > 0 })
  async awaitedCondition(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error the condition must return a boolean, not undefined
  @Locked('order:<id>', { when: (id: number) => void id })
  async noCondition(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error the condition takes a string
  @Idempotent('pay:<id>', { when: (id: string) => id !== '' })
  async payWhen(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error there is no such option
  @Idempotent('pay:<id>', { keep: '1d', wen: () => true })
  async payTypo(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error a handler has "required" instead
  @IdempotentHandler('pay:<user.id>', { keep: '1d', when: () => true })
  async payHandlerWhen(): Promise<void> {}

  // @ts-expect-error the key of a handler comes from the request, and not from its arguments
  @LockedHandler('pay:<params.id>', { when: () => true })
  async handleWhen(): Promise<void> {}

  // @ts-expect-error these options may contain onBusy: 'skip'
  @Locked('all', anyOptions)
  async skipsPerhaps(): Promise<number> {
    return 1;
  }

  // @ts-expect-error a skipped task returns undefined
  @CronLocked('report')
  async cron(): Promise<number> {
    return 1;
  }

  // @ts-expect-error there is no such option
  @Locked('all', { tll: '10s' })
  async typo(): Promise<void> {}

  // @ts-expect-error not a duration
  @Locked('all', { ttl: '5 parsecs' })
  async parsecs(): Promise<void> {}

  // @ts-expect-error an idempotent call has a single result
  @Idempotent('pay')
  stream(): Observable<number> {
    return undefined as never;
  }

  // @ts-expect-error the parameters of the key function don't match the method
  @Idempotent((id: string) => `pay:${id}`)
  async pay(id: number): Promise<number> {
    return id;
  }

  // @ts-expect-error an idempotent call needs an exclusive lock
  @Idempotent('pay', { mode: 'read' })
  async read(): Promise<void> {}

  // @ts-expect-error only @Locked shares runs
  @LockedHandler('all', { coalesce: 'next' })
  async handler(): Promise<void> {}

  // @ts-expect-error the scope is required
  @IdempotentHandler()
  async noScope(): Promise<void> {}

  // @ts-expect-error a field is not a method
  @Locked('all')
  field = 1;
}

export async function values(locks: LockService): Promise<number> {
  // @ts-expect-error a handle can't be shared
  await locks.acquire('k', { coalesce: 'running' });
  const done = await locks.tryRun('k', () => 1, { coalesce: 'running' });
  // @ts-expect-error the value exists only if the work ran
  void done.value;
  return done.ran ? done.value : done.reason.length;
}

// @ts-expect-error this is no duration
const mistyped = Locked('all', { wait: '2 sec' });
type ErrorOfMistyped = keyof Parameters<typeof mistyped<() => Promise<number>>>[2];
export const namesTheOption: Extract<ErrorOfMistyped, `wait ${string}`> extends never ? false : true = true;
