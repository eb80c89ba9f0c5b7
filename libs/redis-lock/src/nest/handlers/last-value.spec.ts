import { expect, test } from '@jest/globals';
import { firstValueFrom, from, of, Subject, throwError, concat, type Observable } from 'rxjs';
import { emitLastValueAtEnd, LastValue, markLastValue } from './last-value.js';

/** Collects the events that a subscriber receives, in order. */
function collect(source: Observable<unknown>): unknown[] {
  const events: unknown[] = [];
  source.subscribe({
    next: (value) => events.push(value),
    error: (error: unknown) => events.push(`error: ${String(error)}`),
    complete: () => events.push('complete'),
  });
  return events;
}

const turn = async (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('markLastValue marks only the final value of a source', async () => {
  expect(collect(of('one', 'two').pipe(markLastValue))).toEqual(['one', new LastValue('two'), 'complete']);
  const events = collect(from(Promise.resolve('one')).pipe(markLastValue));
  await turn();
  expect(events).toEqual([new LastValue('one'), 'complete']);
});

test('markLastValue emits a value within the same turn if the source continues', async () => {
  const source = new Subject<string>();
  const events = collect(source.pipe(markLastValue));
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

test('markLastValue emits a buffered value before an error', async () => {
  const failing = concat(
    of('one'),
    throwError(() => 'broken'),
  );
  const events = collect(failing.pipe(markLastValue));
  await turn();
  expect(events).toEqual(['one', 'error: broken']);
});

test('markLastValue unsubscribes from the source when its subscriber does', async () => {
  const source = new Subject<string>();
  const first = firstValueFrom(source.pipe(markLastValue));
  source.next('one');
  expect(await first).toBe('one');
  expect(source.observed).toBe(false);
});

test('emitLastValueAtEnd emits the marked value on completion, and drops it on an error', () => {
  const source = new Subject<unknown>();
  const events = collect(source.pipe(emitLastValueAtEnd));
  source.next('one');
  source.next(new LastValue('two'));
  expect(events).toEqual(['one']);
  source.complete();
  expect(events).toEqual(['one', 'two', 'complete']);

  const lost = new Subject<unknown>();
  const afterError = collect(lost.pipe(emitLastValueAtEnd));
  lost.next(new LastValue('one'));
  lost.error('lost');
  expect(afterError).toEqual(['error: lost']);
});
