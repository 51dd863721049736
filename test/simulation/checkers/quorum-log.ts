import type { DiskId } from '../../../raft/core/disk.ts';
import type { Effect } from '../../../raft/core/effects.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import { isQuorumOf } from '../../raft/quorums.ts';
import { entryOnDisk, type SimLogDisk } from '../kernel/index.ts';
import { entryName, type RaftChecker, type RaftView, type ViolationSink } from './raft-checker.ts';

export interface MemberDisk {
  readonly id: RaftView['id'];
  readonly disk: SimLogDisk;
}

/**
 * I9: an entry is durable on a quorum as soon as any node considers it committed. The first such
 * node is the leader, so its configuration applies. An emptied disk counts until that leader has
 * learned of the replacement, which has no vote (H27).
 */
export class QuorumLog implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #disks: () => readonly MemberDisk[];
  /** For each process, the disk ids that were reported to it. */
  readonly #reported = new WeakMap<RaftView, Set<DiskId>>();

  constructor(sink: ViolationSink, disks: () => readonly MemberDisk[]) {
    this.#sink = sink;
    this.#disks = disks;
  }

  stepped(node: RaftView, input: Input, _effects: readonly Effect[]): void {
    if (input.kind !== 'message' || input.message.kind !== 'introduction') return;
    const reported = this.#reported.get(node) ?? new Set();
    this.#reported.set(node, reported.add(input.message.disk.id));
  }

  committed(entry: Entry, node: RaftView): void {
    const reported = this.#reported.get(node);
    const holders = this.#disks()
      .filter(({ disk }) => holds(disk, entry) || held(disk, entry, reported))
      .map(({ id }) => id);
    this.#sink.check(
      isQuorumOf(node.status.membership, holders),
      'I9',
      () =>
        `${node.id} commits ${entryName(entry)}, which is durable on ${holders.join(', ') || 'no disk'}`,
    );
  }
}

/** Whether the entry was on a former disk whose replacement this leader does not know of. */
function held(disk: SimLogDisk, entry: Entry, reported: ReadonlySet<DiskId> | undefined): boolean {
  if (reported?.has(disk.identity.id) === true) return false;
  return disk.former.some((log) => entryOnDisk(log, entry.index)?.term === entry.term);
}

/** A disk that was rolled back or compacted held it when it counted. */
function holds(disk: SimLogDisk, entry: Entry): boolean {
  const content = disk.beforeRollback ?? disk.content;
  return (
    entry.index < content.firstIndex || entryOnDisk({ content }, entry.index)?.term === entry.term
  );
}
