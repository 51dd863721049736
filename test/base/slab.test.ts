import { expect, test } from 'vitest';
import { Slab } from '../../base/slab.ts';

test('arrays of any length begin as zeros, and never overlap', () => {
  const slab = new Slab(256);
  const arrays = Array.from({ length: 600 }, (_, nth) => {
    const bytes = slab.allocate(nth % 300);
    expect(bytes).toEqual(new Uint8Array(nth % 300));
    return bytes.fill(nth);
  });
  expect(arrays).toEqual(arrays.map(({ length }, nth) => new Uint8Array(length).fill(nth)));
});

test.each([1, 52, 64, 65, 200])('arrays of %i bytes waste at most a quarter', (length) => {
  const slab = new Slab(256);
  const blocks = new Set(Array.from({ length: 1024 }, () => slab.allocate(length).buffer));
  const held = [...blocks].reduce((sum, block) => sum + block.byteLength, 0);
  expect(1024 * length).toBeGreaterThanOrEqual(0.75 * held);
});
