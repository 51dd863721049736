import type { Effect } from '../../../raft/core/effects.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { Term } from '../../../raft/core/types.ts';
import type { Ledger } from './ledger.ts';
import {
  entryName,
  isSameEntry,
  type RaftChecker,
  type RaftView,
  type ViolationSink,
} from './raft-checker.ts';

interface Before {
  /** Null when it did not lead. */
  readonly ledTerm: Term | null;
  readonly commitIndex: number;
}

/**
 * Checks the log of a leader:
 * - I2, Leader Append-Only: it removes nothing while it leads.
 * - I4, Leader Completeness: when elected, it has everything that was committed in earlier terms
 *   (R12, R14; Raft thesis §3.6.3). Later terms are exempt, because a paused candidate may count
 *   its votes long after a newer leader has committed.
 * - I10: it commits only entries of its own term by counting (R10).
 */
export class LeaderLog implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #ledger: Ledger;
  /** Each node's state after its previous step. */
  readonly #before = new WeakMap<RaftView, Before>();
  /** By index: the term of the node that first knew that the entry is committed. */
  readonly #commitTerms = new Map<number, Term>();

  constructor(sink: ViolationSink, ledger: Ledger) {
    this.#sink = sink;
    this.#ledger = ledger;
  }

  stepped(node: RaftView, _input: Input, effects: readonly Effect[]): void {
    const { role, term, commitIndex } = node.status;
    const ledTerm = role === 'leader' ? term : null;
    const before = this.#before.get(node);
    if (ledTerm !== null) {
      if (before?.ledTerm !== ledTerm) this.#elected(node);
      else this.#appendsOnly(node, effects);
      if (commitIndex > (before?.commitIndex ?? 0)) this.#committed(node);
    }
    if (before?.ledTerm !== ledTerm || before.commitIndex !== commitIndex) {
      this.#before.set(node, { ledTerm, commitIndex });
    }
  }

  committed(entry: Entry, node: RaftView): void {
    this.#commitTerms.set(entry.index, node.status.term);
  }

  #elected(node: RaftView): void {
    for (let index = node.log.firstIndex; index <= this.#ledger.length; index += 1) {
      const committed = this.#ledger.at(index);
      const own = node.log.at(index);
      const hasIt = committed !== undefined && own !== undefined && isSameEntry(own, committed);
      const isLater = (this.#commitTerms.get(index) ?? 0) >= node.status.term;
      if (hasIt || isLater) continue;
      const what = committed === undefined ? `${index}` : entryName(committed);
      this.#sink.check(
        false,
        'I4',
        () => `leader ${node.id} of term ${node.status.term} lacks ${what}`,
      );
      return;
    }
  }

  #appendsOnly(node: RaftView, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind !== 'persist' || effect.truncateFrom === null) continue;
      this.#sink.check(false, 'I2', () => `leader ${node.id} removes ${effect.truncateFrom}`);
    }
  }

  #committed(node: RaftView): void {
    const { commitIndex, term } = node.status;
    const newestTerm = node.log.termAt(commitIndex);
    this.#sink.check(
      newestTerm === term,
      'I10',
      () => `leader ${node.id} of term ${term} commits up to ${commitIndex}@${newestTerm}`,
    );
  }
}
