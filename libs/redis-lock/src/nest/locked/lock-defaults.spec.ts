import { expect, test } from '@jest/globals';
import { LockDefaults, withClassDefaults } from './lock-defaults.decorator.js';
import { checkOptions } from './locked.decorator.js';

test('an undefined option of a method or a subclass keeps the class default', () => {
  @LockDefaults({ ttl: '2m', wait: '9s', fair: true })
  class Base {}
  @LockDefaults({ wait: undefined })
  class Orders extends Base {}
  const own = checkOptions({ ttl: undefined, fair: false }, 'Orders.pay', []);
  expect(withClassDefaults(own)(Orders).options).toEqual({ ttl: '2m', wait: '9s', fair: false });
});

test('is refused on a method, where it would do nothing', () => {
  class Orders {}
  expect(() => LockDefaults({ wait: '2s' })(Orders.prototype as never)).toThrow('Put it on the class');
});
