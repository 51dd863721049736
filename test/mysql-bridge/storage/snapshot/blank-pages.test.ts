import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findLostPage } from '../../../../mysql-bridge/storage/snapshot/blank-pages.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

// Records of MySQL 8.4 for tablespace 7. Real clones meet the build of an index too rarely.
const allocates42 = '01070000b880ea';
const allocates43 = '01070000b880aa';
const creates42 = '3b072a02072a001806';
const creates43 = '3b072b02072b001806';

/** The records begin two bytes before the end of the first 256 KiB, so they span two reads. */
function redoLogOf(records: string): Buffer {
  const [bytes, log] = [Buffer.from(records, 'hex'), Buffer.alloc(2048 + 513 * 512)];
  log.set(bytes.subarray(0, 2), log.length - 512 - 6);
  log.set(bytes.subarray(2), log.length - 512 + 12);
  return log;
}

test.for([
  ['is empty', true, ''],
  ['creates only its neighbour', true, allocates42 + creates42],
  ['creates it', false, creates43],
  ['allocates it for an index', false, allocates42 + creates42 + allocates43],
] as const)('if the redo log %s, a blank page in use is lost: %s', async ([, isLost, records]) => {
  using directory = temporaryDirectory();
  writeFileSync(join(directory.path, 'ib_logfile0'), redoLogOf(records));
  const copy = { directory: directory.path, files: [{ path: 'ib_logfile0', bytes: 0, crc32: 0 }] };
  const blank = { file: 'd/t.ibd', space: 7, extentPages: 64, pages: [43] };

  const lost = await findLostPage([blank], copy, () => undefined);

  expect(lost?.page).toBe(isLost ? 43 : undefined);
});
