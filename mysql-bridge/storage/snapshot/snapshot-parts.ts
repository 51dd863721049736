import type { Duplex, Readable } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import type { CheckReporting } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { TransactionLedger } from '../../replication/ledger/transaction-ledger.ts';
import type { Bridge } from '../../replication/role/bridge.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { InternalAccount, MySqlInstallation } from '../../server/mysql-server.ts';
import type { CloneReply, CloneRequest } from './clone-protocol.ts';
import type { Donation } from './core/donor-choice.ts';
import type { ReaderPosition, SnapshotPeer } from './core/snapshot-status.ts';
import type { LogStart } from './log-start.ts';
import type { OwnSource, SnapshotStorage } from './snapshot-storage.ts';

export interface SnapshotLimits {
  /** The log is compacted when it has grown by this much. 0 disables compaction. */
  readonly everyLogBytes: number;
  readonly everyMs: number;
  readonly kept: number;
  /** The operator has set `everyMs` or `kept`. */
  readonly isStandingAskedFor: boolean;
  /** See `logBudget`. */
  readonly logBytesMin: number;
  /** The log that is retained for an absent member or reader. See `heldBytesMax`. */
  readonly heldLogBytes: number;
  /** The operator has set `heldLogBytes`, so no more is retained on a large disk. */
  readonly isHeldLogFixed: boolean;
  readonly bytesPerSecond: number;
  /** The poll interval. */
  readonly pollMs: number;
}

/** One connection of a clone, on its way to the donor's MySQL. */
export interface TunnelRequest {
  /** The clone that it belongs to. */
  readonly id: string;
  readonly client: Duplex;
  readonly signal: AbortSignal;
}

/** The other members, as sources of data. */
export interface Donors {
  openCopy(donation: Donation, signal: AbortSignal): Promise<SnapshotCopy>;
  /** Null if the member does not answer, or no longer has this start. */
  logStart(member: string, index: number): Promise<LogStart | null>;
  /** Null if the member does not answer. */
  ask(member: string, request: CloneRequest): Promise<CloneReply | null>;
  /** Has the member begin a snapshot of its MySQL. Rejects if it does not. */
  requestSnapshot(member: string): Promise<void>;
  /** Returns the stream from the member's MySQL. */
  openTunnel(member: string, request: TunnelRequest): Promise<Readable>;
}

/** The dependencies of the snapshot code on the rest of the node. */
export interface SnapshotParts extends CheckReporting {
  readonly storage: SnapshotStorage;
  readonly limits: SnapshotLimits;
  readonly raft: Pick<Raft, 'status' | 'describeSnapshot' | 'compact'>;
  readonly ledger: Pick<
    TransactionLedger,
    'record' | 'ledgerIndex' | 'purge' | 'purgeTo' | 'caughtUpTo'
  >;
  readonly bridge: Pick<Bridge, 'status' | 'state' | 'onState' | 'trustedPolls' | 'makeDurable'>;
  /** Receives the damage found in a copy of the local server, or null if the copy was intact. */
  readonly onDamage: (damage: string | null) => void;
  readonly installation: MySqlInstallation;
  readonly account: InternalAccount;
  readonly connect: OwnSource['connect'];
  /** The approximate size on disk of the entries after this index. */
  readonly logBytesAfter: (index: number) => Promise<number>;
  /** The newest entry that is damaged here, and that no other member can supply. */
  readonly lostIndex: () => number | null;
  /** Polls all other members now. */
  readonly peers: () => Promise<readonly SnapshotPeer[]>;
  /** Waits for the node's next periodic poll of the other members. */
  readonly nextPoll: (signal: AbortSignal) => Promise<readonly SnapshotPeer[]>;
  readonly donors: Donors;
  /** Replicas outside of the cluster that read this node's log now. */
  readonly replicas: () => readonly Omit<ReaderPosition, 'seenAt'>[];
  readonly clock: Clock;
  readonly logger: Logger;
}
