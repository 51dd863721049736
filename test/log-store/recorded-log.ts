import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import { silentLogger } from '../../base/logger.ts';
import type { LevelLogStoreOptions } from '../../log-store/index.ts';
import { readIdentity } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import type { Disk } from '../../raft/core/disk.ts';
import { nodeId } from '../../raft/core/types.ts';
import type { LogStore } from '../../raft/log-store.ts';
import type { RecordedLog } from '../support/released-data.ts';
import { readAll } from './support.ts';

/** The options that open the log in a node's data directory. */
export function optionsOfNode(directory: string): LevelLogStoreOptions {
  const { clusterId = '', node = '' } = readIdentity(directory) ?? {};
  const log = dataPath(directory, 'log');
  return { directory: log, clusterId, nodeId: nodeId(node), logger: silentLogger };
}

export async function expectRecorded(
  log: Pick<LogStore, 'opened' | 'read'> & { readonly disk: Disk },
  recorded: RecordedLog,
  label?: string,
): Promise<void> {
  const { hardState, firstIndex, lastIndex, termRuns } = log.opened;
  const hash = createHash('sha256');
  for (const { index, term, kind, payload } of await readAll(log, firstIndex, lastIndex))
    hash.update(`${index} ${term} ${kind} ${payload.length}\n`).update(payload);
  const found: RecordedLog = {
    ...hardState,
    // A log without a disk id gets one, and does not count as a new disk.
    disk: recorded.disk === null && !log.disk.isNew ? null : log.disk.id,
    firstIndex,
    lastIndex,
    terms: termRuns.map((run) => `${run.term}@${run.firstIndex}`).join(' '),
    entries: hash.digest('hex'),
  };
  expect(found, label).toEqual(recorded);
}
