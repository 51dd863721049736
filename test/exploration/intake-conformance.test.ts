import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Gathering } from '../../mysql-bridge/replication/intake/gathering.ts';
import { term as termOf } from '../../raft/core/types.ts';
import { attached, type IntakeNode } from '../mysql-bridge/replication/intake/intake-node.ts';
import { mustReach } from '../support/must-reach.ts';
import { createAckQueueAutomaton, createRoleAutomaton, loadTrustRules } from './cores.ts';
import { blankNode, transactionOf } from './node-state.ts';
import { type Model, NodeStep } from './node-step.ts';

// Checks the model's intake against the real `BinlogIntake`. Both get the same inputs, the real one
// as bytes on its dump. After each input they must agree on the proposed, acknowledged and waiting
// transactions, and on whether a write is errant.

type Fact =
  | {
      readonly kind:
        | 'transaction'
        | 'commit-all'
        | 'commit-one'
        | 'follow'
        | 'stop-acks'
        | 'propose';
    }
  | { readonly kind: 'lead'; readonly term: number };

const factArbitrary: fc.Arbitrary<Fact> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.constantFrom<Fact>({ kind: 'transaction' }, { kind: 'propose' }),
  },
  {
    weight: 3,
    arbitrary: fc.constantFrom<Fact>({ kind: 'commit-one' }, { kind: 'commit-all' }),
  },
  { weight: 1, arbitrary: fc.constantFrom<Fact>({ kind: 'follow' }, { kind: 'stop-acks' }) },
  {
    weight: 2,
    arbitrary: fc.integer({ min: 1, max: 3 }).map((term): Fact => ({ kind: 'lead', term })),
  },
);

const model: Model = {
  nodes: 1,
  role: createRoleAutomaton(),
  ackQueue: createAckQueueAutomaton(),
  trust: loadTrustRules(),
  plants: new Set(),
};

class IntakePair {
  readonly #real: IntakeNode;
  readonly #step: NodeStep;
  readonly #ends: bigint[] = [];
  readonly #gathering = new Gathering();

  constructor(real: IntakeNode) {
    this.#real = real;
    // In its initial state the role machine ignores the intake, which is therefore tested alone.
    const role = model.role.initial();
    this.#step = new NodeStep(model, { ...blankNode, isUp: true, isServerUp: true, role }, 0);
    this.#step.attachIntake();
  }

  take(fact: Fact): void {
    const { node } = this.#step;
    switch (fact.kind) {
      case 'transaction':
        this.#commitTransaction();
        return;
      case 'commit-all':
        this.#commit(node.log.length);
        return;
      case 'commit-one':
        this.#commit(Math.min(node.commitIndex + 1, node.log.length));
        return;
      case 'lead':
        // Terms never decrease, and a node leads the same term again only after a restart.
        if (fact.term > node.term) this.#lead(fact.term);
        return;
      case 'follow':
        node.isLeader = false;
        this.#step.feedRaftStatus();
        this.#real.raft.change({ role: 'follower' });
        return;
      case 'stop-acks':
        this.#step.stopAcks();
        this.#real.intake.stopAcks();
        return;
      case 'propose':
        if (node.intake !== 'guard' || !node.isLeader) return;
        this.#step.beginProposing(node.term);
        this.#real.intake.beginProposing(node.term);
        return;
    }
  }

  get modelled(): unknown {
    const { node, unacked } = this.#step;
    const { acked, isClassifying } = node;
    const gathered = node.intake === 'propose' ? node.binlog.length - node.received : 0;
    return {
      proposed: node.log.length,
      acked,
      unacked: unacked + gathered,
      isErrant: isClassifying,
    };
  }

  get real(): unknown {
    const { raft, acks, intake, errant } = this.#real;
    const acked = this.#ends.indexOf(acks.at(-1) ?? -1n) + 1;
    const proposed = Number(raft.status.lastIndex);
    return { proposed, acked, unacked: intake.unackedCount, isErrant: errant.length > 0 };
  }

  #commitTransaction(): void {
    const number = this.#ends.length + 1;
    const { node } = this.#step;
    node.binlog = [...node.binlog, transactionOf(number, 0, number)];
    this.#receive();
    this.#ends.push(this.#real.commitTransaction(BigInt(number)));
  }

  #commit(index: number): void {
    this.#step.node.commitIndex = index;
    this.#step.feedRaftStatus();
    this.#receive();
    this.#real.raft.commit(index);
  }

  /** The model may receive at any later moment. The real intake waits while it is gathering. */
  #receive(): void {
    const { node } = this.#step;
    const shouldWait = (): boolean =>
      node.intake === 'propose' &&
      this.#gathering.shouldWait({ lastIndex: node.log.length, commitIndex: node.commitIndex }, 0);
    if (shouldWait()) return;
    while (node.received < node.binlog.length) this.#step.receiveNext();
    // Raft tells the real intake of the longer log.
    shouldWait();
  }

  #lead(inTerm: number): void {
    Object.assign(this.#step.node, {
      isLeader: true,
      hasLeader: true,
      term: inTerm,
      confirmed: [0],
    });
    this.#step.feedRaftStatus();
    this.#real.raft.change({ role: 'leader', term: termOf(inTerm) });
  }
}

test('the intake of the model proposes, acks and refuses as the real one', async () => {
  const reach = mustReach({ compared: 5000 });
  const check = async (facts: readonly Fact[]): Promise<void> => {
    const pair = new IntakePair(await attached());
    let transactions = 0;
    for (const fact of facts) {
      if (fact.kind === 'transaction') transactions += 1;
      if (transactions > 9) return;
      pair.take(fact);
      expect(pair.modelled).toEqual(pair.real);
      reach('compared');
    }
  };

  await fc.assert(fc.property(fc.array(factArbitrary, { minLength: 5, maxLength: 40 }), check), {
    numRuns: 1000,
  });
});
