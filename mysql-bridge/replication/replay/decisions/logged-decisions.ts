import type { Gtid } from '../../../formats/binlog/gtid.ts';
import type { ReadableLog } from '../../ledger/log-reader.ts';
import { LogWalk } from '../../ledger/log-walk.ts';
import type { TransactionLedger } from '../../ledger/transaction-ledger.ts';
import { decisionGtid, type ReplayDecision, type ReplayDecisions } from './decision.ts';
import { decisionOfEvents } from './decision-events.ts';

export interface DecisionLog {
  readonly log: ReadableLog;
  readonly ledger: Pick<TransactionLedger, 'ledgerIndex' | 'indexBefore' | 'hasTransaction'>;
}

/**
 * The decisions in the committed log. They need no file: the ledger knows their GTIDs, and a
 * decision stays in the log for longer than the transaction that it replaces.
 */
export class LoggedDecisions implements ReplayDecisions {
  readonly known = new Map<string, ReplayDecision>();
  readonly #source: DecisionLog;
  #next: Gtid = decisionGtid(1n);

  constructor(source: DecisionLog) {
    this.#source = source;
  }

  /** The GTID of the next decision, once `update` has settled. */
  get next(): Gtid {
    return this.#next;
  }

  async update(): Promise<void> {
    while (this.#source.ledger.hasTransaction(this.#next)) {
      const gtid = this.#next;
      const decision = await this.#read(gtid);
      // Another call has read it meanwhile.
      if (gtid !== this.#next) continue;
      if (decision !== null) this.known.set(decision.gtid, decision);
      this.#next = decisionGtid(gtid.number + 1n);
    }
  }

  async #read(gtid: Gtid): Promise<ReplayDecision | null> {
    const content = await new LogWalk(this.#source).find(gtid);
    if (content.kind !== 'found') return null;
    for await (const events of content.events) return decisionOfEvents(events);
    return null;
  }
}
