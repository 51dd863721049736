import { cp, open, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Clock } from '../../base/clock.ts';
import { openLevelLogStore } from '../../log-store/index.ts';
import { blockBytes } from '../../log-store/journal-codec.ts';
import { LevelLogStore } from '../../log-store/level-log-store.ts';
import { formatVersions } from '../../log-store/meta-codec.ts';
import { openFiles } from '../../log-store/open-files.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { describeLogStore } from './conformance.ts';
import {
  batch,
  entries,
  entry,
  hardState,
  levelOptions,
  readAll,
  rejection,
  temporaryDirectory,
} from './support.ts';

const smallJournalBytes = 8 * blockBytes;
const largeJournalBytes = 256 * blockBytes;
const engineOptions = { blockBytes: 4096, writeBufferBytes: 4 * 1024 * 1024 };
/** No timer fires, so the engine gets a batch only when something else requires it. */
const standingClock: Clock = {
  monotonicMs: () => 0,
  wallMs: () => 0,
  delay: async () => {},
  every: () => () => {},
};

describeLogStore('LevelLogStore with a journal', async () => {
  const directory = await temporaryDirectory();
  return {
    open: async () => {
      const store = await openLevelLogStore(levelOptions(directory.path));
      await store.startJournal(smallJournalBytes);
      await store.write(batch({}));
      return store;
    },
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
  };
});

test('batches that are only in the journal are there after a crash, with term and vote', async () => {
  await using site = await Site.create(largeJournalBytes);
  await site.store.write(batch({ entries: entries(1, 3) }));
  await site.store.write(batch({ hardState: hardState(2, 'n3') }));
  await site.store.write(batch({ entries: entries(4, 5, 2) }));

  await using store = await openLevelLogStore(levelOptions(await site.crash()));

  expect(store.opened).toMatchObject({ hardState: hardState(2, 'n3'), lastIndex: 5 });
  expect(await readAll(store, 1, 5)).toEqual([...entries(1, 3), ...entries(4, 5, 2)]);
});

test('entries that a truncation replaced do not come back from the journal', async () => {
  await using site = await Site.create(largeJournalBytes);
  for (const one of entries(1, 6)) await site.store.write(batch({ entries: [one] }));
  await site.store.write(batch({ truncateFrom: 3, entries: entries(3, 3, 2) }));
  await site.store.write(batch({ entries: entries(4, 4, 2) }));

  await using store = await openLevelLogStore(levelOptions(await site.crash()));

  expect(store.opened.lastIndex).toBe(4);
  expect(await readAll(store, 1, 4)).toEqual([...entries(1, 2), ...entries(3, 4, 2)]);
});

test('a journal that wraps around loses nothing, with batches of any size', async () => {
  await using site = await Site.create(64 * blockBytes);
  const written: Entry[] = [];
  for (let index = 1; index <= 120; index += 1) {
    const bytes = index % 50 === 0 ? 300_000 : (index * 1999) % 14_000;
    const one = entry(index, 1, new Uint8Array(bytes).fill(index));
    written.push(one);
    await site.store.write(batch({ entries: [one] }));
    if (index % 17 !== 0) continue;
    await using store = await openLevelLogStore(levelOptions(await site.crash()));
    expect(store.opened.lastIndex).toBe(index);
    const found = await readAll(store, 1, index);
    const payloadsOf = (all: Entry[]): Buffer => Buffer.concat(all.map(({ payload }) => payload));
    expect(payloadsOf(found).equals(payloadsOf(written))).toBe(true);
  }
});

test('a large batch is written once: to the engine, and not to the journal', async () => {
  await using site = await Site.create(2 * largeJournalBytes);
  await site.store.write(batch({ entries: entries(1, 1) }));
  const journal = await readFile(join(site.path, 'journal'));

  await site.store.write(batch({ entries: [entry(2, 1, new Uint8Array(256 * 1024))] }));

  expect((await readFile(join(site.path, 'journal'))).equals(journal)).toBe(true);
  await using store = await openLevelLogStore(levelOptions(await site.copy()));
  expect(store.opened.lastIndex).toBe(2);
});

test('while the engine hangs, writes go on until the journal is full, and nothing is overwritten', async () => {
  await using site = await Site.create(smallJournalBytes);
  const disk = Promise.withResolvers<void>();
  site.beforeEngineWrite = () => disk.promise;
  for (const one of entries(1, 8)) await site.store.write(batch({ entries: [one] }));

  const ninth = site.store.write(batch({ entries: entries(9, 9) }));
  await using store = await openLevelLogStore(levelOptions(await site.copy()));
  disk.resolve();
  await ninth;

  expect(store.opened.lastIndex).toBe(8);
  expect(await readAll(site.store, 1, 9)).toEqual(entries(1, 9));
});

test('a full disk behind the journal ends the store, and what was durable stays', async () => {
  await using site = await Site.create(smallJournalBytes);
  site.beforeEngineWrite = () => Promise.reject(new Error('No space left on device'));
  await site.store.write(batch({ entries: entries(1, 1) }));
  await site.store.write(batch({ entries: entries(2, 2) }));

  expect(await site.failure.promise).toMatchObject({ code: 'DISK_FULL' });
  const later = site.store.write(batch({ entries: entries(3, 3) }));
  expect(await rejection(later)).toMatchObject({ code: 'LOG_STORE_FAILED' });
  await site.store.close();
  await using store = await openLevelLogStore(levelOptions(site.path));
  expect(await readAll(store, 1, store.opened.lastIndex)).toEqual(entries(1, 2));
});

test.each([0, 1, 2])(
  'a last frame whose block %i is torn is dropped, if it was never reported',
  async (block) => {
    await using site = await Site.create(largeJournalBytes);
    await site.store.write(batch({ entries: entries(1, 2) }));
    const before = await site.crash();
    await site.store.write(batch({ entries: [entry(3, 1, 'x'.repeat(2 * blockBytes))] }));
    await cp(join(site.path, 'journal'), join(before, 'journal'));
    await overwrite(before, (1 + block) * blockBytes, new Uint8Array(blockBytes));

    await using store = await openLevelLogStore(levelOptions(before));

    expect(store.opened.lastIndex).toBe(2);
  },
);

const flip = (frame: number) => (path: string) =>
  overwrite(path, frame * blockBytes + 40, Uint8Array.of(0xff));

test.each([
  ['a damaged first frame', flip(0), /holds batch 3, but batch 2 is missing/],
  ['a damaged frame in the middle', flip(1), /holds batch 4, but batch 3 is missing/],
  ['a damaged last frame', flip(2), /batch 4 .*was reported durable/],
  ['a journal that is gone', (path: string) => rm(join(path, 'journal')), /journal is gone/],
  ['a journal cut short', (path: string) => truncate(join(path, 'journal'), 99), /has 99 bytes/],
])('%s is refused', async (_case, damage, message) => {
  await using site = await Site.create(largeJournalBytes);
  for (const one of entries(1, 3)) await site.store.write(batch({ entries: [one] }));
  const path = await site.crash();
  await damage(path);

  expect(await rejection(openLevelLogStore(levelOptions(path)))).toMatchObject({
    code: 'LOG_STORE_CORRUPT',
    message: expect.stringMatching(message),
  });
});

test('the frames of another log are not replayed', async () => {
  await using site = await Site.create(largeJournalBytes);
  await using other = await Site.create(largeJournalBytes);
  await other.store.write(batch({ entries: entries(1, 3) }));
  const path = await site.crash();
  await overwrite(path, 0, await readFile(join(other.path, 'journal')));

  await using store = await openLevelLogStore(levelOptions(path));

  expect(store.opened.lastIndex).toBe(0);
});

test('a log keeps its format until it is told to start a journal', async () => {
  await using directory = await temporaryDirectory();
  const formats: number[] = [];
  for (const isTold of [false, true]) {
    const store = await openLevelLogStore(levelOptions(directory.path));
    if (isTold) await store.startJournal(smallJournalBytes);
    await store.write(batch({ hardState: hardState(1) }));
    await store.close();
    const files = await openFiles({ ...levelOptions(directory.path), engineOptions });
    formats.push(files.identity.formatVersion);
    await Promise.all([files.marker.close(), files.journal?.close(), files.engine.close()]);
  }

  expect(formats).toEqual([formatVersions.plain, formatVersions.withJournal]);
});

async function overwrite(directory: string, position: number, bytes: Uint8Array): Promise<void> {
  await using file = await open(join(directory, 'journal'), 'r+');
  await file.write(bytes, 0, bytes.length, position);
}

/**
 * A store whose journal is in use and empty, and copies of its folder as a crash would leave it.
 */
class Site implements AsyncDisposable {
  readonly failure = Promise.withResolvers<unknown>();
  readonly #closers = new AsyncDisposableStack();
  path = '';
  store!: LevelLogStore;
  beforeEngineWrite: () => Promise<void> = () => Promise.resolve();
  #engineWrite: Promise<unknown> = Promise.resolve();

  static async create(journalBytes: number): Promise<Site> {
    const site = new Site();
    await site.#open();
    await site.store.startJournal(journalBytes);
    await site.store.write(batch({ hardState: hardState(1) }));
    return site;
  }

  /** Waits for the engine first, because a folder that changes cannot be copied in one state. */
  async crash(): Promise<string> {
    for (let seen: unknown = null; seen !== this.#engineWrite; await new Promise(setImmediate)) {
      seen = this.#engineWrite;
      await seen;
    }
    return await this.copy();
  }

  async copy(): Promise<string> {
    const { path } = this.#closers.use(await temporaryDirectory());
    await cp(this.path, path, { recursive: true });
    return path;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closers.disposeAsync();
  }

  async #open(): Promise<void> {
    this.path = this.#closers.use(await temporaryDirectory()).path;
    const options = { ...levelOptions(this.path), engineOptions };
    const files = await openFiles(options);
    const write = files.engine.batch.bind(files.engine) as (...args: unknown[]) => Promise<void>;
    Object.assign(files.engine, {
      batch: (...args: unknown[]) => {
        this.#engineWrite = this.beforeEngineWrite().then(() => write(...args));
        return this.#engineWrite;
      },
    });
    this.store = new LevelLogStore({
      ...files,
      ...options,
      clock: standingClock,
      opened: { ...files.state, snapshot: null, termRuns: [], membershipEntries: [] },
      onFailure: this.failure.resolve,
    });
    this.#closers.use(this.store);
  }
}
