import { EntryKind } from '../raft/core/entry.ts';
import type { SnapshotMeta } from '../raft/core/snapshot.ts';
import { type HardState, type LogIndex, logIndex } from '../raft/core/types.ts';
import { type AcceptedBatch, truncates } from './accepted-log.ts';
import { entryKey, snapshotKey, stateKey, termRunKey } from './keys.ts';
import {
  encodeSnapshot,
  encodeState,
  encodeTermRun,
  membershipIndexesMax,
  type StoredState,
} from './meta-codec.ts';
import type { RecheckWindow } from './recheck-window.ts';
import { chainStart, encodeRecord } from './record-codec.ts';

export type BatchOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

export interface WritePlan {
  /** In order: a later operation on the same key wins. */
  readonly operations: BatchOperation[];
  /** What is true once they are durable. */
  readonly state: StoredState;
  readonly baseChecksum: number;
}

export interface WritePlanContext {
  readonly state: StoredState;
  /** Checksum of the record that the first one held was written behind. */
  readonly baseChecksum: number;
  /** Told of the write as if it were done: a failed write is the last one. */
  readonly window: RecheckWindow;
  /** Whether the engine will get this batch together with the one before it. */
  readonly isJoined: boolean;
  /** The checksum of a durable record. */
  readonly checksumAt: (index: LogIndex) => Promise<number>;
}

/** Turns a batch into the one of the engine that makes all of it durable together. */
export async function planWrite(
  accepted: AcceptedBatch,
  context: WritePlanContext,
): Promise<WritePlan> {
  const planner = new Planner(context);
  if (truncates(accepted)) await planner.truncate(accepted);
  const { hardState, snapshot } = accepted.batch;
  if (snapshot !== null) await planner.compact(accepted, snapshot);
  planner.append(accepted);
  return planner.finish(hardState);
}

/** The parts of a batch, in the order in which they are taken. */
class Planner {
  readonly #context: WritePlanContext;
  readonly #operations: BatchOperation[] = [];
  #state: StoredState;
  #baseChecksum: number;

  constructor(context: WritePlanContext) {
    this.#context = context;
    this.#state = { ...context.state, sequence: context.state.sequence + 1 };
    this.#baseChecksum = context.baseChecksum;
  }

  async truncate(accepted: AcceptedBatch): Promise<void> {
    const from = accepted.batch.truncateFrom;
    if (from === null) return;
    for (let index = from; index <= accepted.lastIndexBefore; index = logIndex(index + 1)) {
      this.#operations.push({ type: 'del', key: entryKey(index) });
    }
    for (const run of accepted.endedRuns) {
      this.#operations.push({ type: 'del', key: termRunKey(run.firstIndex) });
    }
    const lastIndex = logIndex(from - 1);
    const lastChecksum = await this.#checksumAt(lastIndex);
    this.#context.window.truncate(from);
    const membershipIndexes = this.#state.membershipIndexes.filter((index) => index < from);
    this.#state = { ...this.#state, lastIndex, lastChecksum, membershipIndexes };
  }

  /**
   * What it covers counts for nothing from here on; removing it can wait, and is not done in one
   * write (`sweeper.ts`).
   */
  async compact(accepted: AcceptedBatch, meta: SnapshotMeta): Promise<void> {
    const { index } = meta.last;
    const isHeld = index <= this.#state.lastIndex;
    const checksum = isHeld ? await this.#checksumAt(index) : chainStart;
    const value = encodeSnapshot({ meta, checksum });
    this.#operations.push({ type: 'put', key: snapshotKey, value });
    const { firstRun } = accepted;
    if (firstRun !== null) {
      const key = termRunKey(firstRun.firstIndex);
      this.#operations.push({ type: 'put', key, value: encodeTermRun(firstRun) });
    }
    this.#baseChecksum = checksum;
    this.#state = {
      ...this.#state,
      firstIndex: logIndex(index + 1),
      ...(isHeld ? {} : { lastIndex: index, lastChecksum: chainStart }),
    };
  }

  append({ batch, begunRuns }: AcceptedBatch): void {
    let { lastIndex, lastChecksum, membershipIndexes } = this.#state;
    let bytes = 0;
    for (const entry of batch.entries) {
      const record = encodeRecord(entry, lastChecksum);
      this.#operations.push({ type: 'put', key: entryKey(entry.index), value: record.bytes });
      bytes += record.bytes.length;
      lastIndex = entry.index;
      if (entry.kind === EntryKind.membership) {
        membershipIndexes = [...membershipIndexes, entry.index].slice(-membershipIndexesMax);
      }
      lastChecksum = record.checksum;
    }
    const [first] = batch.entries;
    const { window, isJoined } = this.#context;
    if (first !== undefined) window.add(first.index, bytes, isJoined);
    for (const run of begunRuns) {
      const key = termRunKey(run.firstIndex);
      this.#operations.push({ type: 'put', key, value: encodeTermRun(run) });
    }
    this.#state = { ...this.#state, lastIndex, lastChecksum, membershipIndexes };
  }

  finish(hardState: HardState | null): WritePlan {
    const state = {
      ...this.#state,
      hardState: hardState ?? this.#state.hardState,
      recheckFrom: this.#context.window.from,
    };
    this.#operations.push({ type: 'put', key: stateKey, value: encodeState(state) });
    return { operations: this.#operations, state, baseChecksum: this.#baseChecksum };
  }

  /** Of a durable record: what the batch appends comes behind all that it looks up. */
  #checksumAt(index: LogIndex): number | Promise<number> {
    return index < this.#state.firstIndex ? this.#baseChecksum : this.#context.checksumAt(index);
  }
}
