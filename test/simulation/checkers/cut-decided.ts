import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { Simulation } from '../kernel/simulation.ts';
import { gtidsIn } from '../mysql/recovery.ts';
import type { SimMysqlDisk } from '../mysql/sim-mysql-disk.ts';
import type { CommittedLog } from '../node/committed-log.ts';

/** A node at the moment when it begins to cut the binlog of its server. */
export interface CuttingNode {
  readonly id: string;
  readonly commitIndex: number;
  readonly disk: SimMysqlDisk;
}

/**
 * The cut compares committed transactions with the log, and then removes the evidence. So the node
 * must know of every transaction in its binlog that is committed. Otherwise an engine that holds
 * other content under that GTID would pass (G2).
 */
export function checkCutDecided(
  simulation: Simulation,
  log: CommittedLog,
  { id, commitIndex, disk }: CuttingNode,
): void {
  const { newest } = disk.binlog;
  const unknown = (newest === null ? [] : gtidsIn(newest))
    .filter(({ serverUuid }) => serverUuid === disk.serverUuid)
    .map(formatGtid)
    .find((gtid) => (log.find(gtid)?.finalIndex ?? 0) > commitIndex);
  simulation.check(
    unknown === undefined,
    'G2',
    () => `${id} cuts its binlog, and does not know yet that ${unknown} is committed`,
  );
}
