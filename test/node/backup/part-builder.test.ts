import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { PartBuilder } from '../../../node/backup/part-builder.ts';
import { unpacked } from '../../../node/backup/segment-content.ts';

// A writer keeps up to 600 parts until it joins them, and a busy cluster fills one every second.
test.for([
  { isCompressed: true, frameBytes: 100 },
  { isCompressed: true, frameBytes: 300_000 },
  { isCompressed: true, frameBytes: 3_000_000 },
  { isCompressed: false, frameBytes: 100 },
])('a part holds no memory beside its own bytes: %o', async ({ isCompressed, frameBytes }) => {
  const frame = randomBytes(frameBytes + 65_536).subarray(0, frameBytes);
  const builder = new PartBuilder({ isCompressed, crc32: 0 });
  builder.add(frame);

  const { stored } = await builder.finish();

  expect(stored.buffer.byteLength).toBe(stored.length);
  expect(Buffer.compare(await unpacked(stored), frame)).toBe(0);
});
