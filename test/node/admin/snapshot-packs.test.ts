import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import Fastify from 'fastify';
import { expect, test } from 'vitest';
import { utf8 } from '../../../base/bytes.ts';
import { SystemClock } from '../../../base/clock.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import { openRemoteCopy, snapshotFilesRoute } from '../../../node/admin/snapshot-transfer.ts';
import { readWhole } from '../../../node/backup/backup-snapshot.ts';
import { madeSnapshot } from '../../mysql-bridge/storage/snapshot/made-snapshot.ts';

const clock = new SystemClock();
const tables = Array.from({ length: 200 }, (_, at) => [
  `shop/t${at}.dat`,
  `rows of ${at}`.padEnd(100_000),
]);
const contents: Readonly<Record<string, string>> = {
  large: 'x'.repeat(2_000_000),
  'shop/': '',
  ...Object.fromEntries(tables),
  'z/': '',
  'z/empty': '',
  'z/last': 'end',
};
const snapshot: SnapshotCopy = {
  manifest: madeSnapshot(contents).manifest,
  read: (file, from) => Readable.from([utf8((Object.values(contents)[file] ?? '').slice(from))]),
};

test('small files arrive intact, in few requests', async () => {
  const lender = { lend: () => snapshot, holdFor: () => undefined, mebibytesPerSecond: 100_000 };
  const http = Fastify({ forceCloseConnections: true }).get(
    '/snapshot',
    snapshotFilesRoute(lender, clock),
  );
  const address = await http.listen({ host: '127.0.0.1', port: 0 });
  let requests = 0;
  const get = async (path: string): Promise<AsyncIterable<Uint8Array>> => {
    requests += 1;
    return (await fetch(address + path)).body ?? new Blob([]).stream();
  };
  try {
    const copy = await openRemoteCopy(snapshot.manifest, get, {
      clock,
      signal: new AbortController().signal,
    });
    await readWhole(copy);
    expect(requests).toBe(5);
    const last = snapshot.manifest.files.length - 1;
    expect(String(await buffer(copy.read(last, 1)))).toBe('nd');
  } finally {
    await http.close();
  }
});
