import { type AuditBatch, type AuditRecord, auditLines } from '../../base/audit-record.ts';
import type { FoundTransaction } from '../../mysql-bridge/formats/sql/found-transaction.ts';
import type { AuditEvent, AuditListener } from '../core/audit/audit-event.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { AuditSettings } from '../options.ts';
import { type AuditedAction, recordAfterLookup, recordOf } from './audit-records.ts';
import { accessOf, isForwarding } from './binding.ts';
import { type Arrival, peerOf } from './session-client.ts';

export interface WorkerAuditOptions extends AuditSettings {
  readonly wallMs: () => number;
  readonly findTransaction: (gtid: string) => Promise<FoundTransaction>;
  readonly post: (batch: AuditBatch) => void;
}

interface RecordedSession {
  readonly id: number;
  readonly port: AuditRecord['port'];
  readonly client: string;
  user(): string;
  running(): readonly AuditEvent[];
}

/** A command under way, or an event that waits for a lookup in the log. */
interface OpenAction {
  readonly action: AuditedAction;
  events(): readonly AuditEvent[];
  /** Its lines with an unknown outcome; null until it has run long enough to need them. */
  lines: string | null;
}

/** A batch is sent before the next sweep once it has so many characters. */
const batchLengthMax = 256 * 1024;
const runningLengthMax = 1024 * 1024;
/** An ordinary statement counts as running after this time, and a change at once. */
const runningAfterMs = 500;
const lookupsMax = 10_000;
/** MySQL cuts a longer login name to this many characters. */
const userLengthMax = 32;

/**
 * Collects the audit records of a worker's sessions, and sends them to the main thread in batches.
 * No session ever waits for it.
 */
export class WorkerAudit {
  readonly #options: WorkerAuditOptions;
  readonly #chosen: ReadonlySet<string> | 'all';
  /** Makes the ids of sessions differ from those before a restart. */
  readonly #idPrefix: string;
  readonly #commands = new Map<RecordedSession, OpenAction>();
  readonly #lookups = new Set<OpenAction>();
  #lines = '';
  #count = 0;
  #lost = 0;
  #isRunningChanged = false;

  constructor(options: WorkerAuditOptions) {
    const { everyStatementOf } = options;
    this.#options = options;
    this.#chosen = everyStatementOf === 'all' ? 'all' : new Set(everyStatementOf);
    this.#idPrefix = Math.round(options.wallMs()).toString(36);
  }

  /** Undefined for a session that the proxy of another node forwards, and records itself. */
  listenerFor(
    id: number,
    arrival: Arrival,
    machine: () => Pick<SessionMachine, 'audit' | 'isLoggedIn' | 'login'>,
  ): AuditListener | undefined {
    const isRelayed = isForwarding(arrival.port) && arrival.origin?.isRelayed === true;
    if (isForwarding(arrival.port) && !isRelayed) return undefined;
    const session: RecordedSession = {
      id,
      port: isRelayed ? 'binlog' : accessOf(arrival.port),
      client: peerOf(arrival),
      user: () => machine().login.user,
      running: () => machine().audit?.running ?? [],
    };
    return {
      recordsAllOf: (user) => this.#chosen === 'all' || this.#chosen.has(accountOf(user)),
      began: () => {
        const open = { action: this.#actionOf(session), events: session.running, lines: null };
        this.#commands.set(session, open);
      },
      changeSent: () => {
        const open = this.#commands.get(session);
        if (open !== undefined) this.#markRunning(open);
        this.#flush();
      },
      ended: (events, lost) => {
        // The binlog port has recorded the first login.
        this.#ended(session, isRelayed && !machine().isLoggedIn ? [] : events, lost);
      },
    };
  }

  sweep(): void {
    const dueMs = this.#options.wallMs() - runningAfterMs;
    for (const open of this.#commands.values())
      if (open.lines === null && open.action.timeMs <= dueMs) this.#markRunning(open);
    this.#flush();
  }

  /** Records what is still open, because the worker ends. */
  close(): void {
    for (const session of this.#commands.keys()) this.#ended(session, session.running(), 0);
    for (const open of this.#lookups) this.#resolve(open, null);
    this.#flush();
  }

  #actionOf(session: RecordedSession, timeMs = this.#options.wallMs()): AuditedAction {
    const { client, id, port } = session;
    const account = accountOf(session.user()) || null;
    return { timeMs, port, session: `${this.#idPrefix}-${id}`, account, client };
  }

  #ended(session: RecordedSession, events: readonly AuditEvent[], lost: number): void {
    const open = this.#commands.get(session);
    const wasRunning = Boolean(open?.lines);
    this.#commands.delete(session);
    this.#isRunningChanged ||= wasRunning;
    this.#lost += lost;
    for (const event of events) {
      // The server may have chosen another account than the client has named.
      const action = this.#actionOf(session, open?.action.timeMs);
      if (event.doubt === undefined || event.gtid === undefined) this.#add(recordOf(action, event));
      else this.#queueLookup(action, event);
    }
    if (wasRunning || this.#lines.length >= batchLengthMax) this.#flush();
  }

  #queueLookup(action: AuditedAction, event: AuditEvent): void {
    if (this.#lookups.size >= lookupsMax) {
      this.#add(recordAfterLookup(action, event, null));
      return;
    }
    const open: OpenAction = { action, events: () => [event], lines: null };
    this.#lookups.add(open);
    if (event.isUnread === true || event.kind === 'change') this.#markRunning(open);
    if (this.#lookups.size === 1) void this.#lookUpAll();
  }

  /** One lookup at a time keeps the order of the records, and the load on the main thread low. */
  async #lookUpAll(): Promise<void> {
    for (const open of this.#lookups) {
      const found = await this.#options.findTransaction(open.events()[0]?.gtid ?? '');
      if (this.#lookups.has(open)) this.#resolve(open, found);
      this.#flush();
    }
  }

  #resolve(open: OpenAction, found: FoundTransaction): void {
    this.#lookups.delete(open);
    this.#isRunningChanged ||= Boolean(open.lines);
    for (const event of open.events()) this.#add(recordAfterLookup(open.action, event, found));
  }

  #markRunning(open: OpenAction): void {
    let lines = '';
    for (const event of open.events()) {
      const record = recordAfterLookup(open.action, event, null);
      if (record !== null && lines.length < runningLengthMax)
        lines += auditLines(this.#options.node, record);
    }
    open.lines = lines;
    this.#isRunningChanged ||= lines !== '';
  }

  #add(record: AuditRecord | null): void {
    if (record === null) return;
    this.#lines += auditLines(this.#options.node, record);
    this.#count += 1;
  }

  #flush(): void {
    if (this.#count === 0 && this.#lost === 0 && !this.#isRunningChanged) return;
    const running = this.#isRunningChanged ? this.#runningLines() : null;
    this.#options.post({ lines: this.#lines, count: this.#count, lost: this.#lost, running });
    this.#lines = '';
    this.#count = 0;
    this.#lost = 0;
    this.#isRunningChanged = false;
  }

  #runningLines(): string {
    let running = '';
    for (const { lines } of [...this.#commands.values(), ...this.#lookups])
      if (running.length < runningLengthMax) running += lines ?? '';
    return running;
  }
}

function accountOf(user: string): string {
  return user.length <= userLengthMax ? user : [...user].slice(0, userLengthMax).join('');
}
