import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { openLevelLogStore } from '../../log-store/index.ts';
import type { LogBatch } from '../../raft/log-store.ts';
import { writeLevelLog } from '../log-store/migration/level-log.ts';
import { batch, entry, levelOptions, temporaryDirectory } from '../log-store/support.ts';
import type { OpenCost } from './log-store-opener.ts';

const run = promisify(execFile);
const mebibyte = 1024 * 1024;

test.each([
  ['segments', 'opens quickly'],
  ['LevelDB', 'is migrated, and then opens quickly'],
])('in little memory, a log of 1,000,000 entries in %s %s', async (format) => {
  // A node must restart quickly, however long its log. The memory to open the long log is
  // compared with that for a log a hundredth as long. The limit on CPU time is generous, because
  // machines differ.
  await using short = await temporaryDirectory();
  await using long = await temporaryDirectory();
  await buildLog(short.path, 10_000, format);
  await buildLog(long.path, 1_000_000, format);

  const shortCost = await openInProcess(short.path);
  const longCost = await openInProcess(long.path);

  process.stdout.write(
    `opened 1,000,000 entries in ${Math.round(longCost.tookMs)} ms (10,000: ${Math.round(shortCost.tookMs)} ms), ` +
      `${Math.round((longCost.memoryBytes ?? 0) / mebibyte)} MiB (${Math.round((shortCost.memoryBytes ?? 0) / mebibyte)} MiB)\n`,
  );
  expect(longCost.lastIndex).toBe(1_000_000);
  const { cpuMs } = format === 'LevelDB' ? await openInProcess(long.path) : longCost;
  expect(cpuMs).toBeLessThan(10_000);
  const grownBytes = (longCost.memoryBytes ?? 0) - (shortCost.memoryBytes ?? 0);
  expect(grownBytes).toBeLessThan(128 * mebibyte);
});

async function openInProcess(directory: string): Promise<OpenCost> {
  const script = new URL('./log-store-opener.ts', import.meta.url).pathname;
  const { stdout } = await run(process.execPath, [script, directory]);
  return JSON.parse(stdout) as OpenCost;
}

/** An open migrates the log in LevelDB. */
async function buildLog(directory: string, length: number, format: string): Promise<void> {
  if (format === 'LevelDB') return await writeLevelLog(directory, batchesOf(length));
  await using store = await openLevelLogStore(levelOptions(directory));
  for (const one of batchesOf(length)) await store.write(one);
}

function* batchesOf(length: number): Generator<LogBatch> {
  const payload = new Uint8Array(200).map((_byte, index) => index * 31);
  const batchLength = 5000;
  for (let first = 1; first <= length; first += batchLength) {
    const entries = Array.from({ length: batchLength }, (_, offset) =>
      entry(first + offset, 1 + Math.floor(first / 50_000), payload),
    );
    yield batch({ entries });
  }
}
