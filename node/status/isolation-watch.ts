import { after, type Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { LeaderLoss } from '../../proxy/proxy-api.ts';
import { defaultRaftTimings } from '../../raft/core/config.ts';
import { graceTimeoutsMax } from '../../raft/core/limits.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { Peers } from '../cluster/peers.ts';
import { type ClusterStatus, reachedOf } from '../cluster/status/node-status.ts';
import type { NodeConfig } from '../config/config-schema.ts';

/** An election and a second attempt are over after this many of the longest election time-outs. */
const lostAfterElections = 3;

export interface IsolationWatchOptions {
  readonly config: Pick<NodeConfig, 'proxy' | 'timings'>;
  readonly raft: () => RaftStatus;
  readonly abdicate: (reason: string) => void;
  readonly peers: Pick<Peers, 'status'>;
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Tells a node that is cut off from one that waits for an election. While no leader is known, it
 * asks the other members, and believes only several checks in a row.
 */
export class IsolationWatch {
  readonly #options: IsolationWatchOptions;
  readonly #electionMs: number;
  #loss: LeaderLoss | null = null;
  /** Is aborted when a leader is known again; null while one is. */
  #search: AbortController | null = null;
  /** Cancels the timer that ends the patience; null while this node is not patient. */
  #stopPatience: (() => void) | null = null;
  #lastLeaderId: string | null = null;
  #isClosed = false;

  constructor(options: IsolationWatchOptions) {
    const { electionTicksMax, tickMs } = options.config.timings;
    this.#options = options;
    this.#electionMs = electionTicksMax * tickMs;
  }

  get loss(): LeaderLoss | null {
    return this.#loss;
  }

  /** See `ProxyView.isPatient`. It lasts as long as a leader waits for its majority. */
  get isPatient(): boolean {
    return this.#stopPatience !== null;
  }

  /** Call this before `loss` is read, after each change of Raft's status. */
  observeLeader(leaderId: string | null): void {
    if (leaderId !== null) {
      // The links to the replicas may return later than that to the leader.
      if (this.#search !== null && this.isPatient) this.#bePatient(graceTimeoutsMax);
      this.#lastLeaderId = leaderId;
      this.#loss = null;
      this.#search?.abort();
      this.#search = null;
    } else if (this.#search === null && !this.#isClosed) {
      this.#search = new AbortController();
      if (this.#lastLeaderId !== null) this.#bePatient(defaultRaftTimings.patienceTimeouts);
      // It rejects when it is aborted.
      this.#watch(this.#search.signal).catch(() => undefined);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#stopPatience?.();
    this.#search?.abort();
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, config, peers, raft } = this.#options;
    const stopTimer = after(clock, lostAfterElections * this.#electionMs, () =>
      this.#set(this.#loss ?? 'lost'),
    );
    signal.addEventListener('abort', stopTimer);
    // The other nodes may still be starting, and early clients wait for them.
    if (this.#lastLeaderId === null) await clock.delay(config.proxy.failoverWaitMs, { signal });
    for (let failedChecks = 0; ;) {
      await clock.delay(this.#electionMs, { signal });
      const cluster = await peers.status();
      signal.throwIfAborted();
      this.#yieldToSuccessor(cluster);
      failedChecks = isCutOff(cluster, raft()) ? failedChecks + 1 : 0;
      if (failedChecks >= this.#checksNeeded(cluster)) this.#set('isolated');
      if (failedChecks === 0 && this.#loss === 'isolated') this.#set('lost');
    }
  }

  /**
   * If the whole network is down, every node is cut off, and a client that all of them refuse gets
   * one error after another. So followers let new sessions wait longer than the leader does.
   */
  #checksNeeded(cluster: ClusterStatus): number {
    const wasFollower = this.#lastLeaderId !== this.#options.raft().id;
    const seesLeader = reachedOf(cluster).some(({ raft }) => raft.leaderId !== null);
    return this.isPatient && wasFollower && !seesLeader ? 3 : 2;
  }

  /** The admin ports may work while Raft's links do not, and show that waiting is useless. */
  #yieldToSuccessor(cluster: ClusterStatus): void {
    const { term } = this.#options.raft();
    const later = reachedOf(cluster).find(({ raft }) => raft.leaderId !== null && raft.term > term);
    if (later === undefined) return;
    this.#options.abdicate(`${later.raft.leaderId} leads in the later term ${later.raft.term}`);
    this.#endPatience();
  }

  #bePatient(elections: number): void {
    const { clock } = this.#options;
    this.#stopPatience?.();
    this.#stopPatience = after(clock, elections * this.#electionMs, () => this.#endPatience());
  }

  #endPatience(): void {
    if (this.#stopPatience === null) return;
    this.#stopPatience();
    this.#stopPatience = null;
    this.#options.onChange();
  }

  #set(loss: LeaderLoss): void {
    if (loss === this.#loss) return;
    this.#loss = loss;
    if (loss === 'isolated') this.#options.logger.warn('isolated', {});
    this.#options.onChange();
  }
}

/**
 * Whether a node without a leader is cut off: it reaches no majority of the voters, or another node
 * has a leader that this one does not hear. Pure.
 */
export function isCutOff(
  cluster: ClusterStatus,
  { id, peers, memberKind }: Pick<RaftStatus, 'id' | 'memberKind' | 'peers'>,
): boolean {
  const reached = reachedOf(cluster);
  if (reached.some(({ raft }) => raft.leaderId !== null && raft.leaderId !== id)) return true;
  const voters = [...peers, { id, kind: memberKind ?? 'learner' }].filter(
    ({ kind }) => kind !== 'learner',
  );
  const reachedVoters = voters.filter((voter) => reached.some(({ node }) => node === voter.id));
  return 2 * reachedVoters.length <= voters.length;
}
