import { expect, test } from 'vitest';
import { ReplicaTrails } from '../../../../mysql-bridge/storage/snapshot/replica-trails.ts';

/** The held index after each of 100 polls. Between two polls, the log grows by one entry. */
async function heldIndexes(sizes: { entryBytes: number; heldLogBytes: number; lag?: number }) {
  const { entryBytes, heldLogBytes, lag = 0 } = sizes;
  let lastIndex = 0;
  const trails = new ReplicaTrails({
    limits: { heldLogBytes },
    logBytesAfter: async (index) => (lastIndex - index) * entryBytes,
  });
  const held = [];
  for (let index = 0; index < 100; index += 1) {
    lastIndex = index + lag;
    held.push((await trails.observe([{ name: 'replica 7', index }]))[0]?.index);
  }
  return held;
}

test('a replica holds what was sent to it in the last five minutes', async () => {
  const held = await heldIndexes({ entryBytes: 1, heldLogBytes: 1000 });

  expect([held[59], held[99]]).toEqual([0, 40]);
});

test.for([0, 30])(
  'under heavy writes, the hold of a replica that is %i entries behind stays within the limit',
  async (lag) => {
    const held = await heldIndexes({ entryBytes: 25, heldLogBytes: 1000, lag });

    expect([held[10], held[99]]).toEqual([0, 89]);
  },
);

test('a replica holds its own position after a transaction that is larger than the limit', async () => {
  const held = await heldIndexes({ entryBytes: 2000, heldLogBytes: 1000 });

  expect(held[99]).toBe(99);
});
