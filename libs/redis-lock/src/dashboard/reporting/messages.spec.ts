import { describe, expect, test } from '@jest/globals';
import { parseMessage } from './messages.js';

describe('A message from another process', () => {
  const question = { ask: 'a', after: 0, keys: ['order:7'] };
  const report = { id: 'a', host: 'b', pid: 1, since: 0, points: [], waits: [], events: {}, tasks: [], hotKeys: [] };

  test.each([question, report])('is parsed if it is a request or a report: %j', (message) => {
    expect(parseMessage(JSON.stringify(message))).toEqual(message);
  });

  test.each(['', 'null', '5', '"ask"', '[]', '{}', '{"ask":1}', '{"ask":"a"}', '{"id":"a"}', '{"id":"a","points":5}'])(
    'is ignored otherwise: %s',
    (text) => {
      expect(parseMessage(text)).toBeUndefined();
    },
  );
});
