import { after, type Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Peers } from '../../cluster/peers.ts';
import { type ClusterStatus, reachedOf } from '../../cluster/status/node-status.ts';
import type { LeaderLoss } from '../../proxy/proxy-api.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { NodeConfig } from '../config/config-schema.ts';

/** An election and a second attempt are over after this many of the longest election time-outs. */
const lostAfterElections = 3;

export interface IsolationWatchOptions {
  readonly config: Pick<NodeConfig, 'proxy' | 'timings'>;
  readonly raft: () => RaftStatus;
  readonly peers: Pick<Peers, 'status'>;
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Tells a node that is cut off from one that waits for an election. While no leader is known, it
 * asks the other members, and believes only two checks in a row.
 */
export class IsolationWatch {
  readonly #options: IsolationWatchOptions;
  readonly #electionMs: number;
  #loss: LeaderLoss | null = null;
  /** Is aborted when a leader is known again; null while one is. */
  #search: AbortController | null = null;
  #hadLeader = false;
  #isClosed = false;

  constructor(options: IsolationWatchOptions) {
    const { electionTicksMax, tickMs } = options.config.timings;
    this.#options = options;
    this.#electionMs = electionTicksMax * tickMs;
  }

  get loss(): LeaderLoss | null {
    return this.#loss;
  }

  /** Call this before `loss` is read, after each change of Raft's status. */
  observeLeader(leaderId: string | null): void {
    if (leaderId !== null) {
      this.#hadLeader = true;
      this.#loss = null;
      this.#search?.abort();
      this.#search = null;
    } else if (this.#search === null && !this.#isClosed) {
      this.#search = new AbortController();
      // It rejects when it is aborted.
      this.#watch(this.#search.signal).catch(() => undefined);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#search?.abort();
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, config, peers, raft } = this.#options;
    const stopTimer = after(clock, lostAfterElections * this.#electionMs, () =>
      this.#set(this.#loss ?? 'lost'),
    );
    signal.addEventListener('abort', stopTimer);
    // The other nodes may still be starting, and early clients wait for them.
    if (!this.#hadLeader) await clock.delay(config.proxy.failoverWaitMs, { signal });
    for (let wasCutOff = false; ; ) {
      await clock.delay(this.#electionMs, { signal });
      const cluster = await peers.status();
      signal.throwIfAborted();
      const isNowCutOff = isCutOff(cluster, raft());
      if (isNowCutOff && wasCutOff) this.#set('isolated');
      if (!isNowCutOff && this.#loss === 'isolated') this.#set('lost');
      wasCutOff = isNowCutOff;
    }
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
