import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { ComparedNode } from '../compare/compare-protocol.ts';
import type { ReadableLog } from '../ledger/log-reader.ts';
import type { TransactionLedger } from '../ledger/transaction-ledger.ts';
import type { Bridge } from '../role/bridge.ts';
import type { SnapshotOrigin } from '../snapshot/install-snapshot.ts';
import type { SnapshotKeeper } from '../snapshot/snapshot-keeper.ts';
import type { VerifiedPeer } from './verification-status.ts';

/** What verification needs of the rest of a node. */
export interface VerificationParts {
  readonly raft: Pick<Raft, 'status'> & ReadableLog;
  readonly ledger: Pick<TransactionLedger, 'caughtUpTo' | 'ledgerIndex' | 'onEntries'>;
  readonly bridge: Pick<
    Bridge,
    'awaitReseed' | 'onState' | 'onStuck' | 'reseed' | 'state' | 'status'
  >;
  readonly snapshots: Pick<
    SnapshotKeeper,
    'distrustAfter' | 'forbidReplay' | 'hasSeed' | 'wantSeed'
  >;
  /** The snapshot that the server's data began from; null: the whole log. */
  readonly origin: () => Promise<SnapshotOrigin | null>;
  readonly mysqlVersion: string;
  /** The file that keeps this node's progress. */
  readonly notePath: string;
  /** All other members that have a server, as each says now. */
  readonly peers: () => Promise<readonly VerifiedPeer[]>;
  /** All members that have a server, this one included, for one comparison. */
  readonly nodes: (signal: AbortSignal) => readonly ComparedNode[];
  readonly clock: Clock;
  readonly logger: Logger;
}
