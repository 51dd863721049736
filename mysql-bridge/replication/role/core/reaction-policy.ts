import { assertNever } from '../../../../base/assert.ts';
import { scaledDeadline } from '../../../../base/deadline.ts';
import type { RebuildCause } from './role-types.ts';

// Watchers report findings, and this policy chooses the weakest reaction that helps. A cause can
// reach all nodes at once, and a watcher can be wrong. So local evidence alone ends a server only
// if it is gone already, or if data is at stake. docs/concepts/reactions.md has this as a table.

/** A fault that endangers no data, and may pass. It is reported for as long as it lasts. */
export type ServerFault = { readonly reason: string } & (
  | { readonly kind: 'no-answer' }
  /** Commits wait inside the server, although the log has nothing pending. */
  | { readonly kind: 'commits-stuck' }
  /** The server's disk is full, fails or hangs. */
  | { readonly kind: 'disk-fault'; readonly areCommitsStuck: boolean }
);

/** What the watchers of the running server know at this moment. */
export interface ServerCondition {
  readonly fault: ServerFault | null;
  /** There is a fault, or the first sign of one. */
  readonly isUnwell: boolean;
  /** A write to the server's disk has failed, or is overdue. */
  readonly isDiskUnwell: boolean;
}

export type ServerFinding =
  | ServerFault
  /** The node could not inspect its server, or could not do some routine work on it. */
  | { readonly kind: 'housekeeping'; readonly reason: string }
  /** Somebody had changed a required setting. One that cannot be set back is `unsafe`. */
  | { readonly kind: 'set-back'; readonly reason: string }
  /** The data may differ from that of other nodes, but nothing shows that it does. */
  | { readonly kind: 'doubtful-data'; readonly reason: string }
  /** The applier refuses a committed transaction. */
  | { readonly kind: 'cannot-apply'; readonly reason: string; readonly isAnotherAhead: boolean }
  /** The process has ended, or is ending. */
  | { readonly kind: 'crashed'; readonly reason: string }
  /** The server may commit what the log lacks, or cannot go on without a new start. */
  | { readonly kind: 'unsafe'; readonly reason: string }
  /** The data is shown to differ from the log. */
  | ({ readonly kind: 'wrong-data' } & RebuildCause);

/** The best of the nodes whose servers could take over, and show no sign of a fault. */
export interface BetterNode {
  readonly id: string;
  /** For how long there has been such a node while this server was unwell. */
  readonly forMs: number;
}

export interface Situation {
  /** `elected` is a leader whose server is not writable yet. */
  readonly role: 'primary' | 'elected' | 'replica';
  /** For how long the server has had its `ServerFault` although its disk works. */
  readonly faultMs: number;
  readonly better: BetterNode | null;
}

/** The weakest comes first. */
export type Reaction =
  /** `status` names the finding, and the server goes on with whatever it can serve. */
  | { readonly kind: 'warn' }
  /** All data is compared. Until then, other nodes are preferred as primary and donor. */
  | { readonly kind: 'compare' }
  | { readonly kind: 'switchover'; readonly successor: string }
  /** Leadership is given up. The server is killed if it is writable, because commits may wait. */
  | { readonly kind: 'failover'; readonly successor: string | null }
  | { readonly kind: 'restart' }
  /** The server stops. Its data stays until the repair machine has better data. */
  | { readonly kind: 'rebuild'; readonly cause: RebuildCause };

/** A cause that reaches all nodes does not begin or end on each in the same instant. */
const betterMsMin = scaledDeadline(1000);
/** A disk is often full only until a statement ends. */
const diskFaultMsMin = scaledDeadline(3000);
const switchoverMsMax = scaledDeadline(4000);
/** When a restart is tried although no other node is better off. */
const restartAfterMs = {
  'no-answer': scaledDeadline(12_000),
  // The server still serves reads, and retries a failed write to its binlog after a minute.
  'commits-stuck': scaledDeadline(70_000),
};

const warn: Reaction = { kind: 'warn' };
const restart: Reaction = { kind: 'restart' };

export function chooseReaction(finding: ServerFinding, situation: Situation): Reaction {
  switch (finding.kind) {
    case 'housekeeping':
    case 'set-back':
      return warn;
    case 'doubtful-data':
      return { kind: 'compare' };
    case 'disk-fault':
      return reactToDisk(finding, situation);
    case 'no-answer':
    case 'commits-stuck':
      return reactToHang(finding.kind, situation);
    case 'cannot-apply':
      return situation.role === 'elected' && finding.isAnotherAhead
        ? { kind: 'failover', successor: null }
        : warn;
    case 'crashed':
    case 'unsafe':
      return restart;
    case 'wrong-data':
      return { kind: 'rebuild', cause: finding };
    default:
      return assertNever(finding);
  }
}

/** No restart repairs a disk, and the running server can still serve reads. */
function reactToDisk(
  { areCommitsStuck }: { readonly areCommitsStuck: boolean },
  { role, better }: Situation,
): Reaction {
  if (role === 'replica' || better === null || better.forMs < diskFaultMsMin) return warn;
  const canSwitchOver =
    role === 'primary' && !areCommitsStuck && better.forMs < diskFaultMsMin + switchoverMsMax;
  return { kind: canSwitchOver ? 'switchover' : 'failover', successor: better.id };
}

/** A switchover is not tried, because it would wait for the server that hangs. */
function reactToHang(kind: keyof typeof restartAfterMs, situation: Situation): Reaction {
  const { role, better, faultMs } = situation;
  if (role !== 'replica' && better !== null && better.forMs >= betterMsMin)
    return { kind: 'failover', successor: better.id };
  return faultMs >= restartAfterMs[kind] ? restart : warn;
}
