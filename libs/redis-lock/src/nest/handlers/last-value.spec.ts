import { expect, test } from '@jest/globals';
import { from, of, Subject, throwError, concat, type Observable } from 'rxjs';
import { LastValueObserver } from './last-value.js';

/** Collects what the observer passes on, in order. */
function collect(source: Observable<unknown>): unknown[] {
  const events: unknown[] = [];
  const target = {
    next: (value: unknown) => events.push(value),
    error: (error: unknown) => events.push(`error: ${String(error)}`),
    complete: () => events.push('complete'),
  };
  source.subscribe(new LastValueObserver(target, (value) => events.push(`last: ${String(value)}`)));
  return events;
}

const turn = async (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('only the final value of a source counts as its last', async () => {
  expect(collect(of('one', 'two'))).toEqual(['one', 'last: two', 'complete']);
  const events = collect(from(Promise.resolve('one')));
  await turn();
  expect(events).toEqual(['last: one', 'complete']);
});

test('a value is passed on within the same turn if the source continues', async () => {
  const source = new Subject<string>();
  const events = collect(source);
  source.next('one');
  await turn();
  expect(events).toEqual(['one']);
  source.next('two');
  source.next('three');
  expect(events).toEqual(['one', 'two']);
  await turn();
  source.complete();
  expect(events).toEqual(['one', 'two', 'three', 'complete']);
});

test('a value is passed on before an error', async () => {
  const failing = concat(
    of('one'),
    throwError(() => 'broken'),
  );
  const events = collect(failing);
  await turn();
  expect(events).toEqual(['one', 'error: broken']);
});
