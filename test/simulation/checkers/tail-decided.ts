import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { Ledger } from './ledger.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

/**
 * When a node reports `isTailDecided`, no entry of an earlier term after its commit index may ever
 * commit. So the newest committed entry must be of the current term, since terms never decrease
 * along the log. The cut of a binlog relies on this (G2, H26).
 */
export class TailDecided implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #ledger: Ledger;

  constructor(sink: ViolationSink, ledger: Ledger) {
    this.#sink = sink;
    this.#ledger = ledger;
  }

  stepped(node: RaftView, _input: Input, _effects: readonly Effect[]): void {
    const { isTailDecided, commitIndex, term } = node.status;
    if (!isTailDecided) return;
    const newest = this.#ledger.at(commitIndex);
    this.#sink.check(
      newest?.term === term,
      'tail',
      () =>
        `${node.id} calls its tail decided in term ${term}, committed is ${commitIndex}@${newest?.term}`,
    );
  }
}
