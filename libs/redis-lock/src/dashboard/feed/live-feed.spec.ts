import { expect, jest, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/memory-fixture.js';
import { Reporter } from '../reporting/reporter.js';
import { LiveFeed } from './live-feed.js';

const fixture = MemoryFixture.use();

test("the last page can leave although the store's subscription throws as it closes", async () => {
  const close = jest.fn((): never => {
    throw new TypeError('There is no pool');
  });
  jest.spyOn(fixture.store.peers, 'listen').mockReturnValueOnce({ close });
  const { client } = fixture.client({ store: fixture.store });
  const leave = new LiveFeed(client as never).add({ key: undefined, send: () => undefined });
  leave();
  // An unhandled rejection fails the test.
  await fixture.pass(1);
  expect(close).toHaveBeenCalledTimes(1);
});

test('reporting can end although the store fails to close its subscription', async () => {
  const close = jest.fn(async () => Promise.reject(new TypeError('There is no pool')));
  jest.spyOn(fixture.store.peers, 'listen').mockReturnValueOnce({ close });
  new Reporter(fixture.client({ store: fixture.store }).client as never).closed();
  await fixture.pass(1);
  expect(close).toHaveBeenCalledTimes(1);
});
