import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { Bridge } from '../mysql-bridge/role/bridge.ts';
import type { ClusterStatus } from './status/node-status.ts';
import { chooseSuccessor } from './status/successor.ts';
import { olderThan } from './status/version-order.ts';

/** The pause after a failed transfer, because each attempt holds statements for seconds. */
const retryMs = 60_000;
const takeOverMsMax = 2000;

/** During a MySQL upgrade, moves leadership to a node that still runs the older version. */
export class VersionWatch {
  readonly #parts: VersionWatchParts;
  #failedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: VersionWatchParts) {
    this.#parts = parts;
  }

  look(cluster: ClusterStatus): void {
    const { bridge, clock, logger } = this.#parts;
    const self = cluster.askedNode;
    const older = olderThan(cluster, self);
    const target = older?.mysql.role === 'replica' ? older.node : null;
    bridge.letOthersGoFirst(target !== null);
    if (
      target === null ||
      bridge.state.kind !== 'primary' ||
      clock.monotonicMs() - this.#failedMs < retryMs
    )
      return;
    if (chooseSuccessor(cluster.nodes, { self, target, takeOverMsMax }).kind === 'none') return;
    void bridge.transfer(target).then(({ outcome, reason }) => {
      if (outcome !== 'handed-over') this.#failedMs = clock.monotonicMs();
      logger.warn('transfer-to-older-mysql', { target, outcome, reason });
    });
  }
}

interface VersionWatchParts {
  readonly bridge: Pick<Bridge, 'letOthersGoFirst' | 'state' | 'transfer'>;
  readonly clock: Clock;
  readonly logger: Logger;
}
