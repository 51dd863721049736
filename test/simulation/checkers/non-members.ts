import type { Effect } from '../../../raft/core/effects.ts';
import type { Input } from '../../../raft/core/inputs.ts';
import type { NodeId } from '../../../raft/core/types.ts';
import type { RaftChecker, RaftView, ViolationSink } from './raft-checker.ts';

const answers: readonly string[] = [
  'vote-response',
  'pre-vote-response',
  'append-response',
  'read-index-response',
];

/**
 * I12: no vote, acknowledgement or other response of a non-member may affect a leader or a
 * candidate (R3). Its requests may, because it could be a member in a newer configuration. The
 * other checkers cover those.
 */
export class NonMembers implements RaftChecker {
  readonly #sink: ViolationSink;
  readonly #isStranger: (id: NodeId) => boolean;
  /** For each process, whether it was counting responses before the step. */
  readonly #asks = new WeakMap<RaftView, boolean>();
  #refused = 0;

  constructor(sink: ViolationSink, isStranger: (id: NodeId) => boolean) {
    this.#sink = sink;
    this.#isStranger = isStranger;
  }

  /** The number of responses from non-members that were ignored. */
  get refused(): number {
    return this.#refused;
  }

  stepped(node: RaftView, input: Input, effects: readonly Effect[]): void {
    const asked = this.#asks.get(node) ?? false;
    this.#asks.set(node, node.status.role !== 'follower');
    if (input.kind !== 'message' || !asked || !this.#isStranger(input.from)) return;
    if (!answers.includes(input.message.kind)) return;
    this.#refused += 1;
    this.#sink.check(
      effects.length === 0,
      'I12',
      () => `${node.id} acts on ${input.message.kind} of the stranger ${input.from}`,
    );
  }
}
