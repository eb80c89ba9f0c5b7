import type { Type } from '@nestjs/common';
import type { LockClient } from 'nestjs-redis-lock';
import { blockOf, importCode, importRecipe } from './recipe.js';

export interface Deposit {
  id: string;
  account: number;
  amount: number;
}

interface Consumer {
  receive(deposit: object, context: object): Promise<void>;
  credit(deposit: Deposit): Promise<void>;
}

interface Invoices {
  order(order: number): Promise<void>;
  work(job: unknown): Promise<void>;
}

/** Imports the RabbitMQ consumer, with `book` as the body of its `credit`. */
export async function importConsumer(
  book: (deposit: Deposit) => Promise<unknown>,
  edit = (code: string) => code,
): Promise<Type<Consumer>> {
  const code = blockOf('docs/queues.md', '// Book the deposit').replace(
    /\/\/ Book the deposit.*/,
    'await book(deposit);',
  );
  return (await importCode<{ DepositsConsumer: Type<Consumer> }>(edit(code), { book })).DepositsConsumer;
}

/** Delivers the same deposit to account 7 each time, and returns what the consumer tells the broker. */
export async function deliver(consumer: Consumer): Promise<string | undefined> {
  let answer: string | undefined;
  const channel = {
    ack: () => (answer = 'ack'),
    nack: (_message: object, _all: boolean, requeue: boolean) => (answer = requeue ? 'requeue' : 'dead letter'),
  };
  await consumer.receive({ id: 'd1', account: 7 }, { getChannelRef: () => channel, getMessage: () => ({}) });
  return answer;
}

/** Orders an invoice through the shared hold. Returns a function that delivers its job to a worker. */
export async function orderInvoice(locks: LockClient, book: () => Promise<unknown>) {
  let job: unknown;
  const queue = { add: async (_name: string, data: unknown) => (job = data) };
  const recipe = await importRecipe<{ Invoices: Type<Invoices> }>('docs/lock-type-reference.md', 'class Invoices', {
    given: { queue, book },
    replace: ['console.log', 'book'],
  });
  await new recipe.Invoices(locks).order(7);
  return async (worker: LockClient) => new recipe.Invoices(worker).work(job);
}
