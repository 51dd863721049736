// The snapshot status that a node reports to other nodes and to operators. Times are wall-clock
// times in ISO 8601.

/** Identifies a snapshot, on whichever nodes it is stored. */
export interface SnapshotLabel {
  /** The newest log entry that the snapshot certainly includes. */
  readonly index: number;
  /** The node whose server was copied. */
  readonly takenBy: string;
  readonly takenAt: string;
  readonly mysqlVersion: string;
}

/** `takenAt` is when the copy began. Version 0.4.0 and earlier did not store its duration. */
export interface TimedSnapshot extends SnapshotLabel {
  readonly tookMs?: number | undefined;
}

/** A damaged copy of a snapshot, and the node that stores it. */
export interface DamagedCopy extends SnapshotLabel {
  readonly donor: string;
}

/** For each node, the time up to which its snapshots are untrusted. See also `barrierName`. */
export type Suspicions = Readonly<Record<string, string>>;

/** A backup or a replica outside of the cluster, as it was last seen at any node. */
export interface ReaderPosition {
  readonly name: string;
  /** The reader needs the entries after this index. */
  readonly index: number;
  readonly seenAt: string;
  /** For a backup: the snapshot that it is copying, and when it was last proven restorable. */
  readonly snapshotIndex?: number | undefined;
  readonly provenAt?: string | null | undefined;
}

/** Prevents the compaction of the entries after `index`. */
export interface LogHold {
  /** A description of who needs the entries. */
  readonly by: string;
  readonly index: number;
}

/** A snapshot on its way from another node. */
export interface TransferProgress {
  readonly index: number;
  /** Null while no node is sending it. */
  readonly donor: string | null;
  readonly bytes: number;
  readonly totalBytes: number;
  readonly bytesPerSecond: number;
}

/** Reading a copy burdens a disk less than writing it, so it may be this many times as fast. */
export const verifyRateFactor = 4;

/** A running server is being copied. `donor` names its node, which may be this one. */
export interface CopyProgress extends TransferProgress {
  readonly donor: string;
  readonly stage: 'copying' | 'verifying';
  /** The rate limit, which MySQL exceeds if it is low. */
  readonly bytesPerSecondMax: number;
}

/** The former data directory of MySQL, which a rebuild has kept for the operator. */
export interface SetAsideData {
  readonly path: string;
  readonly bytes: number;
  readonly since: string;
}

/** The copies of MySQL that a node has, and what they mean for its log. */
export interface SnapshotStatus {
  readonly isTaking: boolean;
  /** The stored snapshots, oldest first. */
  readonly held: readonly (SnapshotLabel & { readonly bytes: number })[];
  /** Why the last attempt to take or fetch a snapshot failed; null if it did not. */
  readonly fault: string | null;
  /** A snapshot that is being downloaded, or a clone for a rebuild. */
  readonly fetching: TransferProgress | CopyProgress | null;
  /** A fetched snapshot that was damaged. It is reported until the donor stops offering it. */
  readonly damaged?: DamagedCopy | null;
  /** The node needs a trusted snapshot at this index or later; null if it needs none. */
  readonly wantedFrom: number | null;
  /** The node needs a snapshot of the primary at this index or later, to be reseeded. */
  readonly seedWantedFrom?: number | null;
  readonly suspicions: Suspicions;
  readonly readers: readonly ReaderPosition[];
  /** The hold that limits compaction; null before the first poll. */
  readonly logHold: LogHold | null;
  // Witnesses omit the following fields.
  readonly taking?: CopyProgress | null;
  /** Whether the node always keeps a snapshot, and takes new ones by itself. */
  readonly isStanding?: boolean;
  /** The free space for snapshots; null before it is measured. */
  readonly freeBytes?: number | null;
  /** The node that is cloning this node's MySQL. */
  readonly clonedBy?: string | null;
  readonly setAside?: SetAsideData | null;
  /** See `confirmedMs` of `ComparedClock`. */
  readonly confirmedClockMs?: number | null;
}

/** Another member, as far as snapshots and compaction depend on it. */
export interface SnapshotPeer {
  readonly id: string;
  /** Null if the member does not answer, or is in degraded mode. */
  readonly reported: {
    readonly isLeader: boolean;
    readonly isPrimary: boolean;
    /** Its server is a replica that follows, and so can be copied. */
    readonly isReplica: boolean;
    /** See `distrustOf`. */
    readonly distrust: number;
    /** The member has a server that is not marked for rebuild. */
    readonly hasData: boolean;
    readonly hasSnapshotSpace: boolean;
    readonly mysqlVersion: string;
    readonly firstIndex: number;
    readonly commitIndex: number;
    readonly persistedIndex: number;
    /** How much of the log its server has applied. */
    readonly appliedIndex: number;
    /** Its wall clock when it answered. */
    readonly clockMs?: number | undefined;
    readonly snapshots: SnapshotStatus;
  } | null;
}

export function labelOf({ index, takenBy, takenAt, mysqlVersion }: SnapshotLabel): SnapshotLabel {
  return { index, takenBy, takenAt, mysqlVersion };
}

/** Two nodes that copy themselves at one index get different files. */
export function isSameSnapshot(left: SnapshotLabel, right: SnapshotLabel): boolean {
  return (
    left.index === right.index && left.takenBy === right.takenBy && left.takenAt === right.takenAt
  );
}
