import { spanText } from '../../base/span-text.ts';
import type { WayBack } from '../../mysql-bridge/consumers/way-back.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { WayBackStatus } from '../cluster/status/move-status.ts';

export interface WayBackSample {
  readonly nowMs: number;
  /** The old server's state, which was read before `committed`. */
  readonly executed: GtidSet;
  readonly isReadOnly: boolean;
  readonly committed: GtidSet;
}

const stalledMsMax = 20_000;
const samplesMax = 1000;

/** Derives the lag of an old server from its GTID set, which any account may read. Pure. */
export class WayBackLag {
  /** The cluster's positions that the old server has not reached, oldest first. */
  #ahead: readonly { readonly atMs: number; readonly count: bigint }[] = [];
  #progress = { atMs: 0, count: -1n };

  take(
    cutover: Pick<WayBack, 'sourceGtids' | 'clusterGtids'>,
    sample: WayBackSample,
  ): WayBackStatus {
    const { nowMs, executed, committed, isReadOnly } = sample;
    const missing = committed
      .subtract(GtidSet.parse(cutover.clusterGtids))
      .subtract(executed).count;
    const applied = committed.count - missing;
    const ahead = [...this.#ahead, { atMs: nowMs, count: committed.count }].filter(
      ({ count }) => count > applied,
    );
    this.#ahead = ahead.length > samplesMax ? ahead.filter((_, at) => at % 2 === 0) : ahead;
    if (missing === 0n || applied !== this.#progress.count)
      this.#progress = { atMs: nowMs, count: applied };
    const seconds = Math.round((nowMs - (ahead[0]?.atMs ?? nowMs)) / 1000);
    const lag = { seconds, transactions: Number(missing) };
    const own = executed.subtract(GtidSet.parse(cutover.sourceGtids)).subtract(committed);
    if (!own.isEmpty) return { lag, fault: `it has taken writes since the cutover (${own})` };
    if (!isReadOnly) return { lag, fault: 'it is writable; turn its super_read_only on' };
    const stalledMs = nowMs - this.#progress.atMs;
    if (stalledMs <= stalledMsMax) return { lag, fault: null };
    return {
      lag,
      fault: `it has applied nothing for ${spanText(stalledMs)}; see SHOW REPLICA STATUS there`,
    };
  }
}
