import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { silentLogger } from '../../base/logger.ts';
import { renderTable } from '../../cli/text/table.ts';
import type { LevelLogStore, openLevelLogStore } from '../../log-store/index.ts';
import { EntryKind } from '../../raft/core/entry.ts';
import { logIndex, nodeId, term } from '../../raft/core/types.ts';
import { ReleasedProgram } from '../../test/support/released-program.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { lastRelease } from '../core/last-release.ts';
import { spreadOf } from '../core/statistics.ts';

// What entries cost in the log store, beside the store of the last release, and how long it takes
// to open a log. Each measurement has a process of its own. It needs 6 GiB of disk space.
// `node bench/programs/log-store.ts [--rounds 3]`

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, job: { type: 'string' } },
});
const mebibyte = 1024 * 1024;
const project = join(import.meta.dirname, '../..');
const large = { entryBytes: mebibyte, perBatch: 1, mebibytes: 500 };
const small = { entryBytes: 600, perBatch: 8, mebibytes: 50 };

interface Job {
  /** The checkout whose store is measured. */
  readonly root: string;
  readonly directory: string;
  readonly load: typeof large;
}

interface Cost {
  readonly openMs: number;
  readonly cpuMicroseconds: number;
  readonly bytesPerByte: number;
  readonly mebibytesPerSecond: number;
}

if (values.job === undefined) compare();
else process.stdout.write(JSON.stringify(await measure(JSON.parse(values.job) as Job)));

function compare(): void {
  using released = new ReleasedProgram(lastRelease.commit);
  const roots = { today: project, [lastRelease.version]: join(released.main, '../..') };
  const costs = Object.entries({ '1 MiB': large, '600 bytes': small }).flatMap(([size, load]) =>
    Object.entries(roots).map(([version, root]) => ({
      size,
      version,
      cost: medianCost(() => inFreshLog(root, load)),
    })),
  );
  print(
    ['entries', 'store', 'processor time for each', 'bytes written per byte', 'MiB/s'],
    costs.map(({ size, version, cost }) => [
      ...[size, version, `${cost.cpuMicroseconds.toFixed(0)} µs`],
      ...[cost.bytesPerByte.toFixed(2), cost.mebibytesPerSecond.toFixed(0)],
    ]),
  );
  const [short = 0, long = 0] = [500, 5 * 1024].map(timeToOpenMs);
  print(
    ['log', 'time to open'],
    [
      ['500 MiB', `${short.toFixed(0)} ms`],
      ['5 GiB', `${long.toFixed(0)} ms`],
    ],
  );
  const [ours, theirs] = costs.map(({ cost }) => cost) as [Cost, Cost];
  const bars: readonly (readonly [string, number, number])[] = [
    ['bytes written for entries of 1 MiB, to their size', ours.bytesPerByte, 1.2],
    [
      `processor time for them, to ${lastRelease.version}`,
      ours.cpuMicroseconds / theirs.cpuMicroseconds,
      1.1,
    ],
    ['time to open 5 GiB, to 500 MiB', long / short, 2],
  ];
  print(
    ['target', 'measured', 'at most', ''],
    bars.map(([title, value, limit]) => [
      title,
      value.toFixed(2),
      limit.toFixed(2),
      value <= limit ? 'met' : 'missed',
    ]),
  );
  process.exitCode = bars.every(([, value, limit]) => value <= limit) ? 0 : 1;
}

function inFreshLog(root: string, load: Job['load']): Cost {
  using scratch = temporaryDirectory();
  return inChild({ root, directory: scratch.path, load });
}

function timeToOpenMs(mebibytes: number): number {
  using scratch = temporaryDirectory();
  const job = { root: project, directory: scratch.path };
  inChild({ ...job, load: { ...large, mebibytes } });
  return medianCost(() => inChild({ ...job, load: { ...large, mebibytes: 0 } })).openMs;
}

function medianCost(round: () => Cost): Cost {
  const costs = Array.from({ length: Number(values.rounds) }, round);
  const median = (name: keyof Cost): number =>
    spreadOf(costs.map((cost) => cost[name]))?.median ?? Number.NaN;
  return {
    openMs: median('openMs'),
    cpuMicroseconds: median('cpuMicroseconds'),
    bytesPerByte: median('bytesPerByte'),
    mebibytesPerSecond: median('mebibytesPerSecond'),
  };
}

function inChild(job: Job): Cost {
  process.stderr.write('.');
  const args = [import.meta.filename, '--job', JSON.stringify(job)];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Cost;
}

/** Opens the log in its newest format, and appends the load to it. */
async function measure({ root, directory, load }: Job): Promise<Cost> {
  const module: { openLevelLogStore: typeof openLevelLogStore } = await import(
    join(root, 'log-store/index.ts')
  );
  const openedMs = performance.now();
  const store: LevelLogStore & { startSegments?(): void } = await module.openLevelLogStore({
    directory,
    clusterId: 'bench',
    nodeId: nodeId('n1'),
    logger: silentLogger,
  });
  const openMs = performance.now() - openedMs;
  // The last release, with which this is compared, writes segments only after this call.
  store.startSegments?.();
  const payload = new Uint8Array(randomBytes(load.entryBytes));
  const before = { cpu: process.cpuUsage(), bytes: writtenBytes(), ms: performance.now() };
  let count = 0;
  while (count * load.entryBytes < load.mebibytes * mebibyte) {
    const entries = Array.from({ length: load.perBatch }, (_, at) => {
      return { index: logIndex(count + at + 1), term: term(1), kind: EntryKind.data, payload };
    });
    await store.write({ hardState: null, truncateFrom: null, snapshot: null, entries });
    count += entries.length;
  }
  await store.close();
  const { user, system } = process.cpuUsage(before.cpu);
  return {
    openMs,
    cpuMicroseconds: (user + system) / count,
    bytesPerByte: (writtenBytes() - before.bytes) / (count * load.entryBytes),
    mebibytesPerSecond: load.mebibytes / ((performance.now() - before.ms) / 1000),
  };
}

/** The bytes that this process has passed to write calls. */
function writtenBytes(): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
}

function print(headers: readonly string[], rows: readonly (readonly string[])[]): void {
  process.stdout.write(`\n${renderTable(headers, rows, { colours: false })}\n`);
}
