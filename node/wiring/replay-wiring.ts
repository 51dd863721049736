import type { Logger } from '../../base/logger.ts';
import type { TransactionLedger } from '../../mysql-bridge/ledger/transaction-ledger.ts';
import { Decider, type DeciderOptions } from '../../mysql-bridge/replay/decisions/decider.ts';
import { LoggedDecisions } from '../../mysql-bridge/replay/decisions/logged-decisions.ts';
import type { Replay } from '../../mysql-bridge/replay/replay.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import { SqlConnection } from '../../mysql-bridge/server/sql-connection.ts';
import type { Verification } from '../../mysql-bridge/verify/verification.ts';
import { deriveServerId } from '../identity/secrets.ts';
import type { NodeRaft, World } from '../world.ts';

export interface NodeReplay {
  /** Absent in the simulation. */
  readonly feed: Replay | undefined;
  readonly decider: Decider;
}

/** What prepares the log for this node's server, and what takes an operator's decisions. */
export function buildReplay(wiring: {
  readonly world: World;
  readonly logger: Logger;
  readonly raft: NodeRaft;
  readonly ledger: TransactionLedger;
  readonly clusterId: string;
  readonly account: InternalAccount;
  readonly version: string;
  readonly adminPort: () => number;
  readonly role: DeciderOptions['role'];
  readonly verification: () => Verification | null;
}): NodeReplay {
  const { world, logger, raft, ledger, account, version, role, verification } = wiring;
  const { clock, openSession } = world;
  const connect = (): SqlConnection => {
    const endpoint = { kind: 'port', port: wiring.adminPort() } as const;
    return new SqlConnection({ ...account, endpoint }, clock, openSession);
  };
  const shared = { connect, version, clock, decisions: new LoggedDecisions({ log: raft, ledger }) };
  const serverId = deriveServerId(wiring.clusterId, 'operator decision');
  return {
    feed: world.createReplay?.({
      ...shared,
      logger,
      compare: async (index, table) => await verification()?.compareRetried(index, [table]),
      onReplaced: async (index) => await verification()?.compareRetried(index, null),
    }),
    decider: new Decider({ ...shared, raft, ledger, role, serverId }),
  };
}
