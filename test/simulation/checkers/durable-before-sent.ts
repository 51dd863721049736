import type { Message } from '../../../raft/core/messages.ts';
import type { NodeId, Term } from '../../../raft/core/types.ts';
import { entryOnDisk } from '../kernel/index.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

/**
 * I8: no message reports a term, a vote or an entry that a crash could undo. I7: a node votes once
 * per term, also across restarts (R1, R2, R3). Both are checked where messages leave the process,
 * so the I/O code is under test too.
 */
export class DurableBeforeSent implements RaftChecker {
  readonly #sink: ViolationSink;
  /** The votes by log directory and term, across restarts. */
  readonly #votes = new Map<string, NodeId>();

  constructor(sink: ViolationSink) {
    this.#sink = sink;
  }

  /** A vote that was sent must survive a restart, even if nobody asks for it again. */
  started({ id, disk }: RaftView): void {
    const { term, votedFor } = disk.content.hardState;
    const announced = this.#votes.get(`${disk.directory} ${term}`);
    this.#sink.check(
      announced === undefined || announced === votedFor,
      'I7',
      () => `${id} voted for ${announced} in term ${term}, and starts with a vote for ${votedFor}`,
    );
  }

  sent(node: RaftView, to: NodeId, message: Message): void {
    const { hardState } = node.disk.content;
    if (!isQuestionAbout(message)) {
      this.#sink.check(
        message.term <= hardState.term,
        'I8',
        () => `${node.id} tells ${to} of term ${message.term}, durable is ${hardState.term}`,
      );
    }
    if (message.kind === 'vote-request') this.#voted(node, message.term, node.id);
    if (message.kind === 'vote-response' && message.granted) this.#voted(node, message.term, to);
    if (message.kind === 'append-response' && message.result.kind === 'matched') {
      const { matchIndex } = message.result;
      const isDurable =
        matchIndex < node.disk.content.firstIndex ||
        entryOnDisk(node.disk, matchIndex) !== undefined;
      this.#sink.check(
        isDurable,
        'I8',
        () => `${node.id} claims entry ${matchIndex}, which is not durable`,
      );
    }
  }

  #voted(node: RaftView, term: Term, candidate: NodeId): void {
    const { hardState } = node.disk.content;
    const isDurable =
      hardState.term > term || (hardState.term === term && hardState.votedFor === candidate);
    this.#sink.check(
      isDurable,
      'I8',
      () => `${node.id} tells of its vote for ${candidate} in term ${term}`,
    );
    const key = `${node.disk.directory} ${term}`;
    const earlier = this.#votes.get(key);
    if (earlier === undefined) this.#votes.set(key, candidate);
    this.#sink.check(
      earlier === undefined || earlier === candidate,
      'I7',
      () => `${node.id} votes for ${earlier} and ${candidate} in term ${term}`,
    );
  }
}

/** A pre-vote carries a term that no node has entered yet. */
function isQuestionAbout(message: Message): boolean {
  return (
    message.kind === 'pre-vote-request' || (message.kind === 'pre-vote-response' && message.granted)
  );
}
