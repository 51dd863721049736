import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { cgroupMemoryLimit } from '../../../base/memory-limit.ts';
import { runInitInto } from '../../../cli/init/init.ts';
import { hostSettings, resizedSettings, withSizes } from '../../../cli/setup/host-settings.ts';
import { openFilesFor, sizesFor, sizesOf } from '../../../cli/setup/sizing.ts';
import { configOf } from '../../../node/config/config.ts';

const gibibyte = 1024 ** 3;
const unlimited = { diskBytes: null, openFilesMax: null };
const host = (gibibytes: number) => ({ memoryBytes: gibibytes * gibibyte, ...unlimited });
const plain = hostSettings({ clusterId: '12345678', hosts: ['a'], self: 0, listenHost: '::' });

test.each([
  [0.5, 200, 128, 100],
  [2, 500, 512, 100],
  [16, 4000, 8192, 1024],
  [128, 10_000, 90_112, 8192],
])('a host with %d GiB gets the sizes that the manual lists', (memory, ...sizes) => {
  const { sessionsMax, bufferPoolMiB, redoLogMiB } = sizesFor(host(memory));
  expect([sessionsMax, bufferPoolMiB, redoLogMiB]).toEqual(sizes);
});

test('the sizes of any host are valid, and fit its memory, disk and open files', async () => {
  const hosts = fc.tuple(
    fc.integer({ min: 1300, max: 8_000_000 }),
    fc.integer({ min: 5000, max: 8_000_000 }),
    fc.integer({ min: 4096, max: 1_048_576 }),
  );
  await fc.assert(
    fc.property(hosts, ([memoryMiB, diskMiB, openFilesMax]) => {
      const capacity = {
        memoryBytes: memoryMiB * 2 ** 20,
        diskBytes: diskMiB * 2 ** 20,
        openFilesMax,
      };
      const sizes = sizesFor(capacity);
      expect(sizesOf(configOf(withSizes(plain, sizes), '/node.yaml'), capacity)).toEqual(sizes);
      expect(830 + sizes.bufferPoolMiB + sizes.sessionsMax).toBeLessThanOrEqual(memoryMiB);
      expect(50 * sizes.redoLogMiB).toBeLessThanOrEqual(diskMiB);
      expect(openFilesFor(sizes.sessionsMax)).toBeLessThanOrEqual(openFilesMax);
    }),
  );
});

test('an amount of memory that was meant in GiB is refused', () => {
  const options = { directory: '/nowhere', hosts: ['a'], memoryMiB: 16 };
  expect(() => runInitInto(options, { line: () => {} })).toThrow(/counts MiB/);
});

test('a size under mysql.options is the one that counts', () => {
  const sizesWith = (options: object) =>
    sizesOf(
      configOf({ ...plain, mysql: { port: 1, adminPort: 2, options } }, '/node.yaml'),
      host(16),
    );
  expect(sizesWith({})).toEqual({ bufferPoolMiB: 128, redoLogMiB: 100, sessionsMax: 1000 });
  expect(sizesWith({ 'innodb-buffer-pool-size': '8g' }).bufferPoolMiB).toBe(8192);
  expect(sizesWith({ loose_innodb_redo_log_capacity: gibibyte }).redoLogMiB).toBe(1024);
  expect(sizesWith({ innodb_log_file_size: '512M' }).redoLogMiB).toBe(1024);
});

test('a joining host chooses its own sizes, and keeps those that a person has set or left out', () => {
  const sizes = { there: sizesFor(host(128)), here: sizesFor(host(16)) };
  const first = withSizes(plain, sizes.there);
  expect(resizedSettings(first, sizes)).toEqual(withSizes(plain, sizes.here));
  expect(resizedSettings(withSizes(first, { sessionsMax: 50 }), sizes)).toEqual(
    withSizes(plain, { ...sizes.here, sessionsMax: 50 }),
  );
  expect(resizedSettings(plain, sizes)).toEqual(plain);
});

test("a redo log that was computed for `init --memory` is limited by the joining host's disk", () => {
  const small = { ...host(32), diskBytes: 20 * gibibyte };
  const sizes = { there: sizesFor(host(128)), here: sizesFor(small), diskBytes: small.diskBytes };
  const first = sizesFor(host(32));
  const joinedWith = (redoLogMiB: number) =>
    resizedSettings(withSizes(plain, { ...first, redoLogMiB }), sizes);

  expect(first.redoLogMiB).toBeGreaterThan(2000);
  expect(joinedWith(first.redoLogMiB)).toEqual(withSizes(plain, { ...first, redoLogMiB: 384 }));
  expect(joinedWith(10_000)).toEqual(withSizes(plain, { ...first, redoLogMiB: 10_000 }));
});

test.each<[string, string, Record<string, string>, number]>([
  ['a container with cgroup v2', '0::/', { 'memory.max': '4096\n' }, 4096],
  [
    'a service in a limited slice',
    '0::/db.slice/binraft.service',
    { 'db.slice/memory.high': '2048\n', 'db.slice/binraft.service/memory.max': 'max\n' },
    2048,
  ],
  [
    'a container with cgroup v1, which sees its group as the root',
    '5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n0::/',
    { 'memory/memory.limit_in_bytes': '1024\n' },
    1024,
  ],
  ['a host without limits', '0::/user.slice', { 'user.slice/memory.max': 'max\n' }, Infinity],
  ['a system without cgroups', '', {}, Infinity],
])('the memory limit of %s is found', (_what, groups, files, expected) => {
  const read = (path: string): string =>
    path === '/proc/self/cgroup'
      ? `${groups}\n`
      : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  expect(cgroupMemoryLimit(read)).toBe(expected);
});
