import { setTimeout as delay } from 'node:timers/promises';
import type { PolledCluster } from '../tools/scratch/serving-leader.ts';
import { statuses } from '../tools/scratch/serving-leader.ts';

/** From this time on, `leader` was seen to accept writes. It is null if no node did. */
export interface LeaderSample {
  /** `performance.now()` of the runner. */
  readonly atMs: number;
  /** The highest term that any node reported. */
  readonly term: number;
  readonly leader: string | null;
}

const pollMs = 250;
/** This is enough for a day with an election every second. */
const samplesMax = 100_000;

/** Polls all nodes, and records every change of the leader or the term. */
export class LeaderPoller implements AsyncDisposable {
  readonly samples: LeaderSample[] = [];
  readonly #stop = new AbortController();
  readonly #watching: Promise<void>;

  constructor(site: PolledCluster) {
    this.#watching = this.#watch(site);
  }

  get latest(): LeaderSample | null {
    return this.samples.at(-1) ?? null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#watching;
  }

  async #watch(site: PolledCluster): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted && this.samples.length < samplesMax) {
      const answers = await statuses(site);
      const term = Math.max(0, ...answers.map(({ raft }) => raft.term));
      const serving = answers.find(({ raft, proxy }) => raft.term === term && proxy.isGateOpen);
      const leader = serving?.node ?? null;
      const { latest } = this;
      if (latest === null || latest.leader !== leader || latest.term !== term) {
        this.samples.push({ atMs: performance.now(), term, leader });
      }
      await delay(pollMs, undefined, { signal }).catch(() => undefined);
    }
  }
}
