import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { Message } from '../../../raft/core/messages.ts';
import type { NodeId, Term } from '../../../raft/core/types.ts';
import { isQuorumOf } from '../../raft/quorums.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

/** The leader of one term, and the votes that were sent in it. */
interface Election {
  leader: NodeId | null;
  /** The voters by candidate. A vote stays valid after the voter crashes. */
  readonly votes: Map<NodeId, NodeId[]>;
}

/**
 * I1, Election Safety: a term has at most one leader, across all restarts (R1, R2). The reason for
 * it is checked too (Raft thesis §3.4): a leader has the votes of a quorum in its term, and its own
 * is durable. Counting a wrong vote would seldom produce two leaders (R3).
 */
export class ElectionSafety implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #terms = new Map<Term, Election>();
  #elections = 0;

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  /** Terms that had a leader. */
  get elections(): number {
    return this.#elections;
  }

  sent(node: RaftView, to: NodeId, message: Message): void {
    if (message.kind !== 'vote-response' || !message.granted) return;
    const { votes } = this.#electionOf(message.term);
    const voters = votes.get(to);
    if (voters === undefined) votes.set(to, [node.id]);
    else if (!voters.includes(node.id)) voters.push(node.id);
  }

  stepped(node: RaftView, _input: Input, _effects: readonly Effect[]): void {
    const { role, term } = node.status;
    if (role !== 'leader') return;
    const election = this.#electionOf(term);
    if (election.leader === null) this.#elected(node, election);
    this.#sink.check(
      election.leader === node.id,
      'I1',
      () => `${election.leader} and ${node.id} lead in term ${term}`,
    );
  }

  #elected({ id, status, disk }: RaftView, election: Election): void {
    const { term, membership } = status;
    const { hardState } = disk.content;
    const others = election.votes.get(id) ?? [];
    const hasOwn = hardState.term === term && hardState.votedFor === id;
    const voters = hasOwn ? [...others, id] : others;
    election.leader = id;
    this.#elections += 1;
    this.#sink.check(
      isQuorumOf(membership, voters),
      'I1',
      () => `${id} leads in term ${term} with the votes of ${voters.join(', ') || 'nobody'}`,
    );
  }

  #electionOf(term: Term): Election {
    const known = this.#terms.get(term);
    if (known !== undefined) return known;
    const election: Election = { leader: null, votes: new Map() };
    this.#terms.set(term, election);
    return election;
  }
}
