import {
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { crc32 } from '../../../../base/crc32.ts';
import { wereGtidsReset } from '../../../../mysql-bridge/consistency/repair/held-gtids.ts';
import { buildEvent } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import { completing } from '../../../../mysql-bridge/formats/binlog/completed-transaction.ts';
import {
  decodeEntryPayload,
  encodeEntryPayload,
} from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decodeEventHeader } from '../../../../mysql-bridge/formats/binlog/event-header.ts';
import type { Gtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import type { LoggedContents } from '../../../../mysql-bridge/replication/cut/binlog-comparison.ts';
import {
  type CutOutcome,
  cutBinlog,
  cutBinlogWithoutLog,
} from '../../../../mysql-bridge/replication/cut/binlog-cut.ts';
import { fileBuilder, fileHeadEnd, fileOf } from '../../formats/binlog/binlog-file.ts';
import { type FileBuilder, queryBody, serverUuid } from '../../formats/binlog/stream-builder.ts';

/** A log whose entries are all compacted, so that nothing is compared. */
const compacted: LoggedContents = { find: () => Promise.resolve({ kind: 'compacted' }) };

/** A data directory with these binlog files, oldest first, on a real disk. */
class DataDirectory {
  readonly path: string;
  logged: LoggedContents = compacted;

  private constructor(path: string) {
    this.path = path;
  }

  static async create(...files: readonly Uint8Array[]): Promise<DataDirectory> {
    const directory = new DataDirectory(await mkdtemp(join(tmpdir(), 'binlog-cut-')));
    await mkdir(join(directory.path, 'saved'));
    const names = files.map((_, index) => `binlog.00000${index + 1}`);
    for (const [index, content] of files.entries()) {
      await writeFile(join(directory.path, names[index] ?? ''), content);
    }
    await writeFile(
      join(directory.path, 'binlog.index'),
      names.map((name) => `./${name}\n`).join(''),
    );
    return directory;
  }

  /** Cuts with the transactions up to this number committed. */
  async cut(committedTo: bigint): Promise<CutOutcome> {
    return await this.cutWhere(({ number }) => number <= committedTo);
  }

  async cutWhere(isCommitted: (gtid: Gtid) => boolean): Promise<CutOutcome> {
    return await cutBinlog({
      dataDirectory: this.path,
      baseName: 'binlog',
      isCommitted,
      logged: this.logged,
      saveDirectory: join(this.path, 'saved'),
    });
  }

  async read(name: string): Promise<Uint8Array> {
    return new Uint8Array(await readFile(join(this.path, name)));
  }

  /** The binlog files that MySQL would find, listed or not. */
  async remaining(): Promise<string[]> {
    const listed = await readFile(join(this.path, 'binlog.index'), 'utf8');
    const others = (await readdir(this.path)).filter((name) => /^binlog\.(?!index$)/.test(name));
    return [...listed.split('\n').filter(Boolean), ...others];
  }

  async savedNames(): Promise<string[]> {
    return await readdir(join(this.path, 'saved'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.path, { recursive: true, force: true });
  }
}

describe('the binlog', () => {
  test('is removed, and its uncommitted transactions are named and saved', async () => {
    const { content, ends } = numbered(4);
    await using directory = await DataDirectory.create(content);

    const outcome = await directory.cut(2n);

    const offset = ends[1] ?? 0n;
    expect(outcome).toEqual({
      kind: 'cut',
      file: 'binlog.000001',
      transactions: 2,
      gtids: [`${serverUuid}:3`, `${serverUuid}:4`],
      damage: null,
      saved: {
        kind: 'saved',
        path: join(directory.path, `saved/binlog-cut-binlog.000001-${offset}.bin`),
      },
    });
    expect(await directory.remaining()).toEqual([]);
  });

  test('is removed with its older files, and with files that the index does not list (H36)', async () => {
    await using directory = await DataDirectory.create(numbered(2).content, fileOf(fileBuilder()));
    await writeFile(join(directory.path, 'binlog.000003'), numbered(1).content);

    await directory.cut(2n);

    expect(await directory.remaining()).toEqual([]);
  });

  test('is removed completely after a cut that was interrupted', async () => {
    await using directory = await DataDirectory.create(numbered(2).content);
    await writeFile(join(directory.path, 'binlog.index'), '');

    expect(await directory.cut(2n)).toEqual({ kind: 'nothing-to-cut' });
    expect(await directory.remaining()).toEqual([]);
  });

  test.each([false, true])(
    'is removed when all of it is committed (closed: %s), and a second cut does nothing (H36)',
    async (isClosed) => {
      const content = fileOf(fileBuilder().transaction(1n, [5]), { isClosed });
      await using directory = await DataDirectory.create(content);

      expect(await directory.cut(1n)).toMatchObject({ kind: 'cut', transactions: 0 });
      expect(await directory.remaining()).toEqual([]);
      expect(await directory.savedNames()).toEqual([]);
      expect(await directory.cut(1n)).toEqual({ kind: 'nothing-to-cut' });
    },
  );

  test('is removed when it is torn or has zeros anywhere, as after a power loss', async () => {
    const { content } = numbered(3);
    for (let at = Number(fileHeadEnd) + 1; at < content.length; at += 23) {
      const zeros = content.slice().fill(0, at, at + 60);
      for (const damaged of [content.subarray(0, at), zeros, content.slice().fill(0, at)]) {
        await using directory = await DataDirectory.create(damaged);

        expect(await directory.cut(3n)).toMatchObject({ kind: 'cut', transactions: 0 });
        expect(await directory.remaining()).toEqual([]);
      }
    }
  });

  test('is found by the copy of the index that MySQL was about to rename', async () => {
    const { content } = numbered(2);
    await using directory = await DataDirectory.create(content);
    const index = join(directory.path, 'binlog.index');
    await rename(index, `${index}_crash_safe`);

    expect(await directory.cut(1n)).toMatchObject({ kind: 'cut', transactions: 1 });
  });

  test('is read in bounded chunks when an event is larger than one', async () => {
    const file = fileBuilder().transaction(1n, [3_000_000]).transaction(2n, [2_500_000]);
    await using directory = await DataDirectory.create(fileOf(file));

    expect(await directory.cut(1n)).toMatchObject({ kind: 'cut', gtids: [`${serverUuid}:2`] });
  });
});

describe('what cannot be decided is refused, and nothing is changed', () => {
  test('a committed transaction after an uncommitted one (G6)', async () => {
    const { content } = numbered(3);
    await using directory = await DataDirectory.create(content);

    await expect(directory.cutWhere(({ number }) => number !== 2n)).rejects.toMatchObject({
      code: 'BINLOG_UNDECIDABLE',
      message: expect.stringContaining(`${serverUuid}:3 is committed and stands behind`),
    });
    expect(await directory.read('binlog.000001')).toEqual(content);
  });

  test('an uncommitted transaction of a server that shut down gracefully (H2)', async () => {
    const closed = fileOf(fileBuilder().transaction(1n, [5]), { isClosed: true });
    await using directory = await DataDirectory.create(closed);

    await expect(directory.cut(0n)).rejects.toMatchObject({
      message: expect.stringContaining('a shutdown commits what waits for its ack'),
    });
    expect(await directory.read('binlog.000001')).toEqual(closed);
  });

  test.each([
    ['an encrypted file', numbered(1).content.with(0, 0xfd), 'binlog_encryption must be OFF'],
    ['a file without a head', numbered(1).content.subarray(0, 50), 'no format description'],
    ['an empty file', new Uint8Array(), 'no format description'],
  ])('%s', async (_, content, reason) => {
    await using directory = await DataDirectory.create(content);

    await expect(directory.cut(9n)).rejects.toMatchObject({
      code: 'BINLOG_UNDECIDABLE',
      message: expect.stringContaining(reason),
    });
  });

  test('a missing file, and one outside the data directory', async () => {
    await using directory = await DataDirectory.create(numbered(1).content);

    await writeFile(join(directory.path, 'binlog.index'), './binlog.000009\n');
    await expect(directory.cut(9n)).rejects.toMatchObject({ code: 'BINLOG_UNDECIDABLE' });
    await writeFile(join(directory.path, 'binlog.index'), '../elsewhere/binlog.000001\n');
    await expect(directory.cut(9n)).rejects.toMatchObject({
      message: expect.stringContaining('which is not in'),
    });
  });
});

describe('committed transactions are compared with the log, byte by byte', () => {
  test('a file that holds what the log holds is cut as any other', async () => {
    const { content, transactions } = transactionsOf([10, 300_000, 20, 600_000, 30]);
    await using directory = await DataDirectory.create(content);
    // In pieces, as fragments are, and the last one not committed.
    directory.logged = loggedOf(transactions.slice(0, 4), 70_000);

    expect(await directory.cut(4n)).toMatchObject({ kind: 'cut', transactions: 1 });
  });

  test.for([1, 200, 70_000])('a statement may have been completed by %i bytes', async (more) => {
    const { content, transactions } = transactionsOf([10, 20, 30]);
    const withCompletion = (events: Uint8Array): Uint8Array => {
      const at = decodeEventHeader(events).eventSize;
      const header = decodeEventHeader(events, at);
      const event = buildEvent(header, queryBody(`BEGIN${' '.repeat(more)}`));
      const gtid = { serverUuid, tag: '', number: 2n };
      const transactionBytes = BigInt(events.length);
      const payload = { gtid, fragment: 0, isFinal: true, transactionBytes, events };
      const completed = completing(payload, { at, event })(encodeEntryPayload(payload));
      return decodeEntryPayload(completed).events;
    };
    const inLog = transactions.map((one, at) => (at === 1 ? withCompletion(one) : one));
    const rowOfSecond = Number(fileHeadEnd) + (transactions[0]?.length ?? 0) + 150;
    await using same = await DataDirectory.create(content);
    await using other = await DataDirectory.create(withFlippedRow(content, rowOfSecond));
    same.logged = loggedOf(inLog);
    other.logged = loggedOf(inLog);

    expect(await same.cut(3n)).toMatchObject({ kind: 'cut', transactions: 0 });
    await expect(other.cut(3n)).rejects.toMatchObject({ code: 'BINLOG_UNDECIDABLE' });
  });

  test('a reused GTID is detected, whatever its transaction contains (G2, G6, H10)', async () => {
    const inLog = transactionsOf([10, 20, 30]).transactions;
    const rowOfSecond = (transactionsOf([10]).transactions[0]?.length ?? 0) + 150;
    const second = transactionsOf([10, 20, 30]).content;
    const flipped = withFlippedRow(second, Number(fileHeadEnd) + rowOfSecond);
    const shorter = transactionsOf([10, 19, 30]).content;
    const longer = transactionsOf([10, 21, 30]).content;

    for (const content of [flipped, shorter, longer]) {
      await using directory = await DataDirectory.create(content);
      directory.logged = loggedOf(inLog);

      const cut = directory.cut(3n);

      await expect(cut).rejects.toMatchObject({
        code: 'BINLOG_UNDECIDABLE',
        message: expect.stringContaining(`${serverUuid}:2 is something else in the log`),
      });
      expect(wereGtidsReset({ reason: await cut.then(String, String) })).toBe(true);
      expect(await directory.read('binlog.000001')).toEqual(content);
    }
  });

  test('a transaction that the log has in another order is detected (G6)', async () => {
    const { content, transactions } = transactionsOf([10, 20]);
    await using directory = await DataDirectory.create(content);
    directory.logged = {
      find: (gtid) =>
        gtid.number === 1n
          ? loggedOf(transactions).find(gtid)
          : Promise.resolve({ kind: 'out-of-order' }),
    };

    const cut = directory.cut(2n);

    await expect(cut).rejects.toMatchObject({
      message: expect.stringContaining(`${serverUuid}:2 is at another place of the log`),
    });
    expect(wereGtidsReset({ reason: await cut.then(String, String) })).toBe(true);
  });

  test('a log that fails to answer ends the cut, and nothing is changed', async () => {
    const { content } = transactionsOf([10, 20]);
    await using directory = await DataDirectory.create(content);
    directory.logged = { find: () => Promise.reject(new Error('EIO')) };

    await expect(directory.cut(1n)).rejects.toThrow('EIO');
    expect(await directory.read('binlog.000001')).toEqual(content);
  });
});

test('a server that never had a binlog has nothing to cut', async () => {
  await using directory = await DataDirectory.create();

  expect(await directory.cut(0n)).toEqual({ kind: 'nothing-to-cut' });
  await rm(join(directory.path, 'binlog.index'));
  expect(await directory.cut(0n)).toEqual({ kind: 'nothing-to-cut' });
});

test('without a log the binlog is removed too, and its newest file is saved whole', async () => {
  const { content } = numbered(2);
  await using directory = await DataDirectory.create(content);

  const outcome = await cutBinlogWithoutLog({
    dataDirectory: directory.path,
    baseName: 'binlog',
    saveDirectory: join(directory.path, 'saved'),
  });

  expect(outcome).toMatchObject({ kind: 'saved' });
  expect(await directory.remaining()).toEqual([]);
  expect(await directory.read('saved/binlog-cut-binlog.000001-0.bin')).toEqual(content);
});

describe('the cut bytes', () => {
  test('are kept for the operator, readable by the owner alone', async () => {
    const { content, ends } = numbered(2);
    await using directory = await DataDirectory.create(content);

    const outcome = await directory.cut(1n);

    if (outcome.kind !== 'cut' || outcome.saved.kind !== 'saved') throw new Error('not saved');
    expect(new Uint8Array(await readFile(outcome.saved.path))).toEqual(
      content.subarray(Number(ends[0])),
    );
    expect((await stat(outcome.saved.path)).mode & 0o777).toBe(0o600);
  });

  test('are kept also if a wrong clock has given five older cuts later dates', async () => {
    await using directory = await DataDirectory.create(numbered(2).content);
    const saved = join(directory.path, 'saved');
    const future = new Date(Date.now() + 86_400_000);
    for (const at of [1, 2, 3, 4, 5]) {
      await writeFile(join(saved, `binlog-cut-old-${at}.bin`), '');
      await utimes(join(saved, `binlog-cut-old-${at}.bin`), future, future);
    }

    await directory.cut(1n);

    expect((await readdir(saved)).filter((name) => !name.includes('old'))).toHaveLength(1);
  });

  test('are kept for the newest five cuts', async () => {
    const { content } = numbered(7);
    await using directory = await DataDirectory.create(content);

    for (let committedTo = 6n; committedTo >= 0n; committedTo -= 1n) {
      await writeFile(join(directory.path, 'binlog.000001'), content);
      await writeFile(join(directory.path, 'binlog.index'), './binlog.000001\n');
      await directory.cut(committedTo);
    }

    expect(await directory.savedNames()).toHaveLength(5);
  });

  test('that cannot be kept do not stop the cut', async () => {
    const { content } = numbered(2);
    await using directory = await DataDirectory.create(content);
    await rm(join(directory.path, 'saved'), { recursive: true });
    await writeFile(join(directory.path, 'saved'), 'a file where the folder should be');
    await chmod(join(directory.path, 'saved'), 0o600);

    expect(await directory.cut(1n)).toMatchObject({ kind: 'cut', saved: { kind: 'not-saved' } });
  });

  test('are not kept if no directory is configured', async () => {
    await using directory = await DataDirectory.create(numbered(1).content);

    const outcome = await cutBinlog({
      dataDirectory: directory.path,
      baseName: 'binlog',
      isCommitted: () => false,
      logged: compacted,
      saveDirectory: null,
    });

    expect(outcome).toMatchObject({ kind: 'cut', saved: { kind: 'not-saved' } });
  });
});

/** A file of transactions 1 to `count`, and where each ends. */
function numbered(count: number): { readonly content: Uint8Array; readonly ends: bigint[] } {
  const file: FileBuilder = fileBuilder();
  const ends: bigint[] = [];
  for (let number = 1; number <= count; number += 1) {
    file.transaction(BigInt(number), [20 * number]);
    ends.push(file.offset);
  }
  return { content: fileOf(file), ends };
}

/** A file of transactions with one row of each of these lengths, and the bytes of each. */
function transactionsOf(rows: readonly number[]): {
  readonly content: Uint8Array;
  readonly transactions: readonly Uint8Array[];
  readonly ends: bigint[];
} {
  const file = fileBuilder();
  const ends = rows.map((bytes, index) => file.transaction(BigInt(index + 1), [bytes]).offset);
  const content = fileOf(file);
  const transactions = ends.map((end, index) =>
    content.subarray(Number(ends[index - 1] ?? fileHeadEnd), Number(end)),
  );
  return { content, transactions, ends };
}

/** A log with these transactions, numbered from 1, in pieces. */
function loggedOf(transactions: readonly Uint8Array[], pieceBytes = 1_000_000): LoggedContents {
  return {
    find: ({ number }) => {
      const bytes = transactions[Number(number) - 1];
      if (bytes === undefined) throw new Error(`${number} is not in the log`);
      const pieces = Math.ceil(bytes.length / pieceBytes);
      const events = Array.from({ length: pieces }, (_, at) =>
        bytes.subarray(at * pieceBytes, (at + 1) * pieceBytes),
      );
      return Promise.resolve({ kind: 'found', events });
    },
  };
}

/** Another byte in a row, with the checksum of its event put right. */
function withFlippedRow(content: Uint8Array, near: number): Uint8Array {
  const changed = Uint8Array.from(content);
  const view = new DataView(changed.buffer);
  let start = Number(fileHeadEnd);
  while (start + view.getUint32(start + 9, true) <= near) start += view.getUint32(start + 9, true);
  const end = start + view.getUint32(start + 9, true);
  changed[start + 19] = (changed[start + 19] ?? 0) ^ 1;
  view.setUint32(end - 4, crc32(changed.subarray(start, end - 4)), true);
  return changed;
}

test('a file that temporarily cannot be opened causes no rebuild, but a missing file does', async () => {
  const readIndex = (): Promise<readonly string[]> => Promise.resolve(['binlog.000001']);
  const cutFailing = (code: string): Promise<CutOutcome> =>
    cutBinlog({
      dataDirectory: '/data',
      baseName: 'binlog',
      isCommitted: () => true,
      logged: compacted,
      saveDirectory: null,
      files: {
        readIndex,
        removeAll: () => Promise.reject(new Error('nothing may be removed')),
        open: () => Promise.reject(Object.assign(new Error(code), { code })),
      },
    });

  await expect(cutFailing('EMFILE')).rejects.toMatchObject({ code: 'EMFILE' });
  await expect(cutFailing('ENOENT')).rejects.toMatchObject({ code: 'BINLOG_UNDECIDABLE' });
});
