import type { CheckProgress } from '../compare/check-report.ts';
import type { PendingReseed } from '../repair/core/repair-types.ts';
import type { Ruling } from '../repair/core/verdict.ts';
import type { Doubt } from './core/doubts.ts';
import type { RetriedRows } from './core/retried-rows.ts';
import type { GuessedTable } from './pending-guesses.ts';

/** A difference between the primary and replicas for which no reseed has been requested. */
export interface Dispute {
  /** Such as `shop.orders`. */
  readonly name: string;
  /** A description of the difference, with the keys of the first rows. */
  readonly detail: string;
  /** The replicas that differ from the primary. */
  readonly odd: readonly string[];
  readonly ruling: Ruling;
}

/** How far a node's data is known to equal the primary's. Part of `GET /status`. */
export interface VerificationStatus {
  /** Every DDL and account statement up to this log index was verified on this node. */
  readonly verifiedIndex: number;
  readonly unverifiedStatements: number;
  /** For how long the oldest of them has been waiting. */
  readonly unverifiedSeconds: number;
  /** Null unless this node waits to be reseeded. */
  readonly reseed: PendingReseed | null;
  /** On the primary, why nothing can be verified now; otherwise null. */
  readonly pausedBecause: string | null;
  /** On the primary, the progress of a long comparison. Version 0.2.0 and earlier omit it. */
  readonly progress?: CheckProgress | null;
  /** On the primary, what its last verification could neither confirm nor repair. */
  readonly findings: readonly VerificationFinding[];
  /** The disputes that this node found as the primary. Version 0.2.0 omits this and `retried`. */
  readonly disputes?: readonly Dispute[];
  readonly retried?: RetriedRows | null;
  /** The tables with rows that this node has yet to compare. Version 0.3.0 and earlier omit it. */
  readonly guessed?: readonly GuessedTable[];
  /** Why all data of this node has to be compared. Version 0.3.0 and earlier omit it. */
  readonly doubt?: Doubt | null;
  /** The objects in which this replica is known to differ. Version 0.3.0 and earlier omit it. */
  readonly differsIn?: readonly string[];
}

export interface VerificationFinding {
  readonly code: 'nodes-differ' | 'not-compared';
  readonly text: string;
}

/** Another member that has a MySQL server. */
export interface VerifiedPeer {
  readonly id: string;
  /** Null when it does not answer. */
  readonly reported: {
    /** See `RoleState`. */
    readonly role: string;
    readonly mysqlVersion: string;
    readonly appliedIndex: number;
    /** It is an undamaged replica that applies the log, and is at most a few seconds behind. */
    readonly isCurrent: boolean;
    /** Absent on nodes of version 0.1.0. */
    readonly verification: VerificationStatus | undefined;
  } | null;
}
