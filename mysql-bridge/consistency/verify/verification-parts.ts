import type { Clock } from '../../../base/clock.ts';
import type { CheckReporting } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { ReadableLog } from '../../replication/ledger/log-reader.ts';
import type { TransactionLedger } from '../../replication/ledger/transaction-ledger.ts';
import type { Bridge } from '../../replication/role/bridge.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { ComparedNode } from '../compare/compare-protocol.ts';
import type { CopySource } from '../repair/copy-source.ts';
import type { RepairPeer } from '../repair/core/repair-types.ts';
import type { RebuildHistory } from '../repair/rebuild-history.ts';
import type { VerificationState } from './verification-state.ts';
import type { VerifiedPeer } from './verification-status.ts';

/** The dependencies of verification on the rest of the node. */
export interface VerificationParts extends CheckReporting {
  readonly raft: Pick<Raft, 'onChange' | 'status'> & ReadableLog;
  readonly ledger: Pick<
    TransactionLedger,
    'caughtUpTo' | 'committed' | 'ledgerIndex' | 'onEntries'
  >;
  readonly bridge: Pick<Bridge, 'onState' | 'repairs' | 'replica' | 'state' | 'status'>;
  readonly copies: Pick<CopySource, 'forbidReplay' | 'origin'>;
  /** A new connection to this node's server. */
  readonly connect: () => SqlConnection;
  readonly mysqlVersion: string;
  readonly saved: VerificationState;
  readonly rebuilds: RebuildHistory;
  /** Polls all other members that have a server. With `awaited`, the rest get only a moment. */
  readonly peers: (awaited?: readonly string[]) => Promise<readonly VerifiedPeer[]>;
  /** The same members, as repairs see them. */
  readonly otherServers: () => Promise<readonly RepairPeer[]>;
  /** All members that have a server, this one included, for one comparison. */
  readonly nodes: (signal: AbortSignal) => readonly ComparedNode[];
  readonly clock: Clock;
  readonly logger: Logger;
}
