import { backgroundTasks } from '../../../base/background-tasks.ts';
import { fromUtf8 } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { readQueryStatus } from '../../formats/binlog/query-status.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import type { ReadableLog } from '../../replication/ledger/log-reader.ts';
import { quotedEventName } from '../../replication/review/running-event.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { EventCatalog } from './event-catalog.ts';
import { type EventStatement, type EventStatus, readEventStatement } from './event-statement.ts';
import {
  type EventHistory,
  type EventTimes,
  formerStatus,
  type RecordedEvent,
  type ScheduledEvent,
  statementsNeededSince,
  wouldRepeatRun,
} from './former-status.ts';
import { readBackwards } from './log-tail.ts';

export interface EventManagerParts extends CheckReporting {
  readonly connect: () => SqlConnection;
  readonly log: ReadableLog;
  /** The events, by `quotedEventName`, that have run a statement which had to be rolled back. */
  readonly rejected?: { has(name: string): boolean; delete(name: string): void } | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Clients wait at most this long for the events to be resumed. The rest continues in the
 * background.
 */
const resumeDeadlineMs = scaledDeadline(5000);
/** If the events must wait longer for this node's clock, the clients do not wait with them. */
const clockWaitMsMax = 1000;

const reasons = {
  unknown: 'it is not known whether it was enabled on the former primary',
  rejected: 'it ran a statement that had to be rolled back, and each run would cost a failover',
  overdue: 'it was due before the change of primary, and may have run already',
} as const;

/** Keeps the status of scheduled events for as long as this node's server is the primary. */
export class EventManager {
  readonly #check: RepeatedCheck;
  readonly #parts: EventManagerParts;
  readonly #catalog: EventCatalog;
  /** The log's end before this primary wrote anything. */
  #lastIndex: LogIndex = logIndex(0);
  /** The status of events that the server refused to alter, by `keyOf`, for the next primary. */
  readonly #owed = new Map<string, EventStatus>();
  #lastCommitMs: number | null = null;
  #hasWarned = false;
  #isResumed = false;
  #isStopped = false;
  /** The last attempt has found no event, and left no record. */
  #isKnownEmpty = false;
  #task: ScheduledTask | null = null;
  #lastFailure = '';

  constructor(parts: EventManagerParts) {
    this.#parts = parts;
    const { everyMs } = backgroundTasks.events;
    this.#check = new RepeatedCheck('the check of scheduled events', everyMs, parts);
    this.#catalog = new EventCatalog(parts.connect());
  }

  /** Opens the connection, and makes the server load its view of the events. */
  async prepare(): Promise<void> {
    await this.#catalog.events().catch(() => undefined);
  }

  /**
   * Gives replicated events their former status, and records every later change until `stop`.
   * Never rejects: what fails is logged and tried again.
   */
  async start(): Promise<void> {
    this.#lastIndex = this.#parts.log.status.commitIndex;
    const resumed = this.#attempt(() => this.#resume());
    void resumed.then(() => this.#keepRecording());
    await withinDeadline(resumed, resumeDeadlineMs, this.#parts.clock);
  }

  stop(): void {
    this.#isStopped = true;
    void this.#task?.stop();
    this.#catalog.close();
  }

  #keepRecording(): void {
    if (this.#isStopped) return;
    this.#task = schedule(this.#parts, 'events', {
      // Recording first would replace the former primary's records with the replica's status.
      run: () => this.#attempt(() => (this.#isResumed ? this.#record() : this.#resume())),
      isUrgent: () => !this.#isKnownEmpty,
      startsNow: true,
    });
  }

  async #attempt(work: () => Promise<void>): Promise<void> {
    try {
      await this.#check.run(work);
      this.#lastFailure = '';
    } catch (thrown) {
      const reason = messageOf(thrown);
      // The bridge reports a server that is gone, and stops this manager.
      if (codeOf(thrown) === 'MYSQL_NOT_RUNNING' || reason === this.#lastFailure) return;
      this.#lastFailure = reason;
      this.#parts.logger.warn('events-not-kept', { reason });
    }
  }

  async #resume(): Promise<void> {
    const events = await this.#catalog.events();
    if (events.length > 0) {
      if (!(await this.#awaitClock(events))) return;
      const history = await this.#history(events, await this.#times());
      for (const event of events) await this.#resumeOne(event, history);
    }
    this.#isResumed = true;
  }

  /** Waits until no run can repeat. Returns false if that takes too long for the clients. */
  async #awaitClock(events: readonly ScheduledEvent[]): Promise<boolean> {
    const times = await this.#times();
    if (!events.some((event) => wouldRepeatRun(event, times))) return true;
    const waitMs = 1000 * (Math.floor((times.lastCommitMs ?? 0) / 1000) + 1) - times.nowMs;
    if (waitMs <= clockWaitMsMax) {
      await this.#parts.clock.delay(waitMs);
      return this.#awaitClock(events);
    }
    if (!this.#hasWarned)
      this.#parts.logger.warn('events-wait', { seconds: Math.ceil(waitMs / 1000) });
    this.#hasWarned = true;
    return false;
  }

  async #resumeOne(event: ScheduledEvent, history: EventHistory): Promise<void> {
    const { logger, rejected } = this.#parts;
    const name = `${event.schema}.${event.name}`;
    const quoted = quotedEventName(event.schema, event.name);
    const former = rejected?.has(quoted) ? 'rejected' : formerStatus(event, history);
    if (former === 'unknown' || former === 'overdue' || former === 'rejected')
      logger.warn('event-left-off', { name, reason: reasons[former] });
    if (former === 'unknown' || former === 'REPLICA_SIDE_DISABLED' || former === event.status)
      return;
    const status = former === 'ENABLED' ? former : 'DISABLED';
    try {
      await this.#catalog.setStatus(event, status);
      rejected?.delete(quoted);
      logger.info('event-resumed', { name, status });
    } catch (thrown) {
      if (codeOf(thrown) !== 'MYSQL_STATEMENT_FAILED') throw thrown;
      this.#owed.set(keyOf(event), status);
      logger.warn('event-left-off', { name, reason: messageOf(thrown) });
    }
  }

  async #times(): Promise<EventTimes> {
    const { log, clock } = this.#parts;
    this.#lastCommitMs ??=
      (await readBackwards(log, this.#lastIndex).next()).value?.commitMs ?? null;
    return { lastCommitMs: this.#lastCommitMs, nowMs: clock.wallMs() };
  }

  async #history(events: readonly ScheduledEvent[], times: EventTimes): Promise<EventHistory> {
    const known = {
      ...times,
      recorded: await this.#catalog.records(),
      ignoresSchemaCase: await this.#catalog.ignoresSchemaCase(),
    };
    const sinceMs = statementsNeededSince(events, known);
    return { ...known, statements: sinceMs === null ? [] : await this.#statementsSince(sinceMs) };
  }

  async #statementsSince(sinceMs: number): Promise<readonly EventStatement[]> {
    const statements: EventStatement[] = [];
    for await (const { commitMs, query } of readBackwards(this.#parts.log, this.#lastIndex)) {
      if (commitMs < sinceMs) break;
      const statement = query === null ? null : await this.#eventStatementOf(query);
      if (statement !== null) statements.push(statement);
    }
    return statements;
  }

  async #eventStatementOf(query: QueryEvent): Promise<EventStatement | null> {
    if (!/EVENT/i.test(Buffer.from(query.statement).toString('latin1'))) return null;
    const { sqlMode, clientCollation, hasXid } = readQueryStatus(query.statusVariables);
    if (!hasXid) return null;
    const sql = await this.#catalog.decode(query.statement, clientCollation);
    return readEventStatement(sql, { schema: fromUtf8(query.schema), sqlMode });
  }

  /** Writes nothing while the records match the dictionary, as in a cluster without events. */
  async #record(): Promise<void> {
    this.#isKnownEmpty = false;
    const wanted = (await this.#catalog.events()).map((event) => ({
      ...event,
      status: this.#owed.get(keyOf(event)) ?? event.status,
    }));
    const recorded = await this.#catalog.records();
    const removed = without(recorded, wanted);
    const added = without(wanted, recorded);
    if (removed.length + added.length > 0) await this.#catalog.changeRecords({ removed, added });
    this.#isKnownEmpty = wanted.length === 0;
  }
}

/** Equal for two records of the same version of an event with the same status. */
function keyOf({ schema, name, status, lastAlteredMs }: RecordedEvent): string {
  return JSON.stringify([schema, name, status, lastAlteredMs]);
}

function without(
  records: readonly RecordedEvent[],
  others: readonly RecordedEvent[],
): readonly RecordedEvent[] {
  const keys = new Set(others.map(keyOf));
  return records.filter((record) => !keys.has(keyOf(record)));
}
