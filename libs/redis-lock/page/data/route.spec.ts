import { describe, expect, test } from '@jest/globals';
import { hrefOf, hrefOfFilter, hrefOfLock, keyToLookUp, readRoute } from './route.js';

describe('route', () => {
  test.each(['order:7', 'a/b?c=d#e%20%zz&f', '订单:7', 'new\nline', '?filter=x'])(
    'round-trips a link to the lock %j',
    (key) => {
      expect(readRoute(hrefOfLock(key))).toEqual({ view: 'lock', key, filter: '' });
    },
  );

  test('keeps the filter of the locks', () => {
    expect(readRoute(hrefOfFilter('order: 7&8'))).toEqual({ view: 'locks', filter: 'order: 7&8' });
  });

  test('keeps the filter of the tasks', () => {
    expect(readRoute(hrefOfFilter('a/b?', 'tasks'))).toEqual({ view: 'tasks', filter: 'a/b?' });
  });

  test.each(['locks', 'activity', 'processes', 'tasks'] as const)('round-trips a link to the %s view', (view) => {
    expect(readRoute(hrefOf(view)).view).toBe(view);
  });

  test.each(['', '#', '#/nowhere', '#/lock/', 'lock'])('shows the locks for %j', (hash) => {
    expect(readRoute(hash)).toEqual({ view: 'locks', filter: '' });
  });

  test.each([
    ['#/lock/order%3A7', undefined],
    ['#/?filter=%20order%3A7', 'order:7'],
    ['#/', undefined],
    ['#/tasks?filter=report', undefined],
    [hrefOfFilter('订'.repeat(342)), undefined],
  ])('looks up a filter that can be a key (%#)', (hash, key) => {
    expect(keyToLookUp(readRoute(hash))).toBe(key);
  });

  test('accepts a hand-typed key that is not URL-encoded', () => {
    expect(readRoute('#/lock/100%').key).toBe('100%');
  });
});
