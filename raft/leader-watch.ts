import { patienceTicks, type RaftConfig } from './core/config.ts';
import type { Input } from './core/inputs.ts';
import type { LogIndex } from './core/types.ts';
import type { RaftStatus } from './raft-api.ts';

export interface LeaderWatchOptions {
  readonly config: RaftConfig;
  readonly tickMs: number;
  readonly isLeader: () => boolean;
  readonly status: () => RaftStatus;
  /** When the write to the log that is in flight began; null when there is none. */
  readonly writeInFlightSinceMs: () => number | null;
  readonly wasDiskBusy: () => boolean;
  readonly abdicate: (reason: string) => void;
  readonly onInput: (input: Input) => void;
}

/** By default a write may then hang for 5 s in all, as on MySQL's disk, which is often the same. */
const provenTimeouts = 4;

/** Its age is counted in ticks, so that a pause of the process is not blamed on the disk. */
interface WatchedWrite {
  readonly sinceMs: number;
  ticks: number;
  /** The commit of this entry shows that the disks of a majority work. */
  probeIndex: LogIndex | null;
  ticksSinceProof: number;
}

/**
 * Makes a leader abdicate whose log write hangs, even if its heartbeats arrive (HAZARDS R11). That
 * helps only if the other disks work. So after an election timeout it appends an empty entry, and
 * abdicates `provenTimeouts` after the others have committed it. Without that proof it waits as
 * long as for a lost majority: the others may need entries that it cannot read.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #write: WatchedWrite | null = null;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
  }

  tick(): void {
    const { config, tickMs, abdicate, onInput } = this.#options;
    const sinceMs = this.#options.writeInFlightSinceMs();
    if (sinceMs === null || !this.#options.isLeader()) {
      this.#write = null;
      return;
    }
    if (this.#write?.sinceMs !== sinceMs)
      this.#write = { sinceMs, ticks: 0, probeIndex: null, ticksSinceProof: 0 };
    const write = this.#write;
    write.ticks += 1;
    if (write.ticks === config.electionTicksMax) onInput({ kind: 'probe-disks' });
    if (write.ticks <= config.electionTicksMax) return;
    const { isTransferring, lastIndex, commitIndex } = this.#options.status();
    write.probeIndex ??= lastIndex;
    // Behind this node's own reads, the next leader's writes would wait as long.
    if (!this.#options.wasDiskBusy() && commitIndex >= write.probeIndex) write.ticksSinceProof += 1;
    const areOthersBetter = write.ticksSinceProof >= provenTimeouts * config.electionTicksMax;
    const isDue = areOthersBetter || write.ticks >= patienceTicks(config);
    if (isDue && !isTransferring)
      abdicate(`a write to the log has not ended for ${write.ticks * tickMs} ms`);
  }
}
