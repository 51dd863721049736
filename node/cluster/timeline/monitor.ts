import type { ClusterOptions } from '../peers.ts';
import { type ClusterSummary, summarize } from '../status/cluster-summary.ts';
import { type ClusterStatus, type NodeStatus, reachedOf } from '../status/node-status.ts';
import { ChangeObserver } from './observed-events.ts';
import { type SampleList, Sampler } from './samples.ts';
import type { EventTimeline } from './timeline.ts';
import type { ClusterTimeline, TimelinePart } from './timeline-event.ts';
import { TimelineExchange } from './timeline-exchange.ts';

/**
 * What a node remembers of the cluster, for the history, the metrics and the web page. It is fed by
 * the periodic poll of all members, and has no timer of its own.
 */
export class ClusterMonitor {
  readonly #options: ClusterOptions;
  readonly #timeline: EventTimeline;
  readonly #observer: ChangeObserver;
  readonly #exchange: TimelineExchange;
  readonly #sampler = new Sampler();
  #summary: ClusterSummary | null = null;

  constructor(timeline: EventTimeline, options: ClusterOptions) {
    this.#options = options;
    this.#timeline = timeline;
    this.#observer = new ChangeObserver(timeline, options.self);
    this.#exchange = new TimelineExchange(timeline, options);
  }

  /** The state of the cluster at the last poll; null before the first. */
  get summary(): ClusterSummary | null {
    return this.#summary;
  }

  /** What other nodes learn from this monitor through this node's status. */
  get status(): Pick<NodeStatus, 'historyCursor' | 'recentCommits'> {
    return { historyCursor: this.#timeline.cursor, recentCommits: this.#sampler.commitRate };
  }

  /** Takes the result of a poll. */
  update(cluster: ClusterStatus): void {
    const { clock, local } = this.#options;
    const now = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    const statuses = reachedOf(cluster);
    this.#summary = summarize(cluster, now.wallMs);
    this.#observer.update(statuses, this.#summary, now.wallMs);
    this.#exchange.update(statuses);
    this.#sampler.update(statuses, () => local.latency().stages['propose-to-quorum'], now);
  }

  /** The events that this node has, without asking the others. */
  history(cursor: string | null): TimelinePart {
    return this.#timeline.after(cursor);
  }

  clusterHistory(cursor: string | null): Promise<ClusterTimeline> {
    return this.#exchange.collect(cursor);
  }

  samples(afterMs: number): SampleList {
    return { nowMs: this.#options.clock.wallMs(), samples: this.#sampler.after(afterMs) };
  }
}
