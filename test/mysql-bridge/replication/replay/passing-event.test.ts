import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isChecksumRight } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import { PassingEvent } from '../../../../mysql-bridge/replication/replay/passing-event.ts';
import '../../../support/property-seed.ts';

test('a changed event gets a new checksum, wherever fragments cut it', async () => {
  const event = Buffer.alloc(40, 30);
  await fc.assert(
    fc.property(fc.array(fc.nat(event.length)), (cuts) => {
      const written: Uint8Array[] = [];
      const output = { beginEvent() {}, write: (bytes: Uint8Array) => void written.push(bytes) };
      const passing = new PassingEvent(output, event.length, true);
      const starts = [0, ...cuts.toSorted((one, other) => one - other)];

      for (const [at, start] of starts.entries())
        passing.write(event.subarray(start, starts[at + 1]));

      const sent = Buffer.concat(written);
      expect(sent.subarray(0, -4)).toEqual(event.subarray(0, -4));
      expect(isChecksumRight(sent)).toBe(true);
    }),
  );
});
