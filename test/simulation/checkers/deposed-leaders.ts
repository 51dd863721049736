import type { NodeId, Term } from '../../../raft/core/types.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

interface Leadership {
  readonly term: Term;
  /** The newest round that was opened before a later leader was elected. */
  roundMax: number;
}

/**
 * C8: no round is confirmed that began after the election of a later leader, whoever has answered
 * it. Clients notice that only if they happen to read what the successor has written.
 */
export class DeposedLeaders implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #leaderships = new Map<NodeId, Leadership>();
  #newestTerm = 0;

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  stepped({ id, status }: RaftView): void {
    const { role, term, readRound, quorumRound } = status;
    if (role !== 'leader') return;
    const known = this.#leaderships.get(id);
    const leadership = known?.term === term ? known : { term, roundMax: 0 };
    this.#leaderships.set(id, leadership);
    this.#newestTerm = Math.max(this.#newestTerm, term);
    if (term === this.#newestTerm) leadership.roundMax = readRound;
    this.#sink.check(
      quorumRound <= leadership.roundMax,
      'C8',
      () =>
        `${id} is confirmed as the leader of term ${term}, after the election of term ${this.#newestTerm}`,
    );
  }
}
