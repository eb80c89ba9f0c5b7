import { expect, test } from '@jest/globals';
import { inTimeZone } from './time-zone.js';

test.each([
  ['Asia/Kathmandu', '2025-01-01T12:00', '2025-01-01T06:15'],
  ['America/St_Johns', '2025-01-01T12:00', '2025-01-01T15:30'],
  ['Europe/London', '2025-01-01T12:00', '2025-01-01T12:00'],
  ['Europe/Berlin', '2025-03-30T02:30', '2025-03-30T01:30'], // skipped
  ['Europe/Berlin', '2025-03-30T03:00', '2025-03-30T01:00'],
  ['Europe/Berlin', '2025-10-26T02:30', '2025-10-26T00:30'], // repeated
  ['Europe/Berlin', '2025-10-26T03:00', '2025-10-26T02:00'],
])('in %s, %s is %s UTC', (zone, wallClock, utc) => {
  expect(inTimeZone(zone)(new Date(`${wallClock}Z`))).toEqual(new Date(`${utc}Z`));
});
