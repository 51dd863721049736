import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { writeLevelLog } from '../log-store/migration/level-log.ts';
import { batch, entry, temporaryDirectory } from '../log-store/support.ts';
import type { RereadCost } from './log-store-rereader.ts';

const run = promisify(execFile);

test('reading entries in LevelDB repeatedly does not grow native memory', async () => {
  // Compares the memory outside the V8 heap before and after reading 600,000 records. A LevelDB
  // iterator that is closed with buffered records keeps them until a full garbage collection, which
  // would be 130 MiB here.
  await using directory = await temporaryDirectory();
  const payload = new Uint8Array(100).fill(7);
  const entries = Array.from({ length: 10_000 }, (_, position) => entry(1 + position, 1, payload));
  await writeLevelLog(directory.path, [batch({ entries })]);

  const script = new URL('./log-store-rereader.ts', import.meta.url).pathname;
  const { stdout } = await run(process.execPath, [script, directory.path, '60']);
  const cost = JSON.parse(stdout) as RereadCost;

  process.stdout.write(
    `read ${cost.records} records: ${Math.round(cost.nativeMiBBefore)} MiB besides the heap, then ${Math.round(cost.nativeMiB)}\n`,
  );
  expect(cost.records).toBe(600_000);
  expect(cost.nativeMiB - cost.nativeMiBBefore).toBeLessThan(64);
});
