import { randomBytes } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { BackupWriter } from '../../../node/backup/backup-writer.ts';
import { openBackup } from '../../../node/backup/open-backup.ts';
import { withEncryption } from '../../../node/backup/store/encrypted-store.ts';
import { severalAtOnce } from '../../../node/backup/store/object-store.ts';
import { s3Store } from '../../../node/backup/store/s3-store.ts';
import { verifyStoredBackup } from '../../../node/backup/verify.ts';
import { until } from '../../support/eventually.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { entries } from './numbered-log.ts';
import { S3Mock, type StoreFault, skippingShell } from './s3-mock.ts';
import { checkStore } from './store-contract.ts';

const location = 's3://backups/shop';
const large = randomBytes(3_000_000);
const isLarge = (bytes: Uint8Array | null | undefined): boolean => large.equals(bytes ?? utf8(''));
const passingFaults: readonly StoreFault[] = [
  { status: 503, code: 'SlowDown' },
  { status: 500, code: 'InternalError' },
  { status: 429, code: 'TooManyRequests' },
  { status: 400, code: 'RequestTimeout' },
  { status: 408 },
  { status: 502 },
  { status: 522 },
  'reset',
];

test.each(['amazon', 'gcs', 'r2'] as const)(
  'a store like %s with a private CA keeps objects of real size',
  async (like) => {
    const shell = skippingShell();
    await using mock = await S3Mock.start({ ...shell, like });
    const store = await (await s3Store(location, shell)).forWriter(() => Promise.resolve());
    const block = randomBytes(17 * 1024 * 1024);

    await checkStore(store);
    await store.put('block', block);

    expect(block.equals((await store.get('block')) ?? utf8(''))).toBe(true);
    expect(mock.seen.filter(({ status }) => status === 429 || status === 400)).toEqual([]);
    expect(shell.lines).toEqual([]);
  },
);

test.each(['gcs', 'r2'] as const)(
  'a backup to a store like %s writes no object twice in a second',
  async (like) => {
    const shell = skippingShell();
    await using mock = await S3Mock.start({ ...shell, like });
    const store = await s3Store(location, shell);

    const writer = await BackupWriter.open({ store, clusterId: 'shop', segmentBytes: 600 });
    expect(
      mock.seen.filter(({ key, method }) => method === 'PUT' && key === 'shop/archive.json'),
    ).toHaveLength(1);
    for (const entry of entries.slice(0, 8)) {
      await writer.add(entry);
      await writer.save(null);
    }

    expect(mock.seen.filter(({ status }) => status === 429)).toEqual([]);
    expect((await openBackup(store)).segments.at(-1)?.last).toBe(8);
  },
);

test.each(passingFaults)('every request outlasts a minute of %j, and says so', async (fault) => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  const store = await s3Store(location, shell);
  const failing = async <Result>(request: () => Promise<Result>): Promise<Result> => {
    mock.failFor(65_000, [fault]);
    shell.lines.length = 0;
    const result = await request();
    expect(shell.lines.length).toBeOneOf([5, 6]);
    expect(shell.lines.at(-2)).toMatch(/^waiting for s3:\/\/backups\/shop for \d+ s: (HTTP|ECONN)/);
    expect(shell.lines.at(-1)).toBe('s3://backups/shop has answered');
    return result;
  };

  await failing(() => store.put('a', utf8('some')));
  expect(await failing(() => store.list())).toEqual(['a']);
  expect(await failing(() => store.get('a'))).toHaveLength(4);
  await failing(() => store.remove('a'));

  expect(mock.objects.size).toBe(0);
});

test.each(['reset', 'stall'] as const)(
  'a large upload and download are repeated after a %s in the middle',
  async (fault) => {
    const shell = skippingShell();
    await using mock = await S3Mock.start(shell);
    const store = await s3Store(location, shell, 300);

    mock.failFor(1, [fault]);
    await store.put('a', large);
    mock.failFor(1, [fault]);

    expect(isLarge(await store.get('a'))).toBe(true);
    expect(mock.seen.length).toBeGreaterThanOrEqual(4);
  },
);

test('many requests that fail at once do not use up the retries', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  // The pauses of concurrent requests must not add up.
  vi.spyOn(shell.clock, 'delay').mockResolvedValue();
  const store = await s3Store(location, shell);
  mock.fault = () => (mock.seen.length <= 16 * 15 ? { status: 503 } : null);

  await severalAtOnce([...Array(16).keys()], (name) => store.put(String(name), utf8('x')));

  expect(await store.list()).toHaveLength(16);
});

test('an encrypted backup and its verification get through a store that fails every third request', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start({ ...shell, like: 'r2' });
  const faults = [...passingFaults, 'lost answer'] as const;
  mock.fault = () => faults[(mock.seen.length / 3) % faults.length] ?? null;
  const store = await withEncryption(await s3Store(location, shell), 'key');

  const writer = await BackupWriter.open({ store, clusterId: 'shop', segmentBytes: 600 });
  for (const entry of entries.slice(0, 12)) {
    await writer.add(entry);
    await writer.save(null);
  }

  const report = await verifyStoredBackup(await openBackup(store), () => undefined);
  expect(report).toMatchObject({ faults: [], rebuilt: [], restorableTo: 12 });
});

test("a write whose answer was lost is not taken for another writer's, and is not made twice", async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start({ ...shell, like: 'r2' });
  mock.fault = ({ method }) => (method === 'PUT' ? 'lost answer' : null);
  const store = await withEncryption(await s3Store(location, shell), 'key');

  const writer = await BackupWriter.open({ store, clusterId: 'shop' });
  await writer.updateIdentity(() => ({ proofFailure: 'none' }));

  expect((await openBackup(store)).identity.proofFailure).toBe('none');
  const writes = mock.seen.filter(
    ({ key, method }) => method === 'PUT' && key === 'shop/archive.json',
  );
  expect(writes.map(({ status }) => status)).toEqual([200, 200]);
});

test.each(['amazon', 'gcs'] as const)(
  'in a store like %s, a write that has waited does not replace the work of a successor',
  async (like) => {
    const shell = skippingShell();
    await using mock = await S3Mock.start({ ...shell, like });
    const open = async (writer: string): Promise<BackupWriter> =>
      await BackupWriter.open({ store: await s3Store(location, shell), clusterId: 'shop', writer });
    const former = await open('former');
    mock.fault = async ({ method }) => {
      if (method !== 'PUT') return null;
      mock.fault = () => null;
      await open('successor');
      return { status: 503 };
    };

    const late = former.updateIdentity(() => ({ proofFailure: 'late' }));

    await expect(late).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
    const { identity } = await openBackup(await s3Store(location, shell));
    expect(identity).toMatchObject({ writer: 'successor', proofFailure: null });
  },
);

test('conflicts and throttling do not turn the conditions off', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  const store = await (await s3Store(location, shell)).forWriter(() => Promise.resolve());
  const conflict = { status: 409, code: 'ConditionalRequestConflict' };
  mock.fault = ({ method }) => (method === 'PUT' && mock.seen.length < 12 ? conflict : null);

  await store.put('a', utf8('x'));

  expect(mock.seen.at(-1)).toMatchObject({ status: 200, headers: { 'if-none-match': '*' } });
});

test('a pause that the store asks for is kept', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  shell.clock.wallAheadMs = Date.now() - shell.clock.monotonicMs();
  mock.failFor(19_000, [{ status: 503, headers: { 'retry-after': '20' } }]);

  await (await s3Store(location, shell)).list();

  expect(mock.seen).toHaveLength(2);
});

test('a store that keeps failing is given up after five minutes', async () => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  mock.failFor(Number.POSITIVE_INFINITY, [{ status: 503, code: 'SlowDown' }]);
  const store = await s3Store(location, shell);

  await expect(store.get('a')).rejects.toMatchObject({
    code: 'BACKUP_INTERRUPTED',
    message: 'cannot read a in s3://backups/shop: HTTP 503 SlowDown: the store says no',
  });

  expect(Math.floor(shell.clock.monotonicMs() / 10_000)).toBe(30);
  expect(store.waitText?.()).toBeNull();
});

test.each([
  ['a wrong key', { AWS_ACCESS_KEY_ID: 'other' }, location, 'HTTP 403 InvalidAccessKeyId'],
  ['a missing bucket', {}, 's3://other/shop', 'HTTP 404 NoSuchBucket'],
  ['an untrusted certificate', { AWS_CA_BUNDLE: '' }, location, 'set AWS_CA_BUNDLE'],
])('%s fails at once', async (_, variables, target, reason) => {
  const shell = skippingShell();
  await using _mock = await S3Mock.start({ ...shell, like: 'gcs' });
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const store = await s3Store(target, shell);
  const begunMs = shell.clock.monotonicMs();

  await expect(store.list()).rejects.toThrow(reason);
  await expect(store.get('a')).rejects.toThrow(reason);
  await expect(store.put('a', large)).rejects.toThrow(reason);
  await expect(store.remove('a')).rejects.toThrow(reason);

  expect(shell.clock.monotonicMs()).toBe(begunMs);
});

test.each([
  { status: 403, code: 'SignatureDoesNotMatch' },
  { status: 403, code: 'AccessDenied' },
  { status: 400, code: 'ExpiredToken' },
  { status: 501, code: 'NotImplemented' },
])('a store that answers $code is not waited for', async (fault) => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  mock.fault = () => fault;

  await expect((await s3Store(location, shell)).list()).rejects.toThrow(fault.code);

  expect(mock.seen.length).toBeLessThanOrEqual(2);
});

test.each([
  [{ status: 503 }, 'HTTP 503'],
  ['stall', 'a request is slow'],
] as const)('a stop ends the wait for %j, and leaves the store usable', async (fault, reason) => {
  const shell = skippingShell();
  await using mock = await S3Mock.start(shell);
  vi.spyOn(shell.clock, 'delay').mockImplementation((ms) =>
    FakeClock.prototype.delay.call(shell.clock, ms),
  );
  const stop = new AbortController();
  const store = await s3Store(location, { ...shell, signal: stop.signal });
  mock.fault = () => fault;
  const waiting = store.get('a');
  // The request has a timer for its checks, and one for the pause after a failure.
  const timers = fault === 'stall' ? 1 : 2;
  await until(() => mock.seen.length > 0 && shell.clock.timers === timers, 'it waits');
  shell.clock.advance(10_000);
  expect(store.waitText?.()).toBe(`waiting for s3://backups/shop for 10 s: ${reason}`);

  stop.abort();
  shell.clock.advance(1000);

  await expect(waiting).rejects.toThrow(`stopped while waiting: ${reason}`);
  mock.fault = () => null;
  await store.put('a', large);
  expect(isLarge(mock.objects.get('shop/a'))).toBe(true);
});
