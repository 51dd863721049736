import type { Logger } from '../../base/logger.ts';
import type { Verification } from '../../mysql-bridge/consistency/verify/verification.ts';
import type { TransactionLedger } from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import {
  Decider,
  type DeciderOptions,
} from '../../mysql-bridge/replication/replay/decisions/decider.ts';
import { LoggedDecisions } from '../../mysql-bridge/replication/replay/decisions/logged-decisions.ts';
import type { Replay } from '../../mysql-bridge/replication/replay/replay.ts';
import { deriveServerId } from '../identity/secrets.ts';
import type { NodeRaft, World } from '../world.ts';

export interface NodeReplay {
  /** Absent in the simulation. */
  readonly feed: Replay | undefined;
  readonly decider: Decider;
}

/**
 * Builds the feed that rewrites logged transactions for this node's MySQL, and the handler for an
 * operator's decisions about transactions that cannot be applied.
 */
export function buildReplay(wiring: {
  readonly world: World;
  readonly logger: Logger;
  readonly raft: NodeRaft;
  readonly ledger: TransactionLedger;
  readonly clusterId: string;
  readonly version: string;
  readonly connect: DeciderOptions['connect'];
  readonly role: DeciderOptions['role'];
  readonly verification: () => Verification;
}): NodeReplay {
  const { world, logger, raft, ledger, connect, version, role, verification } = wiring;
  const { clock } = world;
  const shared = { connect, version, clock, decisions: new LoggedDecisions({ log: raft, ledger }) };
  const serverId = deriveServerId(wiring.clusterId, 'operator decision');
  return {
    feed: world.createReplay?.({
      ...shared,
      logger,
      compare: async (index, guess) => await verification().guesses.add(index, guess),
      askPrimary: async (index, question) =>
        await verification().guesses.askPrimary(index, question),
      onReplaced: async (index) => await verification().compareRetried(index, null),
    }),
    decider: new Decider({ ...shared, raft, ledger, role, serverId }),
  };
}
