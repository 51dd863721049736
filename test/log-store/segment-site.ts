import { cp, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { SystemClock } from '../../base/clock.ts';
import { defaultEngineOptions, type Engine } from '../../log-store/engine.ts';
import { LevelLogStore } from '../../log-store/level-log-store.ts';
import { openFiles } from '../../log-store/open-files.ts';
import { defaultSegmentSizes, type SegmentSizes } from '../../log-store/segments/segment-log.ts';
import { batch, hardState, levelOptions, temporaryDirectory } from './support.ts';

export function sizesOf(segmentBytes: number, checkpointBytes: number): SegmentSizes {
  return { segmentBytesMin: segmentBytes, segmentBytesMax: segmentBytes, checkpointBytes };
}

export function segmentPath(directory: string, number: number): string {
  return join(directory, 'segments', `${String(number).padStart(10, '0')}.segment`);
}

export async function segmentNumbers(directory: string): Promise<number[]> {
  const names = await readdir(join(directory, 'segments'));
  return names.toSorted().map((name) => Number.parseInt(name, 10));
}

export async function overwrite(path: string, position: number, bytes: Uint8Array): Promise<void> {
  await using file = await open(path, 'r+');
  await file.write(bytes, 0, bytes.length, position);
}

/** A store with segments, and copies of its directory as a crash would leave it. */
export class SegmentSite implements AsyncDisposable {
  readonly failure = Promise.withResolvers<unknown>();
  readonly #closers = new AsyncDisposableStack();
  path = '';
  store!: LevelLogStore;
  /** Can hold up or fail the next writes to LevelDB. */
  beforeEngineWrite: () => Promise<void> = () => Promise.resolve();

  /** Its first batch is a vote, and begins the first segment. */
  static async create(segmentSizes: SegmentSizes = defaultSegmentSizes): Promise<SegmentSite> {
    const site = new SegmentSite();
    site.path = site.#closers.use(await temporaryDirectory()).path;
    const options = { ...levelOptions(site.path), engineOptions: defaultEngineOptions };
    const files = await openFiles(options, async ({ recoverSegments }) => {
      const log = await recoverSegments();
      return { log, state: log.contents.state };
    });
    site.#intercept(files.engine);
    const around = { clock: new SystemClock(), onFailure: site.failure.resolve };
    site.store = site.#closers.use(
      await LevelLogStore.open({ ...options, ...around, files, segmentSizes }),
    );
    await site.store.write(batch({ hardState: hardState(1) }));
    return site;
  }

  /** No checkpoint may be under way, because a directory that changes cannot be copied whole. */
  async copy(): Promise<string> {
    const { path } = this.#closers.use(await temporaryDirectory());
    await cp(this.path, path, { recursive: true });
    return path;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closers.disposeAsync();
  }

  #intercept(engine: Engine): void {
    const write = engine.batch.bind(engine) as (...args: unknown[]) => Promise<void>;
    Object.assign(engine, {
      batch: (...args: unknown[]) => this.beforeEngineWrite().then(() => write(...args)),
    });
  }
}
