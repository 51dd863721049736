import type { Raft } from '../../../raft/raft-api.ts';
import { writableTerm } from './core/role-machine.ts';
import { isServerUp } from './core/role-servers.ts';
import type { RoleState } from './core/role-types.ts';

interface CandidacyFacts {
  /** Null until the role first changes. */
  readonly state: RoleState | null;
  /** See `ServerWatch.canApply`. */
  readonly canApply: boolean;
  /** Another follower has a better rank. */
  readonly isOutranked: boolean;
  readonly isMarkedForRebuild: boolean;
  /** See `RepairStatus.mayLead`. */
  readonly mayLead: boolean;
  readonly isStopping: boolean;
}

/** Tells Raft whether this node stands for election, and whether it lets others campaign first. */
export class Candidacy {
  readonly #raft: Pick<Raft, 'setElectable' | 'setServerUp'>;
  #facts: CandidacyFacts = {
    state: null,
    canApply: true,
    isOutranked: false,
    isMarkedForRebuild: false,
    mayLead: true,
    isStopping: false,
  };
  /** What Raft assumes until it is told otherwise. */
  #reported = { isElectable: true, isUp: true };

  constructor(raft: Pick<Raft, 'setElectable' | 'setServerUp'>) {
    this.#raft = raft;
  }

  update(change: Partial<CandidacyFacts>): void {
    this.#facts = { ...this.#facts, ...change };
    const { state, canApply, isOutranked, isMarkedForRebuild, mayLead, isStopping } = this.#facts;
    // Raft transfers the leadership of an unelectable node at any moment, which would fence a
    // writable server. From the start of a promotion on, the node chooses that moment itself.
    const isPromoted =
      state !== null && (state.kind === 'catching-up' || writableTerm(state) !== null);
    const isElectable = !isStopping && !isMarkedForRebuild && (mayLead || isPromoted);
    // No server starts before a leader is known, so a node that has just started waits for nobody.
    const hasServer = state === null || isServerUp(state.kind);
    const isUp = !isStopping && !isOutranked && canApply && hasServer;
    const before = this.#reported;
    this.#reported = { isElectable, isUp };
    if (isUp !== before.isUp) this.#raft.setServerUp(isUp);
    if (isElectable !== before.isElectable) this.#raft.setElectable(isElectable);
  }
}
