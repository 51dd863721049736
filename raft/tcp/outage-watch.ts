import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { PortAnswer } from '../../base/dial-port.ts';

/** TCP repeats a lost packet after 200 ms, which mends anything shorter than this. */
const silenceMsMin = 400;
const probeEveryMs = 200;
/** A probe ends before TCP would repeat its packet, so that it tests one moment only. */
const probeTimeoutMs = scaledDeadline(900);
/** About as long as a leader waits for its majority. */
const probesMax = 75;

export interface OutageWatchOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Connects to the peer's port, and hangs up. Never rejects. */
  readonly probe: (timeoutMs: number) => Promise<Pick<PortAnswer, 'kind'>>;
  /** The peer's host could not be reached, and can be now. */
  readonly onOver: () => void;
}

interface Search {
  probes: number;
  probedMs: number;
}

/**
 * Notices the end of a network outage. TCP doubles its pause after each loss, so a connection can
 * stay silent as long again as the outage lasted. While a peer does not answer, this probes its
 * port. The kernel of a peer that is only slow accepts the first probe, and nothing follows.
 */
export class OutageWatch {
  readonly #options: OutageWatchOptions;
  /** When the first message without an answer was sent. Infinite once that silence is searched. */
  #unansweredSinceMs: number | null = null;
  #search: Search | null = null;

  constructor(options: OutageWatchOptions) {
    this.#options = options;
  }

  /** Raft sends several times a second to a peer that it misses, so no timer is needed. */
  sent(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#unansweredSinceMs ??= nowMs;
    if (nowMs - this.#unansweredSinceMs >= silenceMsMin) {
      this.#unansweredSinceMs = Number.POSITIVE_INFINITY;
      this.#search ??= { probes: 0, probedMs: Number.NEGATIVE_INFINITY };
    }
    const search = this.#search;
    if (search !== null && nowMs - search.probedMs >= probeEveryMs) void this.#probe(search, nowMs);
  }

  /** A search goes on, because the peer sends on another connection than this node. */
  heard(): void {
    this.#unansweredSinceMs = null;
  }

  /** A new connection has no pauses to sit out. */
  connected(): void {
    this.#search = null;
  }

  async #probe(search: Search, nowMs: number): Promise<void> {
    const isFirst = search.probes === 0;
    search.probes += 1;
    search.probedMs = nowMs;
    if (search.probes >= probesMax) this.#search = null;
    const { kind } = await this.#options.probe(probeTimeoutMs);
    if (kind === 'silent' || search !== this.#search) return;
    this.#search = null;
    if (!isFirst) this.#options.onOver();
  }
}
