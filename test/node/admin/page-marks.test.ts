import { expect, test } from 'vitest';
import { marksMax, marksOf } from '../../../node/admin/page/marks.ts';

test('many events get few marks, and only the outage among them gets a line', () => {
  const events = Array.from({ length: 900 }, (_, second) => ({
    at: new Date(1000 * second).toISOString(),
    kind: 'problem' as const,
    level: second === 444 ? ('error' as const) : ('warn' as const),
    text: `second ${second}`,
  }));

  const marks = marksOf(events, { fromMs: 0, toMs: 900_000 });

  expect(marks.length).toBeLessThanOrEqual(marksMax);
  expect(marks.reduce((sum, { others }) => sum + 1 + others, 0)).toBe(events.length);
  expect(marks.filter(({ hasLine }) => hasLine)).toMatchObject([{ text: 'second 444' }]);
});
