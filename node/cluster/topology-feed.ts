import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { ClusterWatch } from './cluster-watch.ts';
import type { Peers } from './peers.ts';
import { isSameTopology, type Topology, topologyOf } from './topology.ts';

const pauseMs = 1000;
/** Subscribers need to learn at once that a failover has ended. */
const pauseWithoutWritesMs = 100;
/** After this long without writes it is an outage, and the usual pause applies again. */
const failoverMsMax = 10_000;

export interface TopologyFeedOptions {
  readonly peers: Pick<Peers, 'status'>;
  /** Each of its polls, and each change of the leader, makes this feed poll too. */
  readonly watch?: Pick<ClusterWatch, 'onLeaderChange' | 'subscribe'> | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Tells its subscribers when the topology changes. It polls the members only while it has any. */
export class TopologyFeed {
  readonly #options: TopologyFeedOptions;
  /** Each listener, with the last topology that it received. */
  readonly #listeners = new Map<(topology: Topology) => void, Topology | null>();
  #latest: Topology | null = null;
  #pause = new AbortController();
  #isPolling = false;

  constructor(options: TopologyFeedOptions) {
    this.#options = options;
    options.watch?.subscribe(() => this.#pollSoon());
    options.watch?.onLeaderChange(() => this.#pollSoon());
  }

  /** Calls `listener` with the result of the next poll, and then with each change. */
  subscribe(listener: (topology: Topology) => void): () => void {
    this.#listeners.set(listener, null);
    if (this.#isPolling) this.#pollSoon();
    else void this.#poll();
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#pollSoon();
    };
  }

  /** Skips the next pause, because something may have changed. */
  #pollSoon(): void {
    if (this.#isPolling) this.#pause.abort();
  }

  async #poll(): Promise<void> {
    const { peers, clock, logger } = this.#options;
    this.#isPolling = true;
    let writableMs = clock.monotonicMs();
    while (this.#listeners.size > 0) {
      this.#pause = new AbortController();
      const { signal } = this.#pause;
      try {
        this.#publish(topologyOf(await peers.status(), this.#latest, clock.wallMs()));
      } catch (thrown) {
        logger.warn('cluster-watch-failed', { reason: messageOf(thrown) });
      }
      const isWritable = this.#latest?.areWritesPossible === true;
      if (isWritable) writableMs = clock.monotonicMs();
      const isFailover = !isWritable && clock.monotonicMs() - writableMs < failoverMsMax;
      const ms = isFailover ? pauseWithoutWritesMs : pauseMs;
      await clock.delay(ms, { signal }).catch(() => undefined);
    }
    this.#isPolling = false;
  }

  #publish(topology: Topology): void {
    this.#latest = topology;
    for (const [listener, last] of this.#listeners) {
      if (last !== null && isSameTopology(last, topology)) continue;
      this.#listeners.set(listener, topology);
      listener(topology);
    }
  }
}
