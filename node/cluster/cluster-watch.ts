import type { Clock } from '../../base/clock.ts';
import { cutText } from '../../base/cut-text.ts';
import { messageOf } from '../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../base/failing-checks.ts';
import type { Logger } from '../../base/logger.ts';
import { untilFirstCommit } from '../../mysql-bridge/replication/role/first-commit.ts';
import type { Raft } from '../../raft/raft-api.ts';
import type { Peers } from './peers.ts';
import { type ClusterSummary, summarize } from './status/cluster-summary.ts';
import { type ClusterStatus, type WritesSeen, withoutRelays } from './status/node-status.ts';
import type { ProblemCode } from './status/problems.ts';

/** This is not a scheduled task: `pollNow` waits for no beat, and subscribers choose periods. */
const pauseMs = 5000;
const pauseWithoutWritesMs = 1000;
/** An election that succeeds takes less. Polls in its middle would only slow it down. */
const electionMs = 200;
/** MySQL's error messages end at 512 bytes. */
const reasonLengthMax = 300;
/** Problems that add nothing to the reason why writes are not possible. */
const asideCodes: readonly ProblemCode[] = ['no-majority', 'even-voters', 'drained', 'wrong-clock'];

export type ClusterListener = (cluster: ClusterStatus) => void;

interface Subscription {
  readonly listener: ClusterListener;
  readonly everyMs: number;
  /** When the listener is to be called next, on the monotonic clock. */
  dueMs: number;
}

export interface ClusterWatchOptions extends CheckReporting {
  readonly peers: Pick<Peers, 'status'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The one periodic poll of all members. It passes each result to its subscribers, and keeps track
 * of whether the cluster accepts writes, so that this node can tell its clients why not.
 */
export class ClusterWatch {
  readonly #check: RepeatedCheck;
  readonly #options: ClusterWatchOptions;
  readonly #listeners: ClusterListener[] = [];
  readonly #leaderListeners: (() => void)[] = [];
  readonly #periodic: Subscription[] = [];
  readonly #stop = new AbortController();
  #pause = new AbortController();
  #leaderId: string | null = null;
  #writes: WritesSeen;
  #reason: string | null = null;

  constructor(options: ClusterWatchOptions) {
    this.#options = options;
    this.#check = new RepeatedCheck('the poll of all nodes', pauseMs, options);
    this.#writes = { arePossible: false, since: new Date(options.clock.wallMs()).toISOString() };
  }

  get writes(): WritesSeen {
    return this.#writes;
  }

  /** Why no writes are possible, in words for a client; null while they are. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Calls `listener` after each poll, when `writes` and `reason` are up to date. */
  subscribe(listener: ClusterListener): void {
    this.#listeners.push(listener);
  }

  /**
   * Calls `listener` after one poll in each period, and polls at least that often. This suits a
   * listener that measures time by counting its calls. Members that only a third node reaches are
   * unreachable in what it gets. Subscribe before `run`.
   */
  subscribeEvery(everyMs: number, listener: ClusterListener): void {
    this.#periodic.push({ listener, everyMs, dueMs: this.#options.clock.monotonicMs() + everyMs });
  }

  /** Calls `listener` at once when the leader changes, ahead of the poll that follows. */
  onLeaderChange(listener: () => void): void {
    this.#leaderListeners.push(listener);
  }

  /** Polls when a new leader has begun to commit, and soon if there is no leader any more. */
  observeLeader(raft: Pick<Raft, 'onProgress' | 'status'>): void {
    const { leaderId } = raft.status;
    if (leaderId === this.#leaderId) return;
    this.#leaderId = leaderId;
    const { clock } = this.#options;
    const due = leaderId === null ? clock.delay(electionMs) : untilFirstCommit({ raft, clock });
    void due.then(() => {
      // A poll must follow every new leader, also if leaders change faster than they commit.
      if (leaderId !== null || this.#leaderId === null) this.pollNow();
    });
    for (const listener of this.#leaderListeners) listener();
  }

  pollNow(): void {
    this.#pause.abort();
  }

  /** The result of a poll in progress is discarded. */
  close(): void {
    this.#stop.abort();
    this.#pause.abort();
  }

  /** Polls until the watch is closed. Never rejects. */
  async run(): Promise<void> {
    const { clock, logger, peers } = this.#options;
    while (!this.#stop.signal.aborted) {
      this.#pause = new AbortController();
      const { signal } = this.#pause;
      let ms = pauseWithoutWritesMs;
      try {
        await this.#check.run(async () => {
          const cluster = await peers.status({ mayRelay: true });
          if (!this.#stop.signal.aborted) this.#publish(cluster);
        });
        ms = this.#untilNextPollMs();
      } catch (thrown) {
        logger.warn('cluster-watch-failed', { reason: messageOf(thrown) });
      }
      if (!this.#stop.signal.aborted) await clock.delay(ms, { signal }).catch(() => undefined);
    }
  }

  #publish(cluster: ClusterStatus): void {
    const { clock, logger } = this.#options;
    const summary = summarize(cluster, clock.wallMs());
    const arePossible = summary.areWritesPossible;
    if (arePossible !== this.#writes.arePossible) {
      // Another node may have noticed the change earlier.
      const since = summary.since ?? new Date(clock.wallMs()).toISOString();
      this.#writes = { arePossible, since };
      logger.info('writes', { arePossible, reason: summary.reason });
    }
    this.#reason = arePossible ? null : reasonText(summary);
    for (const listener of this.#listeners) listener(cluster);
    const nowMs = clock.monotonicMs();
    for (const subscription of this.#periodic.filter(({ dueMs }) => dueMs <= nowMs)) {
      subscription.dueMs = nowMs + subscription.everyMs;
      subscription.listener(withoutRelays(cluster));
    }
  }

  #untilNextPollMs(): number {
    const nowMs = this.#options.clock.monotonicMs();
    const waits = this.#periodic.map(({ dueMs }) => Math.max(1, Math.ceil(dueMs - nowMs)));
    return Math.min(this.#writes.arePossible ? pauseMs : pauseWithoutWritesMs, ...waits);
  }
}

/** Why the cluster accepts no writes, and each node's problems, short enough for a MySQL error. */
export function reasonText({ reason, problems }: ClusterSummary): string {
  const texts = new Set([
    ...(reason === null ? [] : [reason]),
    ...problems
      .filter(({ code }) => !asideCodes.includes(code))
      // The long last message of a dead server would push its cause, such as a full disk, out.
      .toSorted(
        (one, other) => Number(one.code === 'server-down') - Number(other.code === 'server-down'),
      )
      .map(({ nodes, text }) => `${nodes.join(', ')}: ${text}`),
  ]);
  const all = [...texts].join('; ').replaceAll(/\s+/g, ' ');
  return all.length <= reasonLengthMax ? all : `${cutText(all, reasonLengthMax - 1)}…`;
}
