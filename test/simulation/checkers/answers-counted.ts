import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { AppendResponse, Message } from '../../../raft/core/messages.ts';
import type { NodeId, Term } from '../../../raft/core/types.ts';
import { isQuorumOf } from '../../raft/quorums.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

/** The highest values that one node has reported to another in one term. */
interface Reported {
  matchIndex: number;
  readRound: number;
}

/** A leader's state after the previous step. */
interface Before {
  readonly term: Term;
  readonly quorumRound: number;
  readonly membershipIndex: number;
}

const nothing: Reported = { matchIndex: 0, readRound: 0 };

/**
 * I12: a leader's view of a follower must come from responses in the leader's own term, and a round
 * is confirmed only if a quorum echoed it (C8, Raft thesis §6.4). A re-elected leader may get late
 * responses from its earlier term, about a log that was truncated since, or about other rounds.
 * They often happen to be true, so only a record of all responses reveals the fault.
 */
export class AnswersCounted implements RaftChecker {
  readonly #sink: ViolationSink;
  /** By term, then by follower and leader. */
  readonly #reported = new Map<Term, Map<string, Reported>>();
  readonly #before = new WeakMap<RaftView, Before>();

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  sent({ id }: RaftView, to: NodeId, message: Message): void {
    if (message.kind !== 'append-response') return;
    const ofTerm = this.#reported.get(message.term) ?? new Map<string, Reported>();
    this.#reported.set(message.term, ofTerm);
    const key = `${id}>${to}`;
    const reported = ofTerm.get(key) ?? { ...nothing };
    ofTerm.set(key, reported);
    reported.matchIndex = Math.max(reported.matchIndex, matchOf(message));
    reported.readRound = Math.max(reported.readRound, message.readRound);
  }

  stepped(node: RaftView, input: Input, _effects: readonly Effect[]): void {
    if (node.status.role !== 'leader') return;
    if (input.kind === 'message' && input.message.kind === 'append-response') {
      this.#checkMatch(node, input.from);
    }
    this.#checkRound(node);
  }

  #checkMatch({ id, status }: RaftView, from: NodeId): void {
    const counted = status.peers.find((peer) => peer.id === from)?.matchIndex ?? 0;
    const reported = this.#reportedBy(from, { id, status }).matchIndex;
    this.#sink.check(
      counted <= reported,
      'I12',
      () =>
        `leader ${id} of term ${status.term} counts ${from} up to ${counted}, in this term it was told ${reported}`,
    );
  }

  #checkRound(node: RaftView): void {
    const { id, status } = node;
    const { term, quorumRound, membership, membershipIndex } = status;
    const before = this.#before.get(node);
    if (before?.term === term && before.quorumRound === quorumRound) return;
    this.#before.set(node, { term, quorumRound, membershipIndex });
    // The quorum may have been one of the configuration that ended with this step.
    if (before?.membershipIndex !== membershipIndex || quorumRound === 0) return;
    const echoes = status.peers
      .filter((peer) => this.#reportedBy(peer.id, node).readRound >= quorumRound)
      .map((peer) => peer.id);
    this.#sink.check(
      isQuorumOf(membership, [...echoes, id]),
      'C8',
      () =>
        `leader ${id} of term ${term} takes round ${quorumRound} for confirmed, which ${echoes.join(', ') || 'nobody'} echoed`,
    );
  }

  #reportedBy(from: NodeId, { id, status }: Pick<RaftView, 'id' | 'status'>): Reported {
    return this.#reported.get(status.term)?.get(`${from}>${id}`) ?? nothing;
  }
}

function matchOf({ result }: AppendResponse): number {
  return result.kind === 'matched' ? result.matchIndex : 0;
}
