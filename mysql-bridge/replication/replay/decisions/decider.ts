import { after, type Clock } from '../../../../base/clock.ts';
import { scaledDeadline } from '../../../../base/deadline.ts';
import { messageOf } from '../../../../base/errors.ts';
import { endOnAssertion } from '../../../../base/fatal.ts';
import type { Raft } from '../../../../raft/raft-api.ts';
import { formatGtid, type Gtid } from '../../../formats/binlog/gtid.ts';
import type { SqlConnection } from '../../../server/connection/sql-connection.ts';
import { versionNumber } from '../../../server/mysql-version.ts';
import type { ReadableLog } from '../../ledger/log-reader.ts';
import type { TransactionLedger } from '../../ledger/transaction-ledger.ts';
import type { RoleState } from '../../role/core/role-types.ts';
import { decisionStatement, parseOneGtid, type ReplayDecision } from './decision.ts';
import { decisionPayload } from './decision-events.ts';
import type { LoggedDecisions } from './logged-decisions.ts';
import { listTransaction } from './transaction-listing.ts';

export interface DeciderOptions {
  readonly raft: Raft & ReadableLog;
  readonly ledger: TransactionLedger;
  readonly decisions: LoggedDecisions;
  readonly role: () => RoleState['kind'];
  /** A new connection to this node's server. */
  readonly connect: () => SqlConnection;
  /** An id that no server has. A server ignores events with its own id. */
  readonly serverId: number;
  readonly version: string;
  readonly clock: Clock;
}

export interface DecisionOutcome {
  /** `unknown`: the decision may still be committed. */
  readonly outcome: 'decided' | 'refused' | 'unknown';
  readonly reason: string;
}

const decisionTimeoutMs = scaledDeadline(15_000);
/** In these roles the server applies the whole log before it can become the primary. */
const followingRoles: readonly RoleState['kind'][] = ['joining', 'replica', 'catching-up'];

/** The leader's part in `binraft replay`. */
export class Decider {
  readonly #options: DeciderOptions;
  #isDeciding = false;

  constructor(options: DeciderOptions) {
    this.#options = options;
  }

  list(gtid: string): Promise<readonly string[]> {
    const { raft, ledger } = this.#options;
    return listTransaction({ log: raft, ledger }, parseOneGtid(gtid));
  }

  async decisionAbout(gtid: string): Promise<ReplayDecision | null> {
    await this.#options.decisions.update();
    return this.#options.decisions.known.get(gtid) ?? null;
  }

  /** Writes a decision into the log. Never rejects. */
  async decide(decision: ReplayDecision): Promise<DecisionOutcome> {
    if (this.#isDeciding) return refused('another decision is being written');
    this.#isDeciding = true;
    const stop = new AbortController();
    const giveUp = (): void => stop.abort(new Error('the log did not commit in time'));
    const stopTimer = after(this.#options.clock, decisionTimeoutMs, giveUp);
    try {
      return await this.#decide(decision, stop.signal);
    } catch (thrown) {
      endOnAssertion(thrown);
      return { outcome: 'unknown', reason: messageOf(thrown) };
    } finally {
      stopTimer();
      this.#isDeciding = false;
    }
  }

  async #decide(decision: ReplayDecision, signal: AbortSignal): Promise<DecisionOutcome> {
    const { raft, ledger, decisions, role, serverId, version, clock } = this.#options;
    const { term, lastIndex } = raft.status;
    // An earlier decision that is not committed yet would have the same GTID.
    await ledger.caughtUpTo(lastIndex, { signal });
    await decisions.update();
    if (raft.status.role !== 'leader' || raft.status.term !== term)
      return refused('the leader has changed; try again');
    const gtid = decisions.next;
    if (role() === 'primary') await this.#commitOnPrimary(decision, gtid);
    else if (followingRoles.includes(role()) && raft.status.lastIndex === lastIndex) {
      const serverVersion = versionNumber(version);
      const writer = { gtid, serverId, serverVersion, wallMs: clock.wallMs() };
      raft.propose([decisionPayload(decision, writer)]);
    } else return refused(`the leader's MySQL is changing its role (${role()}); try again`);
    await ledger.caughtUpTo(raft.status.lastIndex, { signal });
    const logged = await this.decisionAbout(decision.gtid);
    return logged !== null && decisionStatement(logged) === decisionStatement(decision)
      ? { outcome: 'decided', reason: '' }
      : { outcome: 'unknown', reason: 'the leader has changed meanwhile' };
  }

  /** A primary must have every transaction of the log, so it has to write this one itself. */
  async #commitOnPrimary(decision: ReplayDecision, gtid: Gtid): Promise<void> {
    const connection = this.#options.connect();
    const timeoutMs = decisionTimeoutMs;
    try {
      await connection.query('SET gtid_next = ?', { values: [formatGtid(gtid)], timeoutMs });
      await connection.query(decisionStatement(decision), { timeoutMs });
    } finally {
      connection.close();
    }
  }
}

function refused(reason: string): DecisionOutcome {
  return { outcome: 'refused', reason };
}
