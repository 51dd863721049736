import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { LogIndex, Term } from '../../../raft/core/types.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

interface Seen {
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

/**
 * I6: term, commit index and applied index never decrease within a process. After a restart the
 * term is at least the highest that was ever durable on the disk; otherwise the log must refuse to
 * open (R12). A directory that was emptied or restored as a whole counts as a new one.
 */
export class MonotoneState implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #seen = new WeakMap<RaftView, Seen>();
  /** The highest durable term of each log directory. */
  readonly #durableTerms = new Map<string, Term>();

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  started(node: RaftView): void {
    const { term } = node.status;
    const durable = this.#durableTerms.get(node.disk.directory) ?? 0;
    this.#sink.check(
      term >= durable,
      'I6',
      () => `${node.id} starts in term ${term}, ${durable} was durable`,
    );
    this.#remember(node);
  }

  stepped(node: RaftView, _input: Input, _effects: readonly Effect[]): void {
    const { status } = node;
    const before = this.#seen.get(node);
    this.#durableTerms.set(node.disk.directory, node.disk.content.hardState.term);
    if (before === undefined) return;
    const isMonotone =
      status.term >= before.term &&
      status.commitIndex >= before.commitIndex &&
      status.appliedIndex >= before.appliedIndex;
    this.#sink.check(
      isMonotone,
      'I6',
      () =>
        `${node.id} goes back from term ${before.term}, commit ${before.commitIndex}, applied ${before.appliedIndex}` +
        ` to term ${status.term}, commit ${status.commitIndex}, applied ${status.appliedIndex}`,
    );
    this.#remember(node);
  }

  #remember(node: RaftView): void {
    const { term, commitIndex, appliedIndex } = node.status;
    this.#seen.set(node, { term, commitIndex, appliedIndex });
  }
}
