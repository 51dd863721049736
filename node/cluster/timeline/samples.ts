import {
  countedBetween,
  type HistogramSnapshot,
  quantileUs,
} from '../../../base/histogram-snapshot.ts';
import type { CommitRate, NodeStatus } from '../status/node-status.ts';

/** The figures of the cluster at one poll. */
export interface ClusterSample {
  /** Milliseconds since 1970, on the clock of the node that took the sample. */
  readonly atMs: number;
  /** The commits of the cluster; null if there were none, and no primary answered. */
  readonly commits: CommitRate | null;
  /** The nodes that answered. A figure is null if the node does not know it. */
  readonly nodes: readonly {
    readonly id: string;
    readonly lagSeconds: number | null;
    readonly freeBytes: number | null;
  }[];
}

/** What `GET /cluster/samples` answers. */
export interface SampleList {
  /** The time on the clock of the samples. */
  readonly nowMs: number;
  /** Oldest first. */
  readonly samples: readonly ClusterSample[];
}

/** Polls are 5 s apart, and more frequent in an outage. */
const intervalMsMin = 4000;
/** The samples cover at least an hour. */
const samplesMax = 900;

/** Keeps the last hour of samples in memory. It takes them from polls that happen anyway. */
export class Sampler {
  readonly #samples: ClusterSample[] = [];
  #last: { readonly monotonicMs: number; readonly commits: HistogramSnapshot } | null = null;
  #commitRate: CommitRate = { perSecond: 0, p50Ms: null, p99Ms: null };

  /** The commits of this node between its last two samples. */
  get commitRate(): CommitRate {
    return this.#commitRate;
  }

  /** `commits` reads the durations of all commits of this node since it started. */
  update(
    statuses: readonly NodeStatus[],
    commits: () => HistogramSnapshot,
    now: { readonly monotonicMs: number; readonly wallMs: number },
  ): void {
    const last = this.#last;
    if (last !== null && now.monotonicMs - last.monotonicMs < intervalMsMin) return;
    this.#last = { monotonicMs: now.monotonicMs, commits: commits() };
    if (last !== null) {
      const recent = countedBetween(last.commits, this.#last.commits);
      this.#commitRate = rateOf(recent, now.monotonicMs - last.monotonicMs);
    }
    this.#samples.push({
      atMs: now.wallMs,
      commits: commitsOf(statuses),
      nodes: statuses.map((status) => ({
        id: status.node,
        lagSeconds: status.mysql.lagSeconds ?? null,
        freeBytes: status.disk?.freeBytes ?? null,
      })),
    });
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }

  after(atMs: number): readonly ClusterSample[] {
    return this.#samples.filter((sample) => sample.atMs > atMs);
  }
}

/** Around a switchover, both the old and the new primary have recent commits. */
function commitsOf(statuses: readonly NodeStatus[]): CommitRate | null {
  const rates = statuses
    .flatMap(({ proxy, recentCommits: rate }) =>
      rate !== undefined && (proxy.isGateOpen || rate.perSecond > 0) ? [rate] : [],
    )
    .toSorted((left, right) => right.perSecond - left.perSecond);
  const [busiest] = rates;
  if (busiest === undefined) return null;
  return { ...busiest, perSecond: rates.reduce((sum, { perSecond }) => sum + perSecond, 0) };
}

function rateOf(recent: HistogramSnapshot, elapsedMs: number): CommitRate {
  const quantileMs = (share: number): number | null => {
    const us = quantileUs(recent, share);
    return us === null ? null : us / 1000;
  };
  const perSecond = Math.round((recent.count * 100_000) / elapsedMs) / 100;
  return { perSecond, p50Ms: quantileMs(0.5), p99Ms: quantileMs(0.99) };
}
