import { join } from 'node:path';
import { fromUtf8, utf8 } from '../../base/bytes.ts';
import { SystemClock } from '../../base/clock.ts';
import {
  EntryKind,
  type LogIndex,
  logIndex,
  type RaftNode,
  type SnapshotMeta,
} from '../../raft/index.ts';
import { FileSnapshots } from '../support/file-snapshots.ts';
import { openMemberNode } from '../support/member-node.ts';

// A Raft member in its own process. Its state is a checksum of all proposals, padded so that a
// snapshot takes a while. A crash loses everything applied since the newest snapshot, as in a
// database that does not sync.

export interface SnapshotMemberSettings {
  readonly id: string;
  readonly directory: string;
  readonly ports: Readonly<Record<string, number>>;
  readonly seed: number;
  readonly tickMs?: number;
  readonly snapshotBytes: number;
}

export type SnapshotMemberCommand =
  | { readonly kind: 'start'; readonly settings: SnapshotMemberSettings }
  /** Propose `count` entries, if this node leads. */
  | { readonly kind: 'propose'; readonly count: number }
  /** Take a snapshot of the applied state, and compact the log up to there. */
  | { readonly kind: 'compact' };

export interface SnapshotMemberReport {
  readonly isReady: boolean;
  readonly firstIndex: number;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly applied: number;
  readonly sum: number;
}

const clock = new SystemClock();
const reportMs = 5;

class Counter {
  applied: LogIndex = logIndex(0);
  sum = 0;

  apply(index: LogIndex, payload: Uint8Array | null): void {
    this.applied = index;
    if (payload !== null) this.sum = (this.sum * 31 + Number(fromUtf8(payload))) % 1_000_003;
  }

  restore(meta: SnapshotMeta, text: string): void {
    if (meta.last.index <= this.applied) return;
    this.applied = meta.last.index;
    this.sum = Number.parseInt(text, 10);
  }
}

async function follow(node: RaftNode, state: Counter): Promise<void> {
  for (;;) {
    const { commitIndex } = node.status;
    if (state.applied < commitIndex) {
      const first = logIndex(state.applied + 1);
      // The read fails if a snapshot has replaced the entries. The next poll finds them applied.
      const range = { first, last: commitIndex, bytesMax: 1024 * 1024 };
      for (const entry of await node.read(range).catch(() => [])) {
        if (entry.index !== state.applied + 1) continue;
        state.apply(entry.index, entry.kind === EntryKind.data ? entry.payload : null);
      }
      node.setApplied(state.applied);
    } else {
      await clock.delay(1);
    }
  }
}

async function start(settings: SnapshotMemberSettings): Promise<void> {
  const state = new Counter();
  const snapshots = new FileSnapshots(settings.directory, (meta, text) =>
    state.restore(meta, text),
  );
  const node = await openMemberNode({
    ...settings,
    directory: join(settings.directory, 'log'),
    snapshots,
  });
  node.setApplied(state.applied);
  process.on('message', (command: SnapshotMemberCommand) => {
    if (command.kind === 'propose') propose(node, command.count);
    else if (command.kind === 'compact') void compact(node, state, snapshots, settings);
  });
  clock.every(reportMs, () => {
    const { leaderReadyIndex, firstIndex, commitIndex, lastIndex } = node.status;
    const { applied, sum } = state;
    const isReady = leaderReadyIndex !== null;
    const report: SnapshotMemberReport = {
      isReady,
      firstIndex,
      commitIndex,
      lastIndex,
      applied,
      sum,
    };
    process.send?.(report);
  });
  await follow(node, state);
}

function propose(node: RaftNode, count: number): void {
  if (node.status.leaderReadyIndex === null) return;
  const first = node.status.lastIndex;
  node.propose(Array.from({ length: count }, (_, position) => utf8(String(first + position))));
}

async function compact(
  node: RaftNode,
  state: Counter,
  ...[snapshots, settings]: [FileSnapshots, SnapshotMemberSettings]
): Promise<void> {
  const { applied, sum } = state;
  const meta = node.describeSnapshot(applied);
  if (meta === null) return;
  await snapshots.take(meta, String(sum).padEnd(settings.snapshotBytes));
  node.compact(applied);
}

process.once('message', (command: SnapshotMemberCommand) => {
  if (command.kind === 'start') void start(command.settings);
});
process.on('disconnect', () => process.exit(0));
