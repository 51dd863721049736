import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { type ClusterSummary, summarize } from './status/cluster-summary.ts';
import type { ClusterStatus, WritesSeen } from './status/node-status.ts';

const restMs = 5000;
const restWithoutWritesMs = 1000;
/** MySQL's error messages end at 512 bytes. */
const reasonLengthMax = 300;

/**
 * Asks all nodes again and again what they know, so that this one can tell its clients why there is
 * no leader, and a person since when.
 */
export class ClusterWatch {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #ask: () => Promise<ClusterStatus>;
  readonly #onLook: (cluster: ClusterStatus) => void;
  readonly #stop = new AbortController();
  #rest = new AbortController();
  #leaderId: string | null = null;
  #writes: WritesSeen;
  #reason: string | null = null;

  constructor(options: {
    readonly clock: Clock;
    readonly logger: Logger;
    readonly ask: () => Promise<ClusterStatus>;
    /** All were asked; `reason` may be another one. */
    readonly onLook: (cluster: ClusterStatus) => void;
  }) {
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#ask = options.ask;
    this.#onLook = options.onLook;
    this.#writes = { arePossible: false, since: new Date(options.clock.wallMs()).toISOString() };
  }

  get writes(): WritesSeen {
    return this.#writes;
  }

  /** Why no writes are possible, in words for a client; null while they are. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Looks at once when this node follows another leader than before, or none. */
  look(leaderId: string | null): void {
    if (leaderId === this.#leaderId) return;
    this.#leaderId = leaderId;
    this.#rest.abort();
  }

  /** A question under way still ends, and changes nothing. */
  close(): void {
    this.#stop.abort();
    this.#rest.abort();
  }

  /** Until it is closed. Never rejects. */
  async run(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      this.#rest = new AbortController();
      const { signal } = this.#rest;
      try {
        const cluster = await this.#ask();
        if (!this.#stop.signal.aborted) this.#judge(cluster);
      } catch (thrown) {
        this.#logger.warn('cluster-watch-failed', { reason: messageOf(thrown) });
      }
      const ms = this.#writes.arePossible ? restMs : restWithoutWritesMs;
      if (!this.#stop.signal.aborted)
        await this.#clock.delay(ms, { signal }).catch(() => undefined);
    }
  }

  #judge(cluster: ClusterStatus): void {
    const summary = summarize(cluster, this.#clock.wallMs());
    const arePossible = summary.areWritesPossible;
    if (arePossible !== this.#writes.arePossible) {
      // Others may have noticed before.
      const since = summary.since ?? new Date(this.#clock.wallMs()).toISOString();
      this.#writes = { arePossible, since };
      this.#logger.info('writes', { arePossible, reason: summary.reason });
    }
    this.#reason = arePossible ? null : reasonText(summary);
    this.#onLook(cluster);
  }
}

/** What is the matter, and what each node has to say about it. */
export function reasonText({ reason, problems }: ClusterSummary): string {
  const texts = new Set([
    ...(reason === null ? [] : [reason]),
    ...problems.map(({ nodes, text }) => `${nodes.join(', ')}: ${text}`),
  ]);
  const all = [...texts].join('; ').replaceAll(/\s+/g, ' ');
  return all.length <= reasonLengthMax ? all : `${all.slice(0, reasonLengthMax - 1)}…`;
}
