import { concatBytes } from '../../base/bytes.ts';
import { EntryKind } from '../../raft/core/entry.ts';
import { isWithDisks } from '../../raft/core/membership-codec.ts';
import type { TermRun } from '../../raft/core/term-runs.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import type { AcceptedBatch } from '../accepted-log.ts';
import type { BatchOperation, Engine } from '../engine.ts';
import { entryKey, identityKey, snapshotKey, stateKey, termRunKey } from '../keys.ts';
import {
  encodeIdentity,
  encodeSnapshot,
  encodeState,
  encodeTermRun,
  formatVersions,
  type Identity,
  type StoredState,
} from '../meta-codec.ts';
import { recordLength } from '../record-codec.ts';
import type { WritePlan } from '../write-plan.ts';
import { RecheckWindow } from './recheck-window.ts';

export interface LevelWriterOptions {
  readonly engine: Engine;
  readonly identity: Identity;
  readonly recheckFrom: LogIndex;
  readonly writeBufferBytes: number;
}

/**
 * Version 0.2.0 and earlier can read what this writes: one synced LevelDB batch for each batch of
 * the log. A node uses it until the new formats are on.
 */
export class LevelWriter {
  readonly #engine: Engine;
  readonly #window: RecheckWindow;
  #identity: Identity;

  constructor({ engine, identity, recheckFrom, writeBufferBytes }: LevelWriterOptions) {
    this.#engine = engine;
    this.#identity = identity;
    this.#window = new RecheckWindow({ from: recheckFrom, stretchBytes: writeBufferBytes });
  }

  /** Returns the new state once it is durable. */
  async write(accepted: AcceptedBatch, plan: WritePlan): Promise<StoredState> {
    const { truncateFrom, entries } = plan;
    if (truncateFrom !== null) this.#window.truncate(truncateFrom);
    const bytes = entries.reduce((sum, entry) => sum + recordLength(entry), 0);
    if (entries[0] !== undefined) this.#window.add(entries[0].index, bytes);
    const state = { ...plan.state, recheckFrom: this.#window.from };
    const operations = [...this.#raiseFormat(plan), ...operationsOf(accepted, plan)];
    await this.#engine.batch([...operations, put(stateKey, encodeState(state))], { sync: true });
    return state;
  }

  /** Version 0.1.0a would misread disk ids or a compacted log, so either raises the format. */
  #raiseFormat({ entries, snapshot }: WritePlan): BatchOperation[] {
    const { withDisks } = formatVersions;
    if (this.#identity.formatVersion >= withDisks) return [];
    const namesDisks = entries.some(
      ({ kind, payload }) => kind === EntryKind.membership && isWithDisks(payload),
    );
    if (!namesDisks && snapshot === null) return [];
    this.#identity = { ...this.#identity, formatVersion: withDisks };
    return [put(identityKey, encodeIdentity(this.#identity))];
  }
}

/** Order matters: the last operation on a key wins. `sweeper.ts` deletes compacted entries. */
function* operationsOf(accepted: AcceptedBatch, plan: WritePlan): Generator<BatchOperation> {
  const { lastIndexBefore, endedRuns, firstRun, begunRuns } = accepted;
  for (let index = plan.truncateFrom ?? lastIndexBefore + 1; index <= lastIndexBefore; index += 1)
    yield { type: 'del', key: entryKey(logIndex(index)) };
  for (const run of endedRuns) yield { type: 'del', key: termRunKey(run.firstIndex) };
  if (plan.snapshot !== null) yield put(snapshotKey, encodeSnapshot(plan.snapshot));
  if (firstRun !== null) yield putRun(firstRun);
  for (const [at, { index }] of plan.entries.entries())
    yield put(entryKey(index), concatBytes(plan.records[at] ?? []));
  yield* begunRuns.map(putRun);
}

function putRun(run: TermRun): BatchOperation {
  return put(termRunKey(run.firstIndex), encodeTermRun(run));
}

function put(key: Uint8Array, value: Uint8Array): BatchOperation {
  return { type: 'put', key, value };
}
