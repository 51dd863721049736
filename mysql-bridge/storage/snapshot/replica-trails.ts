import type { ReaderPosition } from './core/snapshot-status.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** Five minutes. */
const trailPolls = 60;
/**
 * A hold that exceeds the limit of retained log ends altogether. So a trail may use only this part
 * of the limit, or heavy writes would end the hold of a replica that is not behind at all.
 */
const trailShare = 1 / 4;

type Position = Omit<ReaderPosition, 'seenAt'>;

interface TrailParts extends Pick<SnapshotParts, 'logBytesAfter'> {
  readonly limits: Pick<SnapshotParts['limits'], 'heldLogBytes'>;
}

/**
 * Tracks the index that was sent to each external replica or consumer a few minutes ago. After a
 * restart, a replica requests again what it had received but not applied.
 */
export class ReplicaTrails {
  readonly #parts: TrailParts;
  #trails = new Map<string, readonly number[]>();

  constructor(parts: TrailParts) {
    this.#parts = parts;
  }

  /** Takes the positions of one poll, and returns the positions for which the log is retained. */
  async observe(sent: readonly Position[]): Promise<readonly Position[]> {
    const trails = new Map<string, readonly number[]>();
    for (const { name, index } of sent) {
      const earlier = await this.#closeTo(index, this.#trails.get(name) ?? []);
      trails.set(name, [...earlier, index].slice(-trailPolls));
    }
    this.#trails = trails;
    return [...trails].map(([name, trail]) => ({ name, index: Math.min(...trail) }));
  }

  /** The trail without its oldest positions, if those are too many bytes before `index`. */
  async #closeTo(index: number, trail: readonly number[]): Promise<readonly number[]> {
    const { limits, logBytesAfter } = this.#parts;
    const bytesMax = (await logBytesAfter(index)) + trailShare * limits.heldLogBytes;
    for (const [at, earlier] of trail.entries())
      if ((await logBytesAfter(earlier)) <= bytesMax) return trail.slice(at);
    return [];
  }
}
