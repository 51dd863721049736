import type { Gtid } from '../mysql-bridge/formats/binlog/gtid.ts';
import type { LogIndex, Term } from '../raft/core/types.ts';
import type { ProposalReceipt } from '../raft/raft-api.ts';
import { ackMarkOf } from './core/ack-mark.ts';
import type { SharedGate } from './shared-gate.ts';

/**
 * The maximum number of tracked proposals. A further proposal does not confirm leadership, so its
 * client waits for one more quorum round.
 */
const pendingMax = 1024;

interface Pending {
  readonly round: bigint;
  readonly term: Term;
  readonly lastIndex: LogIndex;
}

/**
 * Main thread: uses commits to confirm leadership. If an entry commits in the term in which it was
 * proposed, a majority still followed this leader after the proposal. A round of heartbeats would
 * prove the same (Raft thesis §6.4). So a write confirms its own response, and the responses to all
 * commands that arrived before its proposal.
 */
export class CommitRounds {
  readonly #gate: SharedGate;
  readonly #onConfirmed: () => void;
  /** The entries are in log order. */
  readonly #pending: Pending[] = [];

  constructor(gate: SharedGate, onConfirmed: () => void) {
    this.#gate = gate;
    this.#onConfirmed = onConfirmed;
  }

  /** Runs `propose`. The round is counted as started before any of its messages can be sent. */
  propose(propose: () => ProposalReceipt): ProposalReceipt {
    const round = this.#gate.beginRound();
    const receipt = propose();
    const { term, firstIndex, count } = receipt;
    if (this.#pending.length < pendingMax) {
      this.#pending.push({ round, term, lastIndex: (firstIndex + count - 1) as LogIndex });
    }
    return receipt;
  }

  /** Tells the workers of the newest transaction that an acknowledgement is about to release. */
  acking(gtid: Gtid): void {
    this.#gate.setAckMark(ackMarkOf(gtid));
  }

  /**
   * Reports the commit index of this node as the leader of `term`. Call it before sending the
   * semi-sync acknowledgements, which release the responses.
   */
  committed(commitIndex: LogIndex, term: Term): void {
    this.#gate.setCommitIndex(commitIndex);
    let round: bigint | null = null;
    let done = 0;
    for (const pending of this.#pending) {
      const isCommitted = pending.term === term && pending.lastIndex <= commitIndex;
      if (!isCommitted && pending.term >= term) break;
      // An entry of an earlier term may have been overwritten since, so it confirms nothing.
      if (isCommitted) round = pending.round;
      done += 1;
    }
    this.#pending.splice(0, done);
    if (round === null) return;
    this.#gate.confirmRound(round);
    this.#onConfirmed();
  }
}
