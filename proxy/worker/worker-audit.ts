import type { AuditBatch, AuditRecord } from '../../base/audit-record.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type {
  CommittedStatement,
  StatementBatch,
} from '../../mysql-bridge/formats/sql/committed-statement.ts';
import type { AuditedEnd, AuditListener } from '../core/audit/audit-event.ts';
import { needsLog, reconciled } from '../core/audit/logged-changes.ts';
import type { AuditSettings } from '../options.ts';
import type { SharedServedIds } from '../shared-served-ids.ts';
import { AuditBatches } from './audit-batches.ts';
import { type AuditedAction, recordOf } from './audit-records.ts';
import { accessOf, isForwarding } from './binding.ts';
import type { LogWindow, SeenRange } from './log-window.ts';
import { accountOf, RecordedSession, type SessionView } from './recorded-session.ts';
import { type Arrival, peerOf } from './session-client.ts';
import { UnclaimedChanges } from './unclaimed-changes.ts';

export interface WorkerAuditOptions extends AuditSettings {
  readonly servedIds: SharedServedIds;
  /** Only one worker records the changes that have come through no port. */
  readonly recordsUnserved: boolean;
  readonly wallMs: () => number;
  readonly monotonicMs: () => number;
  readonly commitIndex: () => number;
  readonly post: (batch: AuditBatch) => void;
}

/** A login or a command under way. */
interface RunningWork {
  readonly timeMs: number;
  readonly window: LogWindow | null;
  /** When it gets lines for the case that the node dies; null once it has them. */
  dueMs: number | null;
}

/** Work that is over, and waits for the Raft log or for earlier work of its session. */
interface EndedWork {
  readonly action: AuditedAction;
  readonly end: AuditedEnd;
  /** Null if there is nothing to wait for. */
  readonly window: LogWindow | null;
  /** The log cannot be asked, although the command may have committed something unseen. */
  readonly isBlind: boolean;
  readonly dueMs: number;
}

/** An ordinary statement counts as running after this time, and a change at once. */
const runningAfterMs = 500;
/** A node whose log is further behind records its doubts as `unread`. */
const waitMsMax = scaledDeadline(30_000);
const waitingMax = 20_000;
const unfinishedMax = 1000;

/**
 * Collects the audit records of a worker's sessions, and completes them from the Raft log. No
 * session ever waits for it.
 */
export class WorkerAudit {
  readonly servedIds: SharedServedIds;
  readonly #options: WorkerAuditOptions;
  readonly #batches: AuditBatches;
  readonly #chosen: ReadonlySet<string> | 'all';
  /** Makes the ids of sessions differ from those before a restart. */
  readonly #idPrefix: string;
  readonly #running = new Map<RecordedSession, RunningWork>();
  /** The records of a session keep their order. */
  readonly #waiting = new Map<RecordedSession, EndedWork[]>();
  #waitingCount = 0;
  /** The latest commands that are recorded, although the log may still bring their statements. */
  readonly #unfinished = new Map<LogWindow, AuditedAction>();
  readonly #unclaimed: UnclaimedChanges;
  #seen: SeenRange = { after: 0, upTo: 0 };

  constructor(options: WorkerAuditOptions) {
    const { everyStatementOf, node, post } = options;
    this.servedIds = options.servedIds;
    this.#options = options;
    this.#batches = new AuditBatches(node, post);
    this.#unclaimed = new UnclaimedChanges(options);
    this.#chosen = everyStatementOf === 'all' ? 'all' : new Set(everyStatementOf);
    this.#idPrefix = Math.round(options.wallMs()).toString(36);
  }

  get isWaiting(): boolean {
    return this.#waitingCount > 0;
  }

  /** Nothing needs a sweep. */
  get isIdle(): boolean {
    return !this.isWaiting && !this.#unclaimed.isHolding;
  }

  /** Undefined for a session that the proxy of another node forwards, and records itself. */
  listenerFor(id: number, arrival: Arrival, view: SessionView): AuditListener | undefined {
    const isRelayed = isForwarding(arrival.port) && arrival.origin.isRelayed === true;
    if (isForwarding(arrival.port) && !isRelayed) return undefined;
    const port = isRelayed ? 'binlog' : accessOf(arrival.port);
    const who = { port, session: `${this.#idPrefix}-${id}`, client: peerOf(arrival) } as const;
    const session = new RecordedSession(who, view);
    return {
      recordsAllOf: (user) => this.#chosen === 'all' || this.#chosen.has(accountOf(user)),
      began: () => this.#begin(session),
      changeSent: () => {
        this.#markRunning(session);
        this.#batches.flush();
      },
      ended: (end) => {
        // The binlog port records the first login, and the end.
        const isPorts = !view.machine().isLoggedIn || end.events[0]?.kind === 'logout';
        this.#end(session, isRelayed && isPorts ? { events: [] } : end);
        this.#batches.flushIfDue();
      },
    };
  }

  /** Takes the next part of the Raft log. */
  followStatements({ after, statements, upTo }: StatementBatch): void {
    this.#seen = { after: after === this.#seen.upTo ? this.#seen.after : after, upTo };
    if (statements.length > 0) this.#distribute(statements);
    this.#recordWaiting(Number.NEGATIVE_INFINITY);
    this.#batches.flush();
  }

  sweep(): void {
    const nowMs = this.#options.monotonicMs();
    for (const [session, { dueMs }] of this.#running)
      if (dueMs !== null && dueMs <= nowMs) this.#markRunning(session);
    this.#recordWaiting(nowMs);
    for (const record of this.#unclaimed.sweep()) this.#batches.add(record);
    this.#batches.flush();
  }

  /** Records what is still open, because the worker ends. */
  close(): void {
    for (const session of this.#running.keys()) this.#end(session, session.running);
    this.#recordWaiting(Number.POSITIVE_INFINITY);
    this.sweep();
  }

  #begin(session: RecordedSession): void {
    const { commitIndex, monotonicMs, wallMs } = this.#options;
    const window = session.mayCommit ? session.openWindow(commitIndex()) : null;
    this.#running.set(session, { timeMs: wallMs(), window, dueMs: monotonicMs() + runningAfterMs });
  }

  #end(session: RecordedSession, end: AuditedEnd): void {
    const { commitIndex, monotonicMs, wallMs } = this.#options;
    const running = this.#running.get(session);
    this.#running.delete(session);
    if (running?.dueMs === null) this.#batches.setRunning(running, []);
    this.#batches.lose(end.lost ?? 0);
    const isOpen = session.mayCommit && needsLog(end);
    if (!isOpen && end.events.length === 0) return;
    const window = isOpen ? (running?.window ?? null) : null;
    window?.close(session.logIndex(commitIndex()), { isAbandoned: end.isAbandoned === true });
    const action = session.actionOf(end, running?.timeMs ?? wallMs());
    const dueMs = monotonicMs() + waitMsMax;
    this.#queue(session, { action, end, window, isBlind: isOpen && window === null, dueMs });
  }

  #queue(session: RecordedSession, work: EndedWork): void {
    const queue = this.#waiting.get(session) ?? [];
    if (queue.length === 0 && work.window?.state(this.#seen) !== 'waiting') {
      this.#record(work);
      return;
    }
    queue.push(work);
    this.#waiting.set(session, queue);
    this.#waitingCount += 1;
    // A call of a procedure is seldom a change, and would rewrite the state file each time.
    const isChange = work.end.events.some(({ isUnread, kind }) => kind === 'change' || isUnread);
    if (isChange) this.#batches.setRunning(work, this.#recordsOf(work));
    if (this.#waitingCount > waitingMax) this.#recordWaiting(Number.POSITIVE_INFINITY);
  }

  /** Records the work that has what it waits for, and that which is due by this time. */
  #recordWaiting(nowMs: number): void {
    const waits = ({ dueMs, window }: EndedWork): boolean =>
      dueMs > nowMs && window?.state(this.#seen) === 'waiting';
    for (const [session, queue] of this.#waiting) {
      const at = queue.findIndex(waits);
      const ready = queue.splice(0, at === -1 ? queue.length : at);
      if (queue.length === 0) this.#waiting.delete(session);
      this.#waitingCount -= ready.length;
      for (const work of ready) this.#record(work);
    }
  }

  #record(work: EndedWork): void {
    const { action, end, window } = work;
    this.#batches.setRunning(work, []);
    for (const record of this.#recordsOf(work)) this.#batches.add(record);
    if (window === null) return;
    // What the log brings from now on is recorded by itself.
    if (end.isAbandoned !== true && window.state(this.#seen) !== 'waiting') return;
    window.events.length = 0;
    this.#unfinished.set(window, action);
    const [oldest] = this.#unfinished.keys();
    if (this.#unfinished.size <= unfinishedMax || oldest === undefined) return;
    this.#unfinished.delete(oldest);
    this.servedIds.giveUp(oldest.start, oldest.start.after);
  }

  #recordsOf({ action, end, isBlind, window }: Omit<EndedWork, 'dueMs'>): readonly AuditRecord[] {
    // The server may go on with the command for longer than this node runs.
    const mayGoOn = end.isAbandoned && end.events.some(({ outcome }) => outcome === 'unknown');
    const isRead = (window?.state(this.#seen) ?? 'complete') === 'complete';
    const isComplete = !isBlind && isRead && !(window !== null && mayGoOn);
    const events = reconciled(end, window?.events ?? [], { isComplete });
    return events.map((event) => recordOf(action, event));
  }

  #markRunning(session: RecordedSession): void {
    const running = this.#running.get(session);
    if (running === undefined) return;
    const end = session.running;
    const action = session.actionOf(end, running.timeMs);
    running.dueMs = null;
    const work = { action, end, window: running.window, isBlind: session.mayCommit };
    this.#batches.setRunning(running, this.#recordsOf(work));
  }

  #distribute(statements: readonly CommittedStatement[]): void {
    const byConnection = Map.groupBy(statements, ({ connectionId }) => connectionId);
    const takes = (window: LogWindow | null): boolean =>
      window?.take(byConnection.get(window.connectionId) ?? []) === true;
    for (const [session, { window }] of this.#running)
      if (takes(window)) this.#markRunning(session);
    for (const queue of this.#waiting.values()) for (const { window } of queue) takes(window);
    for (const [window, action] of this.#unfinished) {
      if (!takes(window)) continue;
      for (const event of window.events.splice(0)) this.#batches.add(recordOf(action, event));
    }
    if (!this.#options.recordsUnserved) return;
    for (const statement of statements) {
      const record = this.#unclaimed.take(statement);
      if (record !== null) this.#batches.add(record);
    }
  }
}
