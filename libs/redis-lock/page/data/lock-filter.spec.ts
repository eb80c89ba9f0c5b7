import { expect, test } from '@jest/globals';
import type { LockRow } from '../../src/dashboard/frames.js';
import { filterLocks } from './lock-filter.js';

const ROWS = [
  {
    key: 'video:1',
    template: 'video:<>',
    holders: [{ host: 'web-1', pid: 4110 }],
    waitingProcesses: [{ host: 'batch', pid: 77 }],
  },
  { key: 'order:411', template: 'order:<>', holders: [{ host: 'web-2', pid: 5150 }], waitingProcesses: [] },
] as unknown as LockRow[];

test.each([
  ['id', ['video:1']],
  ['411', ['order:411']],
  ['(', []],
  ['5150', ['order:411']],
  ['pid 5150', ['order:411']],
  ['WEB-1 (pid 4110)', ['video:1']],
  ['web-1:4110', ['video:1']],
  ['web-1:411', []],
  ['batch:77', ['video:1']],
  ['77', ['video:1']],
  ['batch', ['video:1']],
  ['web', ['video:1', 'order:411']],
])('the filter %j matches part of a host, but only a whole process ID or name', (filter, keys) => {
  const found = filterLocks(ROWS, filter, ({ host, pid }) => `${host} (pid ${pid})`);
  expect(found.map(({ key }) => key)).toEqual(keys);
});

test.each([
  ['order:*', ['order:411']],
  ['*:?', ['video:1']],
  ['rder:*', []],
])('the pattern %j matches whole keys, as on the command line', (filter, keys) => {
  expect(filterLocks(ROWS, filter, () => '').map(({ key }) => key)).toEqual(keys);
});
