// What the capture and the spec have to agree on.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { Exclude, Type } from 'class-transformer';
import { CronJob } from 'cron';

/** As anonymous.mjs sets it. */
export const HOST = 'web-1';

/** The ticks of the tasks. Nodes are up on Monday and on Wednesday, when the data is captured. */
export const [MONDAY, TUESDAY, WEDNESDAY, THURSDAY] = [2, 3, 4, 5].map((day) => Date.UTC(2026, 2, day, 2)) as [
  number,
  number,
  number,
  number,
];

/** The keys of held locks. Each needs another escape in Redis. */
export const KEYS = ['order:7', '{user:7}:cart', 'a}b', 'back\\slash', '订单: é🔒'];

/** The results of idempotent calls, by key. */
export const RESULTS = Object.entries({
  object: { id: 7, items: ['订单'] },
  undefined: undefined,
  null: null,
  text: '!tooLarge',
});

export class Account {
  id = 7;
  password = 'secret';
}
Exclude()(Account.prototype, 'password');

class Customer extends Account {
  get label(): string {
    return 'Ann';
  }
}

class Card extends Account {
  toJSON(): object {
    return { pin: this.password };
  }
}

/** A result with each type that JSON loses. */
export const TYPED_RESULT = { at: [new Date(MONDAY)], customer: new Customer(), card: new Card() };

/** Its paths would be far longer than its JSON. */
export const LINKED_RESULT = { ['k'.repeat(1_000)]: Array.from({ length: 70 }, () => new Date(MONDAY)) };

class Transfer {
  iban = 'DE89';
}

class Wallet {
  means = new Transfer();
}
const discriminator = { property: 'kind', subTypes: [{ name: 'transfer', value: Transfer }] };
Type(() => Object, { discriminator })(Wallet.prototype, 'means');

/** Only a discriminator names the class of its field. */
export const SUBTYPED_RESULT = new Wallet();

const require = createRequire(import.meta.url);
const { Decimal } = require('decimal.js') as typeof import('decimal.js');
const { ObjectId } = require('bson') as typeof import('bson');
const { DateTime } = require('luxon') as { DateTime: { fromMillis(at: number, options: object): object } };

/** Results with each value that comes back. JSON has a form of those in `texts`, and none of those in `standIns`. */
export const VALUE_RESULTS = Object.entries({
  texts: [
    undefined,
    new URL('https://example.com/a?b'),
    Temporal.ZonedDateTime.from('2026-03-02T03:00[Europe/Paris]'),
    Temporal.Duration.from({ milliseconds: 1_500 }),
    new Decimal('19.90'),
    new ObjectId('507f1f77bcf86cd799439011'),
    DateTime.fromMillis(MONDAY, { zone: 'Asia/Shanghai', locale: 'zh-CN' }),
  ] as unknown[],
  standIns: [2n ** 64n, NaN, new Map([[1n, new Set([new Date(MONDAY)])]]), Buffer.from('茶'), new Uint8Array([1, 2])],
});

export const BUYERS = [1, 2, 2 ** 31 - 1];
export const CATALOGUE = { items: [{ id: 1, name: '茶 🍵', cents: 450 }] };
export const PAYMENT = { id: 'p1', orderId: '1', cents: 450 };

/** The job of each task. It runs nothing, so that a task runs only when it's called. */
export function dailyJob(): CronJob {
  return CronJob.from({ cronTime: '0 2 * * *', timeZone: 'UTC', onTick: () => {}, start: true, unrefTimeout: true });
}

const realNow = Date.now;

/** Lets this process's clock go on from `at`, until the returned function is called. */
export function setClock(at: number): () => void {
  const offset = at - realNow();
  Date.now = () => realNow() + offset;
  return () => void (Date.now = realNow);
}

/** The `clockOffset` with which another process's clock goes on from `at`. */
export function clockOffsetTo(at: number): string {
  const seconds = Math.ceil((at - realNow()) / 1_000);
  return `${seconds < 0 ? '' : '+'}${seconds}s`;
}
