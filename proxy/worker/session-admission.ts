import type { SqlDialect } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { AccountSettings } from '../core/admission/account-settings.ts';
import { admissionStep } from '../core/admission/admission-step.ts';
import { type CommandWeight, weightOf } from '../core/admission/command-weight.ts';
import { type NextCommand, OpenTransaction } from '../core/admission/open-transaction.ts';
import { needsSpace } from '../core/admission/space-need.ts';
import { SessionStaleness } from '../core/admission/stale-choice.ts';
import type { ProxyClientError } from '../core/client-error.ts';
import type { Admission, AdmissionVerdict } from '../core/session-types.ts';
import type { StatementKind } from '../core/statement-kind.ts';
import type { StepAnswer } from '../core/transaction-steps.ts';
import type { Run } from '../core/wire/wire-cutter.ts';
import type { AccountQueue, HeldSession } from './account-queue.ts';
import type { Backend } from './backend.ts';
import type { SessionHost } from './session-host.ts';

/** A statement that is still running this long after `KILL QUERY` gets another one. */
const killAgainMs = 1000;

type Decision = 'pass' | 'wait' | ProxyClientError;

/** The parts of a session that admission control uses. */
export interface AdmittedSession extends HeldSession {
  readonly server: () => Backend | null;
  readonly login: () => { readonly user: string; readonly connectionId: number | null };
}

/** A statement of an account with settings, while the server has it. */
interface TimedStatement {
  readonly account: AccountQueue;
  readonly isProbe: boolean;
  killAtMs: number;
  hasTimedOut: boolean;
}

/**
 * Applies freshness and the limits of its account to one session. Only the node whose own server
 * serves the session does so: all sessions of a server meet there.
 */
export class SessionAdmission implements Admission {
  readonly #session: AdmittedSession;
  readonly #host: Pick<SessionHost, 'admission' | 'gate'>;
  #staleness = new SessionStaleness();
  readonly #transaction = new OpenTransaction();
  /** Requests to the main thread that the next command must wait for. */
  #requests = 0;
  /** When the command that waits arrived; null if none waits. */
  #arrivedAtMs: number | null = null;
  #queue: AccountQueue | null = null;
  /** The account in whose `running` limit this session holds a slot. */
  #slot: AccountQueue | null = null;
  #statement: TimedStatement | null = null;
  #isCutDecided = false;

  constructor(session: AdmittedSession, host: Pick<SessionHost, 'admission' | 'gate'>) {
    this.#session = session;
    this.#host = host;
  }

  /** The settings are read while the login goes on, so that they hold from the first command. */
  loginStarted(): void {
    this.#staleness = new SessionStaleness();
    const server = this.#session.server();
    // A connection that looks the user up gets the settings with that.
    if (server?.isLocal !== true || server.socket.login !== undefined) return;
    this.#requests += 1;
    this.#host.admission.readSettings(() => this.#requestDone());
  }

  /** The session has moved here, with this value of `@binraft_stale_ms`. */
  arrived(staleMs: number | null): void {
    this.#staleness = new SessionStaleness(staleMs);
  }

  admit(
    run: Run,
    text: Uint8Array | null,
    kind: () => StatementKind,
    dialect: SqlDialect,
  ): AdmissionVerdict {
    if (this.#requests > 0) return 'wait';
    return this.#session.server()?.isLocal === true
      ? this.#decide(run, text, kind, dialect)
      : 'pass';
  }

  answered(answer: Omit<StepAnswer, 'isAnswered'>, kind: StatementKind): void {
    const statement = this.#endStatement();
    if (statement?.hasTimedOut === false) statement.account.share.countStatement('inTime');
    this.#transaction.answered(answer, kind);
    if (this.#staleness.answered(answer)) this.#transaction.doubt();
    if (this.#transaction.isAdmitted) return;
    this.#slot?.releaseSlot();
    this.#slot = null;
  }

  /** Whether a drill wants the connection cut in place of the answer that has just come. */
  cutsAnswer(): boolean {
    if (this.#slot === null || this.#isCutDecided) return false;
    const share = this.#slot.settings.drill?.cutAfterCommit;
    const { connectionId, user } = this.#session.login();
    if (share === undefined || connectionId === null) return false;
    const { admission } = this.#host;
    if (this.#session.server()?.isLocalPrimary !== true) return false;
    if (!admission.hasCommitted(connectionId)) return false;
    this.#isCutDecided = true;
    return admission.isCutDue(user, share);
  }

  /** Checks the deadlines. `nowMs` is the time of this sweep. */
  sweep(nowMs: number): void {
    if (this.#arrivedAtMs !== null) this.#session.retry();
    const statement = this.#statement;
    if (statement === null || nowMs < statement.killAtMs || this.#requests > 0) return;
    if (!statement.hasTimedOut) statement.account.share.countStatement('timedOut');
    statement.hasTimedOut = true;
    statement.killAtMs = nowMs + killAgainMs;
    // The statement may end by itself first. The next one waits, or the kill could strike it.
    this.#requests += 1;
    this.#killQuery(() => this.#requestDone());
  }

  /**
   * The session leaves its server. MySQL would go on with a statement whose client is gone, beyond
   * the limits of its account, so that statement is killed before its slot is given back.
   */
  release(): void {
    this.#decided('pass');
    const slot = this.#slot;
    this.#slot = null;
    const { running, statementTimeoutMs } = this.#endStatement()?.account.settings ?? {};
    if (running === undefined && statementTimeoutMs === undefined) slot?.releaseSlot();
    else this.#killQuery(() => slot?.releaseSlot());
  }

  #decide(
    run: Run,
    text: Uint8Array | null,
    kind: () => StatementKind,
    dialect: SqlDialect,
  ): Decision {
    const isReplica = this.#session.server()?.isLocalReplica === true;
    const refusal = isReplica ? this.#staleness.read(run, text, dialect) : null;
    if (refusal !== null) return refusal;
    if (!isReplica && this.#host.gate.isDiskFull && needsSpace(kind(), text, dialect))
      return this.#decided({ code: 'PROXY_DISK_FULL' });
    const account = this.#host.admission.accountOf(this.#session.login().user);
    if (account !== undefined || this.#staleness.isChosen)
      return this.#weigh(
        weightOf(run, text, dialect),
        { kind: kind(), text, isWhole: run.isLast },
        account,
      );
    this.#transaction.startWork();
    return this.#decided('pass');
  }

  #weigh(weight: CommandWeight, command: NextCommand, account?: AccountQueue): Decision {
    if (weight === 'free') {
      // It may be a COMMIT after a comment, which `completion_type` turns into a chain.
      if (command.kind === 'other') this.#transaction.doubt();
      return 'pass';
    }
    const need = this.#transaction.needOf(command);
    // A lookup waits for freshness and for nothing else.
    const verdict =
      need === 'nothing'
        ? 'pass'
        : this.#applyLimits(need === 'freshness' ? 'lookup' : weight, account);
    if (verdict !== 'pass' || weight === 'lookup') return verdict;
    this.#transaction.startWork();
    if (account !== undefined) this.#enter(account, weight);
    return 'pass';
  }

  #applyLimits(weight: Exclude<CommandWeight, 'free'>, account?: AccountQueue): Decision {
    const { admission, gate } = this.#host;
    const nowMs = admission.readNowMs();
    const isReplica = this.#session.server()?.isLocalReplica === true;
    this.#arrivedAtMs ??= nowMs;
    const step = admissionStep({
      weight,
      arrivedAtMs: this.#arrivedAtMs,
      nowMs,
      settings: this.#settingsOf(account),
      freshAsOfMs: isReplica ? gate.freshAsOfMs : Number.POSITIVE_INFINITY,
      isBreakerBlocking: account?.share.isBreakerBlocking ?? false,
      takeSlot: () => account === undefined || this.#takeSlot(account),
    });
    if (step.kind === 'pass') return this.#decided('pass');
    if (step.kind === 'refuse') {
      account?.share.countRefused(step.reason);
      return this.#decided(step.error);
    }
    if (step.cause === 'freshness') admission.awaitFreshness(this.#session);
    this.#waitIn(step.cause === 'slot' ? (account ?? null) : null);
    return 'wait';
  }

  #settingsOf(account?: AccountQueue): AccountSettings {
    const settings = account?.settings ?? {};
    const staleMs = this.#staleness.boundWith(settings.staleMs);
    return staleMs === undefined ? settings : { ...settings, staleMs };
  }

  #takeSlot(account: AccountQueue): boolean {
    if (this.#slot === null && account.takeSlot(this.#session)) this.#slot = account;
    return this.#slot !== null;
  }

  /** A transaction that began before its account had settings counts from its next statement. */
  #enter(account: AccountQueue, weight: CommandWeight): void {
    if (this.#slot === null) account.share.takeSlot(Number.POSITIVE_INFINITY);
    this.#slot ??= account;
    if (weight === 'work') this.#time(account);
  }

  #waitIn(queue: AccountQueue | null): void {
    if (queue !== this.#queue) this.#queue?.leave(this.#session);
    this.#queue = queue;
    queue?.join(this.#session, this.#host.admission.readNowMs());
  }

  /** The command waits no longer. */
  #decided(verdict: Decision): Decision {
    if (this.#arrivedAtMs === null) return verdict;
    this.#arrivedAtMs = null;
    this.#waitIn(null);
    this.#host.admission.forget(this.#session);
    return verdict;
  }

  #time(account: AccountQueue): void {
    const { statementTimeoutMs = Number.POSITIVE_INFINITY } = account.settings;
    const isProbe = account.share.breaker === 'probing';
    if (isProbe) account.share.countProbe(1);
    const killAtMs = this.#host.admission.readNowMs() + statementTimeoutMs;
    this.#statement = { account, isProbe, killAtMs, hasTimedOut: false };
  }

  #endStatement(): TimedStatement | null {
    const statement = this.#statement;
    this.#statement = null;
    this.#isCutDecided = false;
    if (statement?.isProbe === true) statement.account.share.countProbe(-1);
    return statement;
  }

  #killQuery(onDone: () => void): void {
    const { connectionId } = this.#session.login();
    if (connectionId === null) onDone();
    else this.#host.admission.killQuery(connectionId, onDone);
  }

  #requestDone(): void {
    this.#requests -= 1;
    this.#session.retry();
  }
}
