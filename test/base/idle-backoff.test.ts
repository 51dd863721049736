import { expect, test } from 'vitest';
import { IdleBackoff } from '../../base/idle-backoff.ts';

/** One letter for the activity at each poll, `?` if it is unknown. Skipped polls become dots. */
function duePolls(activities: string): string {
  const backoff = new IdleBackoff(3);
  return [...activities]
    .map((one) => (backoff.isDue(one === '?' ? null : one) ? one : '.'))
    .join('');
}

test('a poll thins out while nothing changes, and resumes with the first change', () => {
  expect(duePolls('aaaaaaaaaaabbbbb')).toBe('aaaa..a..a.bbbb.');
});

test('no poll is skipped while the activity is unknown', () => {
  expect(duePolls('aaaaa??????a')).toBe('aaaa.??????a');
});
