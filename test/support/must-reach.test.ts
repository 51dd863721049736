import { expect, test } from 'vitest';
import { mustReach } from './must-reach.ts';

function sortOut(numbers: readonly number[]): void {
  const reach = mustReach({ odd: 2, even: 1 });
  for (const number of numbers) {
    expect(number).toBeGreaterThan(0);
    reach(number % 2 === 0 ? 'even' : 'odd');
  }
}

test('a test passes if it reaches each case often enough', () => sortOut([1, 2, 3]));

test.fails('a test fails if it never reaches a case', () => sortOut([1, 3]));

test.fails('a test fails if it reaches a case too seldom', () => sortOut([1, 2]));
