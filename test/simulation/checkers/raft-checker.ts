import type { Effect } from '../../../raft/core/effects.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { Message } from '../../../raft/core/messages.ts';
import type { SnapshotMeta } from '../../../raft/core/snapshot.ts';
import type { MachineStatus } from '../../../raft/core/status.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import type { SimLogDisk } from '../kernel/index.ts';

/** Receives the violations. It does not throw, because the code under test could catch that. */
export interface ViolationSink {
  readonly nowUs: number;
  check(claim: boolean, rule: string, message: () => string): void;
}

/** One process of a Raft member, as a checker sees it: its status, its log and its disk. */
export interface RaftView {
  readonly id: NodeId;
  readonly disk: SimLogDisk;
  /** The status after the latest step. */
  readonly status: MachineStatus;
  /** The log with what is not durable yet. */
  readonly log: LogView;
}

export interface LogView {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Describes the compacted entries before `firstIndex`. */
  readonly snapshot: SnapshotMeta | null;
  at(index: number): Entry | undefined;
  /** Also works for the last compacted entry. Null outside the log. */
  termAt(index: number): number | null;
}

/** Observes all members from outside. Each hook is optional, and is called for every member. */
export interface RaftChecker {
  /** A process opened its log. */
  started?(node: RaftView): void;
  /** The machine has processed one input. Its effects have not run yet. */
  stepped?(node: RaftView, input: Input, effects: readonly Effect[]): void;
  /** A message is given to the network. */
  sent?(node: RaftView, to: NodeId, message: Message): void;
  /** The first member to know that the entry is committed; each index once, ascending. */
  committed?(entry: Entry, node: RaftView): void;
}

export function isSameEntry(left: Entry, right: Entry): boolean {
  if (left === right) return true;
  return (
    left.index === right.index &&
    left.term === right.term &&
    left.kind === right.kind &&
    isSameBytes(left.payload, right.payload)
  );
}

export function entryName({ term, index }: Entry): string {
  return `${index}@${term}`;
}

function isSameBytes(left: Uint8Array, right: Uint8Array): boolean {
  if (left === right) return true;
  return left.length === right.length && left.every((byte, position) => byte === right[position]);
}
