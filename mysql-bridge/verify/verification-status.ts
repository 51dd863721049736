/** A replica's need for a copy of the primary's data. */
export interface ReseedWish {
  /** What is wrong with the replica's data, in words. */
  readonly reason: string;
  /** The snapshot must include this log index. */
  readonly fromIndex: number;
  /** The replica cannot apply the transaction at `fromIndex`. Otherwise its data differs. */
  readonly isStuck: boolean;
  /** The node that was last seen as the primary, whose snapshot it must be. */
  readonly primary: string;
}

/** How far a node's data is known to equal the primary's. Part of `GET /status`. */
export interface VerificationStatus {
  /** Every DDL and account statement up to this log index was verified on this node. */
  readonly verifiedIndex: number;
  readonly unverifiedStatements: number;
  /** For how long the oldest of them has been waiting. */
  readonly unverifiedSeconds: number;
  /** Null unless this node waits to be reseeded. */
  readonly reseed: ReseedWish | null;
  /** On the primary, why nothing can be verified now; otherwise null. */
  readonly pausedBecause: string | null;
  /** On the primary, what its last verification could neither confirm nor repair. */
  readonly findings: readonly VerificationFinding[];
}

export interface VerificationFinding {
  readonly code: 'nodes-differ' | 'not-compared';
  readonly text: string;
}

/** Another member that has a MySQL server. */
export interface VerifiedPeer {
  readonly id: string;
  /** Null when it does not answer. */
  readonly told: {
    /** See `RoleState`. */
    readonly role: string;
    readonly mysqlVersion: string;
    readonly appliedIndex: number;
    readonly isStuck: boolean;
    /** It is a replica that applies the log, and is at most a few seconds behind. */
    readonly isCurrent: boolean;
    /** Absent on nodes of version 0.1.0. */
    readonly verification: VerificationStatus | undefined;
  } | null;
}
