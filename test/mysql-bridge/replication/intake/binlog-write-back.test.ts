import { expect, test } from 'vitest';
import { BinlogWriteBack } from '../../../../mysql-bridge/replication/intake/binlog-write-back.ts';

const at = (file: string, mebibytes: bigint) => ({ file, offset: mebibytes * 1024n * 1024n });

test('the binlog is synced after two MiB, one sync at a time, and also after a failed one', async () => {
  const synced: string[] = [];
  const first = Promise.withResolvers<void>();
  const writeBack = new BinlogWriteBack((file) => {
    synced.push(file);
    return first.promise;
  });

  writeBack.acked(at('binlog.000001', 1n));
  expect(synced).toEqual([]);
  writeBack.acked(at('binlog.000001', 2n));
  writeBack.acked(at('binlog.000001', 7n));
  expect(synced).toEqual(['binlog.000001']);
  first.reject(new Error('the file was purged'));
  await first.promise.catch(() => undefined);
  writeBack.acked(at('binlog.000001', 3n));
  writeBack.acked(at('binlog.000002', 2n));

  expect(synced).toEqual(['binlog.000001', 'binlog.000002']);
});
