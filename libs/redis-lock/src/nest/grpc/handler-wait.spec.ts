import { expect, jest, test } from '@jest/globals';
import { Subject } from 'rxjs';
import { HandlerWait } from './handler-wait.js';

test('calls that share their replies are told once there is a subscription for each', () => {
  const [room, told] = [new Subject(), jest.fn()];
  const waits = ['first', 'second', 'cancelled'].map((name) => {
    const wait = new HandlerWait(() => undefined);
    wait.watch(room, () => told(name));
    return wait;
  });
  waits[2]?.cancel();
  room.subscribe();
  expect(told).not.toHaveBeenCalled();
  room.subscribe();
  room.subscribe();
  expect(told.mock.calls).toEqual([['first'], ['second']]);
  for (const wait of waits) wait.cancel();
});
