import { strictEqual } from 'node:assert';
import { expect, test, vi } from 'vitest';
import { assert } from '../../base/assert.ts';
import { eventually } from './eventually.ts';

test('a refused request is repeated until it is answered', async () => {
  const ask = vi.fn().mockRejectedValueOnce(new Error('refused')).mockResolvedValue(7);

  expect(await eventually(ask, 'the node answers')).toBe(7);
});

test.for([
  ['an assertion of vitest', () => expect(1, 'a row is lost').toBe(2)],
  ['an assertion of Node', () => strictEqual(1, 2, 'a row is lost')],
  ['an assertion of binraft', () => assert(false, 'a row is lost')],
  ['an inner wait', () => eventually(() => Promise.resolve(null), 'a row is lost', 1)],
] as const)('%s that fails is never repeated', async ([, fail]) => {
  const ask = vi
    .fn()
    .mockImplementationOnce(async () => await fail())
    .mockResolvedValue(true);

  await expect(eventually(ask, 'the rows are equal')).rejects.toThrow('a row is lost');
});

test('a timeout names what was expected, and the last error', async () => {
  const waiting = eventually(() => Promise.reject(new Error('refused')), 'n2 leads', 1000);

  await expect(waiting).rejects.toThrow('until n2 leads (last error: refused)');
});
