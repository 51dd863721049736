import { expect, test } from 'vitest';
import { warmthText } from '../../../cli/text/warmth-text.ts';

const measured = { measuredPercent: 100, isWarm: true, heldBackBy: null };

test.each([
  [{ percent: 98 }, 'n2 is warm enough: 98%'],
  [{ percent: 9 }, 'n2 would gain little from more warming at the present load: 9%'],
  [{ percent: 9, isWarm: false }, 'n2 is not warm yet: 9%'],
  [{ percent: 60, measuredPercent: 60, isWarm: false }, 'n2 is not known to be warm: 60%'],
])('a replica is called warm only if nearly all reads find their pages: %j', (warmth, text) => {
  expect(warmthText('n2', { ...measured, ...warmth })).toContain(text);
});
