import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { silentLogger } from '../../base/logger.ts';
import { renderTable } from '../../cli/text/table.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { EntryKind } from '../../raft/core/entry.ts';
import { logIndex, nodeId, term } from '../../raft/core/types.ts';
import { restartWithOwnMounts, Volume } from '../../test/support/volume.ts';

// Freezes the file system under a log store, and counts how often that stops the main thread, which
// sends a node's heartbeats. Needs root and ext4.
// `node bench/programs/hung-disk.ts [--hangs 10] [--write-every-ms 20]`

const { values } = parseArgs({
  options: {
    hangs: { type: 'string', default: '10' },
    'write-every-ms': { type: 'string', default: '20' },
    inside: { type: 'boolean', default: false },
  },
});
if (!values.inside) restartWithOwnMounts();

const hangSeconds = 1;
/** A wait that is longer than this was caused by the hang. */
const blockedMs = 800;
const directory = mkdtempSync(join(tmpdir(), 'binraft-hung-'));
const mountPoint = join(directory, 'disk');
const volume = await Volume.create(mountPoint);
try {
  const rows = [await measure()];
  const headers = ['hangs', 'blocked a write', 'blocked the main thread'];
  process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);
} finally {
  await volume.unmount();
  rmSync(directory, { recursive: true });
}

async function measure(): Promise<string[]> {
  await using store = await openLevelLogStore({
    directory: join(mountPoint, 'log'),
    clusterId: 'hung',
    nodeId: nodeId('n1'),
    logger: silentLogger,
  });
  const write = async (index: number): Promise<void> => {
    const payload = new Uint8Array(300);
    const entries = [{ index: logIndex(index), term: term(1), kind: EntryKind.data, payload }];
    await store.write({ hardState: null, truncateFrom: null, snapshot: null, entries });
    await delay(Number(values['write-every-ms']));
  };
  const stop = new AbortController();
  const counts = [countBlocked(write, stop.signal), countBlocked(() => delay(10), stop.signal)];
  for (let hang = 0; hang < Number(values.hangs); hang += 1) {
    await delay(300);
    await volume.hang(hangSeconds);
  }
  stop.abort();
  return [values.hangs, ...(await Promise.all(counts)).map(String)];
}

/** Repeats a step until the signal aborts, and returns how often it was blocked. */
async function countBlocked(
  step: (number: number) => Promise<void>,
  signal: AbortSignal,
): Promise<number> {
  let blocked = 0;
  for (let number = 1; !signal.aborted; number += 1) {
    const begunMs = performance.now();
    await step(number);
    if (performance.now() - begunMs > blockedMs) blocked += 1;
  }
  return blocked;
}
