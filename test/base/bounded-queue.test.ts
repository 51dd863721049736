import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BoundedQueue } from '../../base/bounded-queue.ts';
import { mustReach } from '../support/must-reach.ts';

const step = fc.oneof(
  { weight: 4, arbitrary: fc.nat().map((item) => ({ kind: 'push' as const, item })) },
  { weight: 3, arbitrary: fc.constant({ kind: 'shift' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'clear' as const }) },
);

test('the queue behaves like an array that refuses to grow past its maximum', async () => {
  const reach = mustReach({ pushed: 50, shifted: 20 });
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 8 }),
      fc.array(step, { maxLength: 60 }),
      (lengthMax, steps) => {
        const queue = new BoundedQueue<number>(lengthMax);
        const naive: number[] = [];
        for (const action of steps) {
          if (action.kind === 'push') {
            const isTaken = naive.length < lengthMax;
            expect(queue.push(action.item)).toBe(isTaken);
            reach('pushed');
            if (isTaken) naive.push(action.item);
          } else if (action.kind === 'shift') {
            expect(queue.shift()).toBe(naive.shift());
            reach('shifted');
          } else {
            queue.clear();
            naive.length = 0;
          }
          expect(queue.length).toBe(naive.length);
        }
      },
    ),
  );
});

test.each([0, -1, 1.5, Number.NaN])('a maximum of %d is a bug', (lengthMax) => {
  expect(() => new BoundedQueue(lengthMax)).toThrow('at least one item');
});
