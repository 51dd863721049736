import { expect, test } from 'vitest';
import { StallPolls } from '../../../../../mysql-bridge/replication/role/core/stall-polls.ts';

const behind = { index: 5, commitIndex: 9, activity: 0 };

test.each([
  ['applies something', { ...behind, index: 6 }],
  ['works on a transaction', { ...behind, activity: 1 }],
  ['has everything', { ...behind, commitIndex: 5 }],
  ['no longer replicates', null],
])('an idle replica that is behind is reported until it %s', (_, later) => {
  const polls = new StallPolls(30);

  expect([0, 29].map((ms) => polls.observe(behind, ms))).toEqual([null, null]);
  expect(polls.observe({ ...behind, commitIndex: 12 }, 30)).toMatch(/no progress.*index 5/);
  expect([31, 60].map((ms) => polls.observe(later, ms))).toEqual([null, null]);
});
