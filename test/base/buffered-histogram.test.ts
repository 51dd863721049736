import { expect, test } from 'vitest';
import { BufferedHistogram } from '../../base/buffered-histogram.ts';
import { LatencyHistogram } from '../../base/latency-histogram.ts';

test('a buffered histogram shows each duration once, whenever it is read', async () => {
  const [buffered, plain] = [new BufferedHistogram(), new LatencyHistogram()];
  for (let count = 1; count <= 3000; count += 1) {
    for (const histogram of [buffered, plain]) histogram.recordMs(count / 7);
    if (count % 300 === 0) await Promise.resolve();
    if (count % 590 === 0) expect(buffered.snapshot()).toEqual(plain.snapshot());
  }
});
