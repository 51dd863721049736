import { codeOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import {
  type AcceptedBatch,
  AcceptedLog,
  type ReadRange,
} from '../../../log-store/accepted-log.ts';
import { DamagedEntryError, logStoreCorrupt, readFailure } from '../../../log-store/errors.ts';
import type { LevelLogStoreOptions } from '../../../log-store/index.ts';
import { LogRepairer, type RepairableLog } from '../../../log-store/log-repairer.ts';
import type { PeerLogs } from '../../../log-store/peer-logs.ts';
import { keepScrubbing, scrubRecords } from '../../../log-store/scrub.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import type { LogBatch, LogStore, LogStoreState } from '../../../raft/log-store.ts';
import type { SimLogDisk } from './sim-log-disk.ts';
import type { SimProcess } from './sim-process.ts';

/**
 * The log store of a simulated process: the queue and the order of calls are those of the real
 * store (`log-store/accepted-log.ts`); below them lies a `SimLogDisk` in the place of its files.
 */
export class SimLogStore implements LogStore {
  readonly opened: LogStoreState;
  readonly repairer: LogRepairer | undefined;
  readonly #closing = new AbortController();
  readonly #process: SimProcess;
  readonly #disk: SimLogDisk;
  readonly #log: AcceptedLog;

  /**
   * As `openLevelLogStore`: rejects what is damaged or was rolled back, by LOG_STORE_CORRUPT. The
   * whole log is checked here, where the real store checks the newest part and the rest in the
   * background.
   */
  constructor(
    process: SimProcess,
    disk: SimLogDisk,
    options?: Pick<LevelLogStoreOptions, 'logger' | 'peers'>,
  ) {
    this.#process = process;
    this.#disk = disk;
    const [damaged] = disk.content.damage.entries();
    if (damaged !== undefined) throw logStoreCorrupt({ index: damaged[0], reason: damaged[1] });
    if (disk.isRolledBack) {
      throw logStoreCorrupt({ index: null, reason: 'the log is older than its durable mark' });
    }
    this.opened = disk.content.state();
    this.#log = new AcceptedLog(this.opened, (accepted, done) => {
      this.#carryOut(accepted).then(() => done(null), done);
    });
    process.onDeath(() => disk.tear());
    this.repairer = options?.peers && this.#startRepairs(options.peers, options.logger);
  }

  write(batch: LogBatch): Promise<void> {
    return this.#log.write(batch);
  }

  async read(range: ReadRange): Promise<readonly Entry[]> {
    try {
      const found = await (this.repairer?.read(range) ?? this.#peek(range));
      await this.#passes(this.#disk.drawReadUs());
      return found;
    } catch (thrown) {
      if (codeOf(thrown) === 'LOG_STORE_CORRUPT') this.#log.fail(readFailure(range.first, thrown));
      throw thrown;
    }
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#log.close();
  }

  #peek(range: ReadRange): Promise<readonly Entry[]> {
    return this.#log.read(range, (last) => this.#collect({ ...range, last }));
  }

  /** The background check begins at the first damage, so that other runs do not pay for it. */
  #startRepairs(peers: PeerLogs, logger: Logger): LogRepairer {
    const { outline } = this.#log;
    const pace = {
      clock: this.#process.clock,
      signal: this.#closing.signal,
      wasWritten: () => true,
    };
    const log: RepairableLog = {
      outline,
      peek: (range) => this.#peek(range),
      restore: async (entry) => {
        await this.#passes(this.#disk.drawWriteUs());
        if (!this.#process.act()) await never;
        if (this.#disk.decayed.has(entry.index)) this.#disk.restore(entry);
        return true;
      },
    };
    const repairer = new LogRepairer({ ...pace, log, peers, logger });
    const pass = (): Promise<void> =>
      scrubRecords({
        ...pace,
        repairer,
        first: outline.firstIndex,
        last: outline.lastIndex,
        firstHeld: () => outline.firstIndex,
        lastHeld: () => outline.lastIndex,
        checkChunk: async (chunk) => (await this.#peek(chunk)).length,
      });
    const scrub = (): Promise<void> =>
      pass()
        .then(() => keepScrubbing(pace, repairer, () => pass().then(() => 0)))
        .catch((thrown: unknown) => {
          if (this.#log.refusal === null) throw thrown;
        });
    this.#disk.onDecay = () => {
      this.#disk.onDecay = () => undefined;
      void this.#passes(1).then(scrub);
    };
    if (this.#disk.decayed.size > 0) this.#disk.onDecay();
    return repairer;
  }

  async #carryOut({ batch }: AcceptedBatch): Promise<void> {
    if (!this.#process.act()) await never;
    this.#disk.begin(batch);
    await this.#passes(this.#disk.drawWriteUs());
    // A disk that began to hang meanwhile holds this write too.
    while (this.#disk.stallUs > 0) await this.#passes(this.#disk.stallUs);
    if (this.#disk.takeFailure()) {
      this.#disk.tear();
      throw new Error('EIO: input/output error, fdatasync');
    }
    this.#disk.finish();
    if (batch.truncateFrom !== null) this.repairer?.forgetFrom(batch.truncateFrom);
  }

  /** Settles in this process after so long; never, if it dies meanwhile. */
  #passes(us: number): Promise<void> {
    return new Promise((resolve) => {
      this.#process.simulation.after(us, () => this.#process.enter(resolve));
    });
  }

  #collect(range: ReadRange): Entry[] {
    const { content } = this.#disk;
    const found: Entry[] = [];
    let bytes = 0;
    const start = range.first - content.firstIndex;
    for (const entry of content.entries.slice(start, start + range.last - range.first + 1)) {
      const reason = content.damage.get(entry.index);
      if (reason !== undefined) throw logStoreCorrupt({ index: entry.index, reason });
      if (this.#disk.decayed.has(entry.index))
        throw new DamagedEntryError(entry.index, 'a bit flipped');
      found.push(entry);
      bytes += entry.payload.length;
      if (bytes >= range.bytesMax) break;
    }
    return found;
  }
}

/** A promise that never settles, for dead processes. */
const never: Promise<void> = new Promise(() => undefined);
