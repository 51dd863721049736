// What nodes tell each other, and people, of their snapshots. Times are wall clock, ISO 8601.

/** One snapshot, on whichever nodes it lies. */
export interface SnapshotLabel {
  /** Newest entry of the log that is surely in it. */
  readonly index: number;
  /** The node whose server was copied. */
  readonly takenBy: string;
  readonly takenAt: string;
  readonly mysqlVersion: string;
}

/** The copy of a snapshot on one node. */
export interface DamagedCopy extends SnapshotLabel {
  readonly donor: string;
}

/** By node: its snapshots up to this time may hold wrong data. See also `barrierName`. */
export type Suspicions = Readonly<Record<string, string>>;

/** A backup or a replica outside of the cluster, as it was last seen at any node. */
export interface ReaderPlace {
  readonly name: string;
  /** It needs the entries behind this one. */
  readonly index: number;
  readonly seenAt: string;
  /** Of a backup: the snapshot that it copies now, and when it was last proven restorable. */
  readonly snapshotIndex?: number | undefined;
  readonly provenAt?: string | null | undefined;
}

/** Somebody needs the entries behind `index`. */
export interface LogHold {
  /** In words. */
  readonly by: string;
  readonly index: number;
}

/** A snapshot on its way from another node. */
export interface TransferProgress {
  readonly index: number;
  /** Null while nobody sends it. */
  readonly donor: string | null;
  readonly bytes: number;
  readonly totalBytes: number;
  readonly bytesPerSecond: number;
}

/** A running server is being copied. `donor` names its node, which may be this one. */
export interface CopyProgress extends TransferProgress {
  readonly donor: string;
  readonly stage: 'copying' | 'verifying';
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
  /** Oldest first. */
  readonly held: readonly (SnapshotLabel & { readonly bytes: number })[];
  /** Why the last attempt to take or fetch one failed; null when it did not, or there was none. */
  readonly fault: string | null;
  /** A snapshot that is being downloaded, or a clone for a rebuild. */
  readonly fetching: TransferProgress | CopyProgress | null;
  /** What it has fetched and found damaged, until the donor offers that no more. */
  readonly damaged?: DamagedCopy | null;
  /** It lacks a sound snapshot of this index or a later one; null: it lacks none. */
  readonly wantedFrom: number | null;
  /** It needs a snapshot of the primary itself, of this index or a later one, to be reseeded. */
  readonly seedWantedFrom?: number | null;
  readonly suspicions: Suspicions;
  readonly readers: readonly ReaderPlace[];
  /** Why its log does not begin later; null before it has looked. */
  readonly logHold: LogHold | null;
  // What follows is absent up to version 0.2.0, and on a witness.
  readonly taking?: CopyProgress | null;
  /** Whether the node always keeps a snapshot, and takes new ones by itself. */
  readonly isStanding?: boolean;
  /** The free space for snapshots; null before it is measured. */
  readonly freeBytes?: number | null;
  /** The node that is cloning this node's MySQL. */
  readonly clonedBy?: string | null;
  readonly setAside?: SetAsideData | null;
}

/** Another member, as far as snapshots and compaction depend on it. */
export interface SnapshotPeer {
  readonly id: string;
  /** Null when it does not answer, or knows nothing of snapshots. */
  readonly told: {
    readonly isLeader: boolean;
    readonly isPrimary: boolean;
    /** Its server is a replica that follows, and so can be copied. */
    readonly isReplica: boolean;
    /** It has a server, whose data is not given up. */
    readonly hasData: boolean;
    readonly hasSnapshotSpace: boolean;
    readonly mysqlVersion: string;
    readonly firstIndex: number;
    readonly commitIndex: number;
    readonly persistedIndex: number;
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
