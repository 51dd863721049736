import { CommitTimings } from '../../mysql-bridge/replication/intake/commit-timings.ts';
import {
  ledgerPauseMs,
  TransactionLedger,
} from '../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import { dataPath } from '../directory/layout.ts';
import { buildRaft, type Consensus, openLog, type RaftWiring } from './raft-wiring.ts';
import { NodeSnapshots } from './snapshot-wiring.ts';

/** The parts of a node that read their state from disk, and Raft on top of them. */
export interface NodeStorage extends Consensus {
  readonly snapshots: NodeSnapshots;
  readonly ledger: TransactionLedger;
  readonly timings: CommitTimings;
}

/**
 * Opens the log first, because its lock keeps a second process away from the other files. `onAck`
 * gets the connection whose commit is being acknowledged to MySQL.
 */
export async function openStorage(
  wiring: RaftWiring,
  onAck: (connectionId: number) => void,
): Promise<NodeStorage> {
  const { config, world, logger, lifetime, onFatal } = wiring;
  const timings = new CommitTimings({ clock: world.clock, onAck });
  const log = await openLog(wiring);
  const snapshots = await NodeSnapshots.open(wiring);
  const consensus = buildRaft(log, wiring, {
    observer: timings,
    snapshots: snapshots.forRaft,
  });
  const ledger = await TransactionLedger.open({
    raft: consensus.raft,
    snapshots: snapshots.forLedger,
    repairer: log.store.repairer,
    checkpointPath: dataPath(config.dataDirectory, 'ledger'),
    ...(world.files !== undefined && { checkpointFiles: world.files.checkpoint }),
    ...(world.sizes !== undefined && { limits: world.sizes.ledger }),
    pace: { clock: world.clock, pauseMs: ledgerPauseMs },
    logger,
    onFailure: onFatal,
  });
  lifetime.own(ledger);
  return { ...consensus, snapshots, ledger, timings };
}
