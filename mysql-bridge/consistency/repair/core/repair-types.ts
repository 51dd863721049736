import type { ReplicationStop } from '../../../replication/role/core/applier-policy.ts';
import type { RebuildCause } from '../../../replication/role/core/role-types.ts';
import type { Symptom } from './damage-types.ts';
import type { DataState } from './data-states.ts';
import type { OtherServer } from './rebuild-turn.ts';

/** A replica's need for a copy of the primary's data. */
export interface PendingReseed {
  /** A description of what is wrong with the replica's data. */
  readonly reason: string;
  /** The snapshot must include this log index. */
  readonly fromIndex: number;
  /** The replica cannot apply the transaction at `fromIndex`. Otherwise its data differs. */
  readonly isStuck: boolean;
  /** The node that was last seen as the primary, whose snapshot it must be. */
  readonly primary: string;
}

/** Why this node's data should be replaced. Of several causes, the first in this list counts. */
export type RepairCause =
  /**
   * The server is marked for rebuild: no mysqld may run on the data again. The status reports this
   * kind, so its name stays.
   */
  | { readonly kind: 'condemned' }
  /** The primary's data is right, and the log may not reproduce it. */
  | ({ readonly kind: 'overruled' } & PendingReseed)
  /** A transaction keeps failing, also when it is sent in a rewritten ("careful") form. */
  | {
      readonly kind: 'stuck';
      readonly replicationStop: ReplicationStop;
      readonly isCuredByCopy: boolean;
    }
  /** `binraft check` found that the data differs from the primary and from most nodes. */
  | { readonly kind: 'outvoted'; readonly reason: string; readonly names: readonly string[] }
  /** Files are damaged or lost. A check of the files has shown it, or else the `symptom` has. */
  | { readonly kind: 'damaged'; readonly reason: string; readonly symptom?: Symptom };

export type RepairState =
  | { readonly kind: 'idle' }
  /** No safe repair is known, so the data stays. This is decided again at each poll. */
  | { readonly kind: 'given-up'; readonly reason: string }
  /** No verified copy is on this node yet. */
  | { readonly kind: 'fetching'; readonly reason: string | null }
  /** It waits for its turn, or for disk space. `isClaiming`: other nodes must wait for this one. */
  | { readonly kind: 'waiting'; readonly reason: string | null; readonly isClaiming: boolean }
  /** The server is being marked for rebuild and replaced. */
  | { readonly kind: 'rebuilding' }
  /** The new server applies what the log held when it was built. */
  | { readonly kind: 'replaying' };

/** A repair as other nodes and operators see it. Part of `GET /status`. */
export interface RepairStatus {
  readonly state: RepairState['kind'];
  readonly cause: RepairCause['kind'] | null;
  /** What holds the repair up; null if nothing does. */
  readonly waitsFor: string | null;
  /** A description of this server's damaged files; null if none are known. */
  readonly damage: string | null;
  /** False while the node leaves leadership to a node with better data. */
  readonly mayLead: boolean;
  /** Present while the data is marked for rebuild. */
  readonly marked?: MarkedStatus;
}

/** What helps to choose among the data of nodes that are all marked for rebuild. */
export interface MarkFacts {
  readonly reason: string;
  readonly atMs: number;
  readonly wasPrimary: boolean;
  /** A rebuild has begun, and its data has never caught up with the log. */
  readonly isUnfinished: boolean;
}

export interface MarkedStatus extends MarkFacts {
  /** `binraft repair --keep` is putting the data back into service. */
  readonly isKeeping: boolean;
  /** Why the last such attempt failed. */
  readonly keepFault: string | null;
  /** The log cannot continue the data, so no attempt can succeed. */
  readonly isUnfit: boolean;
}

/** Another member that has a MySQL server. `server` is null when the node does not answer. */
export interface RepairPeer extends OtherServer {
  readonly server: PeerServer | null;
}

export interface PeerServer extends NonNullable<OtherServer['server']> {
  /** A copy of it could run on this node's version of MySQL. */
  readonly isCompatible: boolean;
  readonly data: DataState;
  /** See `DamageMachine.mayBeDamaged`. A worse state of its data would hide this. */
  readonly mayBeDamaged: boolean;
  /** It runs a server that others can be rebuilt from, or will without an operator's help. */
  readonly hasUsableData: boolean;
  readonly isVoter: boolean;
  /** It is an electable replica that has caught up. */
  readonly canTakeOver: boolean;
  /** It could replace a faulty primary within seconds, and shows no sign of a fault itself. */
  readonly isHealthyStandby: boolean;
  /** The number of nodes that would be a better primary. */
  readonly rank: number;
  readonly verifiedIndex: number;
  /** It has found that this node's data differs from its own, and nobody knows which is right. */
  readonly isDisputing: boolean;
}

/** The input of a poll, which runs about once a second while there is a cause for a repair. */
export interface RepairFacts {
  readonly self: string;
  readonly nowMs: number;
  readonly server: 'writable' | 'following' | 'down';
  readonly appliedIndex: number;
  readonly verifiedIndex: number;
  /** The log index of the first statement that is not verified on this node. */
  readonly firstUnverified: number | null;
  /** This node, as the primary, has found differences that an operator must decide. */
  readonly hasDisputes: boolean;
  /** It was the primary, and the present one is not yet known to have the same results. */
  readonly wasPrimary: boolean;
  /** The other members, polled after the previous step published this node's claim. */
  readonly others: readonly RepairPeer[];
  /** An empty server could be built from this node's log alone. */
  readonly isLogWhole: boolean;
  /** Whether a verified copy for the present cause, or the whole log, is on this node. */
  readonly copy:
    | { readonly kind: 'ready' }
    | { readonly kind: 'wait'; readonly reason: string | null };
  /** Why the disk cannot take a second server; null if it can. */
  readonly spaceFault: string | null;
  /** Deleting the present data would cure `spaceFault`. */
  readonly canDeleteData: boolean;
  /** The server was marked for rebuild because its data is older than the log. */
  readonly isOutdated: boolean;
  /** Absent unless the server is marked for rebuild. */
  readonly mark?: MarkFacts;
}

export type RepairInput =
  | { readonly kind: 'found'; readonly cause: RepairCause }
  /** The transaction is applied or retried in another form, or a copy had only intact pages. */
  | { readonly kind: 'gone'; readonly cause: 'stuck' | 'damaged' }
  /** Null when it has passed. */
  | { readonly kind: 'symptom'; readonly symptom: Symptom | null }
  | { readonly kind: 'poll'; readonly facts: RepairFacts }
  /** Clients write on this server from now on. */
  | { readonly kind: 'promoted' }
  /** An effect could not be carried out. */
  | { readonly kind: 'failed'; readonly reason: string }
  /** An operator wants to keep the data although it is marked for rebuild. */
  | { readonly kind: 'keep-asked' }
  | { readonly kind: 'keep-failed'; readonly reason: string; readonly isUnfit: boolean }
  | { readonly kind: 'kept' }
  /** `isOutranked`: this replica is known to differ, and a node that does not could lead. */
  | { readonly kind: 'differs'; readonly isOutranked: boolean }
  /** The data directory is new. */
  | { readonly kind: 'replaced' }
  /** The new server has applied what the log held when it was built. */
  | { readonly kind: 'replayed' };

/** Only a poll has effects. Each must be durable before the next one begins. */
export type RepairEffect =
  /** The copies of this server, and the copy that it began from, may have its fault. */
  | { readonly kind: 'distrust-copies' }
  /** Records the barrier, if any, and reports the cause `overruled`. */
  | {
      readonly kind: 'reseed';
      readonly request: PendingReseed;
      /** This server's data was right up to this log index. */
      readonly trustedIndex: number;
      readonly barrier: ReplayBarrier | null;
    }
  | { readonly kind: 'hand-over'; readonly target: string }
  /** Deletes the data that is marked for rebuild, to free space for the new data. */
  | { readonly kind: 'delete-data' }
  /** Puts the marked data back into service. The result arrives as `kept` or `keep-failed`. */
  | { readonly kind: 'keep-data' }
  /** The next poll should run at once. */
  | { readonly kind: 'poll-again' }
  | { readonly kind: 'mark-for-rebuild'; readonly rebuildCause: RebuildCause };

/** What the primary sends to a replica whose data must be replaced by the primary's. */
export interface ReseedRequest {
  readonly primary: string;
  readonly reason: string;
  /** The replica's data was right up to this log index. */
  readonly after: number;
  /** The copy must include this log index. */
  readonly fromIndex: number;
  /** An operator has chosen the primary's data, which the log may not reproduce. */
  readonly isChosen?: boolean;
}

/** A range of log entries, one of which fails or gives a different result on a replica. */
export interface ReplayBarrier {
  readonly first: number;
  readonly last: number;
}
