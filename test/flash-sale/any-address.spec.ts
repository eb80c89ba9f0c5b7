import { expect, jest, test } from '@jest/globals';

const networkInterfaces = jest.fn();
jest.unstable_mockModule('node:os', () => ({ networkInterfaces }));
const { anyAddress } = await import('../../apps/flash-sale/src/http/any-address.js');

test.each([
  [['IPv4', 'IPv6'], '::'],
  [['IPv4'], '0.0.0.0'],
])('a machine with %j listens on %s', (families, host) => {
  networkInterfaces.mockReturnValue({ lo: families.map((family) => ({ family })) });
  expect(anyAddress()).toBe(host);
});

test("a sandbox that won't list its interfaces listens on IPv4", () => {
  networkInterfaces.mockImplementation(() => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  });
  expect(anyAddress()).toBe('0.0.0.0');
});
