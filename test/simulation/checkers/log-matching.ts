import type { Effect } from '../../../raft/core/effects.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import { bootstrapIndex } from '../../../raft/core/membership-history.ts';
import type { Message } from '../../../raft/core/messages.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import {
  entryName,
  isSameEntry,
  type RaftChecker,
  type RaftView,
  type ViolationSink,
} from './raft-checker.ts';

interface Appended {
  readonly entry: Entry;
  readonly previousTerm: number | null;
}

/**
 * I3, Log Matching: an index and a term identify an entry and all entries before it. By induction,
 * it is enough that entries with the same id are equal, and follow the same term.
 */
export class LogMatching implements RaftChecker {
  readonly #sink: ViolationSink;
  /** By term, then by index. */
  readonly #appended = new Map<number, Map<number, Appended>>();

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  stepped(node: RaftView, input: Input, effects: readonly Effect[]): void {
    const isFromLeader = input.kind === 'message' && input.message.kind === 'append-request';
    for (const effect of effects) {
      if (effect.kind !== 'persist') continue;
      for (const entry of effect.entries) {
        if (isFromLeader || !isBootstrap(entry)) this.#compare(node, entry);
      }
    }
  }

  /**
   * No durable vote precedes a bootstrap entry. So it counts only once it has reached a disk, or
   * its node has sent it.
   */
  sent(node: RaftView, _to: NodeId, message: Message): void {
    if (message.kind !== 'introduction' || message.firstMembership === null) return;
    const first = node.log.at(bootstrapIndex);
    if (first !== undefined && isBootstrap(first)) this.#compare(node, first);
  }

  #compare(node: RaftView, entry: Entry): void {
    const previousTerm = node.log.termAt(entry.index - 1);
    const ofTerm = this.#appended.get(entry.term) ?? new Map<number, Appended>();
    this.#appended.set(entry.term, ofTerm);
    const known = ofTerm.get(entry.index);
    if (known === undefined) {
      ofTerm.set(entry.index, { entry, previousTerm });
      return;
    }
    const isSame = isSameEntry(known.entry, entry);
    this.#sink.check(isSame, 'I3', () => `${node.id} has another entry ${entryName(entry)}`);
    const isComparable = known.previousTerm !== null && previousTerm !== null;
    const follows = !isComparable || known.previousTerm === previousTerm;
    this.#sink.check(
      follows,
      'I3',
      () =>
        `${node.id} has ${entryName(entry)} behind term ${previousTerm}, another ${known.previousTerm}`,
    );
  }
}

function isBootstrap({ index, kind }: Entry): boolean {
  return index === bootstrapIndex && kind === EntryKind.membership;
}
