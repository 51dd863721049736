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
  /** A check has found it, and verification has yet to compare it and rule on it. */
  readonly isNew?: boolean | undefined;
  /** The primary's own data was in doubt, and no statement or retry can be the cause. */
  readonly isInDoubt?: boolean | undefined;
}

/** An object that statements have touched, and that is not found equal yet. */
export interface OpenObject {
  readonly name: string;
  readonly reason: string;
  /** Further comparisons are not likely to end that. */
  readonly isLasting: boolean;
}

/** The log entries after one index, up to another. */
export interface LogStretch {
  readonly after: number;
  readonly upTo: number;
}

/** How far a node's data is known to equal the primary's. Part of `GET /status`. */
export interface VerificationStatus {
  /** The DDL and account statements up to here are verified on this node, except for `open`. */
  readonly verifiedIndex: number;
  /** The later statements. Each object of `open` counts as one more. */
  readonly unverifiedStatements: number;
  /** For how long the oldest of them has been waiting. */
  readonly unverifiedSeconds: number;
  /** Null unless this node waits to be reseeded. */
  readonly reseed: PendingReseed | null;
  /** On the primary, why a difference could not be repaired now; otherwise null. */
  readonly pausedBecause: string | null;
  /** On the primary, the progress of a long comparison. */
  readonly progress: CheckProgress | null;
  /** On the primary, what its last verification could neither confirm nor repair. */
  readonly findings: readonly VerificationFinding[];
  /** The disputes that this node found as the primary. */
  readonly disputes: readonly Dispute[];
  readonly retried: RetriedRows | null;
  /** The tables with rows that this node has yet to compare. */
  readonly guessed: readonly GuessedTable[];
  /** Why all data of this node has to be compared. */
  readonly doubt: Doubt | null;
  /** The objects in which this replica is known to differ. */
  readonly differsIn: readonly string[];
  /** The first few. Version 0.7.0 omits this and the fields below. */
  readonly open?: readonly OpenObject[];
  /** It was the primary up to this log index, and its successor may have other results. */
  readonly ledUpTo?: number | null;
  /** It became the primary with these entries unverified, and not all servers are compared yet. */
  readonly inherited?: LogStretch | null;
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
    readonly verification: VerificationStatus;
  } | null;
}
