import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseTime, timeText } from '../../../cli/text/time-text.ts';

const nowMs = Date.parse('2027-01-31T23:30:00Z');

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterAll(() => void vi.unstubAllEnvs());

test.each([
  ['2027-01-31T03:00:00Z', '2027-01-31 04:00:00.000 +01:00'],
  ['2027-01-31 03:00', '2027-01-31 03:00:00.000 +01:00'],
  ['2027-7-1 3:00:05.25 UTC', '2027-07-01 05:00:05.250 +02:00'],
  ['2027-01-31 03:00:00.123456-0530', '2027-01-31 09:30:00.123 +01:00'],
  ['2027-01-31', '2027-01-31 00:00:00.000 +01:00'],
  ['0:15', '2027-02-01 00:15:00.000 +01:00'],
  ['23:15 UTC', '2027-02-01 00:15:00.000 +01:00'],
  ['Yesterday 18:00', '2027-01-31 18:00:00.000 +01:00'],
  ['90 minutes ago', '2027-01-31 23:00:00.000 +01:00'],
  ['1h30m ago', '2027-01-31 23:00:00.000 +01:00'],
  ['a week 2 days ago', '2027-01-23 00:30:00.000 +01:00'],
  ['now', '2027-02-01 00:30:00.000 +01:00'],
  ['@1801364400', '2027-01-31 04:00:00.000 +01:00'],
  ['2027/01/31 03:00', '2027-01-31 03:00:00.000 +01:00'],
  ['31.1.2027 03:00:05,5', '2027-01-31 03:00:05.500 +01:00'],
  ['January 31, 2027 at 12:05 AM', '2027-01-31 00:05:00.000 +01:00'],
  ['yesterday 6pm', '2027-01-31 18:00:00.000 +01:00'],
  ['Sun Jan  3 03:00:00 PM UTC 2027', '2027-01-03 16:00:00.000 +01:00'],
  ['Sun, 31 Jan 2027 03:00:00 -0500', '2027-01-31 09:00:00.000 +01:00'],
  ['2027-01-31 03:00 GMT+2', '2027-01-31 02:00:00.000 +01:00'],
  ['2027-01-31 03:00 PST', '2027-01-31 12:00:00.000 +01:00'],
  ['2027-07-01 03:00 America/New_York', '2027-07-01 09:00:00.000 +02:00'],
])('%s is %s, which reads back as the same time', (typed, printed) => {
  const ms = parseTime(typed, nowMs);
  expect(timeText(ms)).toBe(printed);
  expect(parseTime(printed, nowMs)).toBe(ms);
});

test('an abbreviation of several zones means the zone of this host', () => {
  vi.stubEnv('TZ', 'Asia/Shanghai');
  const printed = timeText(parseTime('2027-01-31 03:00 CST', nowMs));
  vi.stubEnv('TZ', 'Europe/Berlin');
  expect(printed).toBe('2027-01-31 03:00:00.000 +08:00');
});

test.each([
  ['2026-11-31T10:00', 'no such day'],
  ['2027-02-29', 'no such day'],
  ['2027-01-31 24:00', 'no such day or time'],
  ['2027-01-31 03:00 +15:00', 'no such time zone'],
  ['2027-03-28 02:30', 'skips this time'],
  ['2027-10-31 02:30', 'occurs twice'],
  ['2027-11-07 01:30 America/New_York', 'occurs twice'],
  ['31 Nov 2027', 'no such day'],
  ['13:00 pm', 'no such day or time'],
  ['03:00 Mars/Olympus', 'no such time zone'],
  ['03:00 CST', 'several time zones'],
  ['03:00 IST', 'several time zones'],
  ['2 months ago', 'not a time'],
  ['01/02/2027', 'not a time'],
  ['01/02/2027 03:00', 'not a time'],
  ['', 'not a time'],
])('"%s" is refused: %s', (typed, reason) => {
  expect(() => parseTime(typed, nowMs)).toThrow(reason);
});
