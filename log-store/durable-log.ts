import { logIndex } from '../raft/core/types.ts';
import type { AcceptedBatch, Done } from './accepted-log.ts';
import type { StoredState } from './meta-codec.ts';
import type { OpenedFiles } from './open-files.ts';
import { chainStart } from './record-codec.ts';
import { LogReserve } from './segments/log-reserve.ts';
import { SegmentFiles } from './segments/segment-files.ts';
import { SegmentLog, type SegmentSizes } from './segments/segment-log.ts';
import type { Recovered } from './segments/segment-recovery.ts';
import { type Checksums, planRemovals, planWrite } from './write-plan.ts';

export interface DurableLogOptions {
  readonly directory: string;
  readonly files: OpenedFiles<Recovered>;
  readonly segmentSizes: SegmentSizes;
  /** Called if work in the background fails. */
  readonly onFailure: (cause: unknown) => void;
}

/** The log as it is on disk. It turns batches into records, and keeps the files of a read. */
export class DurableLog {
  readonly segments: SegmentLog;
  readonly #reads = new Set<Promise<unknown>>();

  constructor({ directory, files, segmentSizes, onFailure }: DurableLogOptions) {
    this.segments = new SegmentLog(files.log, {
      engine: files.engine,
      files: new SegmentFiles(directory),
      reserve: new LogReserve(directory),
      sizes: segmentSizes,
      awaitReads: () => Promise.allSettled(this.#reads),
      onFailure,
    });
  }

  get state(): StoredState {
    return this.segments.contents.state;
  }

  /** The checksum that the first record continues. */
  get baseChecksum(): number {
    return this.segments.contents.snapshot?.checksum ?? chainStart;
  }

  /** Calls back when the batch is durable. One call at a time. */
  write(accepted: AcceptedBatch, checksums: Checksums, done: Done): void {
    const { batch } = accepted;
    const { state, snapshot } = this.segments.contents;
    if (batch.truncateFrom === null && batch.snapshot === null)
      this.segments.write(planWrite(batch, { truncateFrom: null, snapshot: null, state }), done);
    else
      planRemovals(accepted, { state, snapshot, checksums })
        .then((removals) => this.segments.write(planWrite(batch, removals), done))
        .catch(done);
  }

  /** No segment is removed while this read is under way. */
  async keepFilesFor<Result>(reading: Promise<Result>): Promise<Result> {
    this.#reads.add(reading);
    try {
      return await reading;
    } finally {
      this.#reads.delete(reading);
    }
  }

  bytesAfter(index: number): number {
    const from = logIndex(Math.max(index + 1, this.state.firstIndex));
    return this.segments.contents.index.bytesFrom(from);
  }

  async close({ hasFailed }: { readonly hasFailed: boolean }): Promise<void> {
    await Promise.allSettled(this.#reads);
    if (!hasFailed) this.segments.checkpoint();
    await this.segments.close();
  }
}
