import { join } from 'node:path';
import { DurableMarker } from '../../../log-store/durable-marker.ts';
import {
  type BatchOperation,
  defaultEngineOptions,
  openEngine,
} from '../../../log-store/engine.ts';
import { frame, frameKind } from '../../../log-store/frame-codec.ts';
import { identityKey } from '../../../log-store/keys.ts';
import {
  encodeIdentity,
  type StoredState,
  writeState,
  writeTermRun,
} from '../../../log-store/meta-codec.ts';
import { entryKey, stateKey, termRunKey } from '../../../log-store/migration/level-keys.ts';
import { chainStart } from '../../../log-store/record-codec.ts';
import { planWrite } from '../../../log-store/write-plan.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { LogBatch } from '../../../raft/log-store.ts';
import { hardState, levelOptions } from '../support.ts';

// Makes up logs that have their entries in LevelDB, for damage and for sizes that the logs in
// `test/released` do not have. It knows only appends and votes.

export interface LevelBatch {
  readonly operations: BatchOperation[];
  readonly state: StoredState;
}

export function* levelBatches(batches: Iterable<LogBatch>): Generator<LevelBatch> {
  let lastTerm = 0;
  let state: StoredState = {
    sequence: 0,
    hardState: hardState(0),
    firstIndex: logIndex(1),
    lastIndex: logIndex(0),
    lastChecksum: chainStart,
    membershipIndexes: [],
  };
  for (const batch of batches) {
    const plan = planWrite(batch, { truncateFrom: null, snapshot: null, state });
    const stored = frame(frameKind.state, (body) => writeState(body, plan.state));
    const operations = [put(stateKey, stored)];
    for (const [at, { index, term }] of batch.entries.entries()) {
      operations.push(put(entryKey(index), Buffer.concat(plan.records[at] ?? [])));
      if (term === lastTerm) continue;
      const run = frame(frameKind.termRun, (body) =>
        writeTermRun(body, { term, firstIndex: index }),
      );
      operations.push(put(termRunKey(index), run));
      lastTerm = term;
    }
    state = plan.state;
    yield { operations, state };
  }
}

/** Creates a log of format 2, which `levelOptions` opens. */
export async function writeLevelLog(
  directory: string,
  batches: Iterable<LogBatch>,
  writeBufferBytes: number = defaultEngineOptions.writeBufferBytes,
): Promise<void> {
  const options = { ...defaultEngineOptions, writeBufferBytes, mayCreate: true };
  await using engine = await openEngine(join(directory, 'level'), options);
  await engine.put(identityKey, encodeIdentity({ ...levelOptions(directory), formatVersion: 2 }));
  let last: StoredState | undefined;
  for (const { operations, state } of levelBatches(batches)) {
    await engine.batch(operations);
    last = state;
  }
  if (last !== undefined) await writeMark(directory, last);
}

export async function writeMark(directory: string, state: StoredState): Promise<void> {
  const mark = { ...state, term: state.hardState.term };
  await (await DurableMarker.create(join(directory, 'durable-mark'), mark)).close();
}

function put(key: Uint8Array, value: Uint8Array): BatchOperation {
  return { type: 'put', key, value };
}
