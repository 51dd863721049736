import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import type { PolledCluster } from '../scratch/serving-leader.ts';
import { leaderAmong } from '../scratch/serving-leader.ts';

/** From this time on, `leader` was seen to accept writes. It is null if no node did. */
export interface LeaderSample {
  /** `performance.now()` of the runner. */
  readonly atMs: number;
  /** The highest term that any node reported. */
  readonly term: number;
  readonly leader: string | null;
}

/** A node has reported another stall of its process. `stalls` counts the recent ones. */
export interface StallSample {
  readonly atMs: number;
  readonly node: string;
  readonly stalls: number;
}

const pollMs = 250;
/** This is enough for a day with an election every second. */
const samplesMax = 100_000;

/** Polls all nodes, and records stalls and every change of the leader or the term. */
export class LeaderPoller implements Disposable {
  readonly samples: LeaderSample[] = [];
  readonly stalls: StallSample[] = [];
  readonly #answers = new Map<string, NodeStatus | null>();
  /** Each node is polled separately, so that a paused node does not delay the other answers. */
  readonly #pending = new Set<string>();
  readonly #timer: NodeJS.Timeout;

  constructor(cluster: PolledCluster) {
    this.#timer = setInterval(() => {
      for (const { id } of cluster.nodes) if (!this.#pending.has(id)) void this.#poll(cluster, id);
    }, pollMs);
  }

  get latest(): LeaderSample | null {
    return this.samples.at(-1) ?? null;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async #poll(cluster: PolledCluster, asked: string): Promise<void> {
    this.#pending.add(asked);
    const status = await cluster.status(asked);
    const stalls = status?.raft.overload?.stalls ?? 0;
    const stallsBefore = this.#answers.get(asked)?.raft.overload?.stalls ?? 0;
    if (stalls > stallsBefore && this.stalls.length < samplesMax)
      this.stalls.push({ atMs: performance.now(), node: asked, stalls });
    this.#answers.set(asked, status);
    this.#pending.delete(asked);
    // Until every node has been asked once, the leader may simply not have answered yet.
    if (this.#answers.size < cluster.nodes.length || this.samples.length >= samplesMax) return;
    const answers = cluster.nodes.flatMap(({ id }) => this.#answers.get(id) ?? []);
    const term = Math.max(0, ...answers.map(({ raft }) => raft.term));
    const leader = leaderAmong(answers)?.id ?? null;
    if (this.latest?.leader !== leader || this.latest.term !== term)
      this.samples.push({ atMs: performance.now(), term, leader });
  }
}
