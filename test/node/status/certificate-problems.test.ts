import { expect, test } from 'vitest';
import { certificateProblems } from '../../../node/status/certificate-problems.ts';

const dayMs = 86_400_000;

test.each([
  [90, 75, []],
  [90, 77, ['expires at 1970-04-01']],
  [90, 91, ['expired at 1970-04-01']],
  [6, 4, []],
  [6, 5, ['expires at 1970-01-07']],
])('a certificate for %i days has on day %i the problems %j', (life, age, texts) => {
  const problems = certificateProblems({ fromMs: 0, untilMs: life * dayMs }, age * dayMs);
  expect(problems.map(({ text }) => text)).toEqual(
    texts.map((text) => expect.stringContaining(text)),
  );
});
