import type { Clock } from '../../../base/clock.ts';
import type { CheckReporting } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { Ledger } from '../../replication/ledger/ledger.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { MySqlServer } from '../../server/mysql-server.ts';
import type { CopySource } from './copy-source.ts';
import type { RepairPeer } from './core/repair-types.ts';
import type { RepairRecords } from './repair-records.ts';
import type { ServerExaminer } from './server-examiner.ts';

/** The dependencies of repairs, which the bridge shares. */
export interface RepairParts extends CheckReporting {
  readonly raft: Raft;
  readonly server: MySqlServer;
  readonly ledger: Ledger;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Opens the connections, reserved one included. */
  connectAdmin(): Promise<ServerAdmin>;
  /**
   * Polls all other members for the state of their servers. Unreachable members are included. Never
   * rejects.
   */
  otherServers(): Promise<readonly RepairPeer[]>;
  /** Absent: servers are built from the whole log alone. */
  readonly copies?: CopySource;
  /** Absent: statements are not verified, and pending repairs are forgotten at a restart. */
  readonly records?: RepairRecords;
  /** Absent: only a wrong checksum counts as damage. */
  readonly examiner?: ServerExaminer;
  /** Has all data of this server compared with the other nodes. Never rejects. */
  readonly compareAll?: (reason: string) => Promise<void>;
  /** Removes the binlog, and returns the GTIDs in it that were not committed. */
  cutBinlog(
    isCommitted: (gtid: Gtid) => boolean,
    options?: { readonly acceptsErrant: boolean },
  ): Promise<readonly string[]>;
}
