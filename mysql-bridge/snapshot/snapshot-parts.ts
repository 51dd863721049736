import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { TransactionLedger } from '../ledger/transaction-ledger.ts';
import type { Bridge } from '../role/bridge.ts';
import type { Donation } from './core/donor-choice.ts';
import type { ReaderPlace, SnapshotPeer } from './core/snapshot-status.ts';
import type { SnapshotCopy } from './snapshot-files.ts';
import type { CopyOrder, SnapshotShelf } from './snapshot-shelf.ts';

export interface SnapshotLimits {
  /** A snapshot is due when the log has grown by so much; 0: none is, and the log stays whole. */
  readonly everyLogBytes: number;
  readonly everyMs: number;
  readonly kept: number;
  /** So much of the log is kept for somebody who is away. */
  readonly heldLogBytes: number;
  readonly bytesPerSecond: number;
  /** How often a node looks what is due. */
  readonly lookMs: number;
}

/** What the snapshots of a node need of the rest of it. */
export interface SnapshotParts {
  readonly shelf: SnapshotShelf;
  readonly limits: SnapshotLimits;
  readonly raft: Pick<Raft, 'status' | 'describeSnapshot' | 'compact'>;
  readonly ledger: Pick<TransactionLedger, 'record' | 'ledgerIndex' | 'purge'>;
  readonly bridge: Pick<Bridge, 'status' | 'state' | 'onState' | 'trustedPolls' | 'makeDurable'>;
  /** A copy of the own server had this damage; null: it had none. */
  readonly onDamage: (damage: string | null) => void;
  readonly mysqlVersion: string;
  readonly connect: CopyOrder['connect'];
  /** About what the entries behind this index take on disk. */
  readonly logBytesBehind: (index: number) => Promise<number>;
  /** All other members, as each says now. */
  readonly peers: () => Promise<readonly SnapshotPeer[]>;
  /** Waits for the node's next periodic poll of the other members, about every `lookMs`. */
  readonly nextPoll: (signal: AbortSignal) => Promise<readonly SnapshotPeer[]>;
  readonly openCopy: (donation: Donation, signal: AbortSignal) => Promise<SnapshotCopy>;
  /** Replicas outside of the cluster that read this node's log now. */
  readonly replicas: () => readonly Omit<ReaderPlace, 'seenAt'>[];
  readonly isFirstReleaseLetIn: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}
