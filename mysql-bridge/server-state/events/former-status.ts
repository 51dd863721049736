import type { EventName, EventStatement, EventStatus } from './event-statement.ts';

/** A row of `mysql.binraft_events`: the status that a primary saw for one version of an event. */
export interface RecordedEvent extends EventName {
  readonly status: EventStatus;
  /** Equal on all nodes, in whole seconds. */
  readonly lastAlteredMs: number;
}

/** An event in the data dictionary of this node's server. */
export interface ScheduledEvent extends RecordedEvent {
  readonly createdMs: number;
  /** When a one-time event is due; null for a recurring event. */
  readonly dueMs: number | null;
  /** When a recurring event is first due; null for a one-time event. */
  readonly startsMs: number | null;
  /** `user@host`, without quotes. */
  readonly definer: string;
  readonly clientCharacterSet: string;
  readonly connectionCollation: string;
}

/** What a new primary knows about the time before it. */
export interface EventHistory {
  readonly recorded: readonly RecordedEvent[];
  /** From the end of the log, newest first. */
  readonly statements: readonly EventStatement[];
  /** When the log's newest transaction was committed; null when the log holds none. */
  readonly lastCommitMs: number | null;
  readonly nowMs: number;
  /** Whether `lower_case_table_names` is set. */
  readonly ignoresSchemaCase: boolean;
}

export type EventTimes = Pick<EventHistory, 'lastCommitMs' | 'nowMs'>;

/**
 * `unknown`: neither the record nor the log tells the status. `overdue`: a one-time event that the
 * former primary may have started.
 */
export type FormerStatus = EventStatus | 'unknown' | 'overdue';

/**
 * Two statements in one second leave the same `LAST_ALTERED`. So a record is trusted without the
 * log only after the primary has had this long to correct it.
 */
const settleMs = 10_000;

/** The status that an event had on the former primary. Pure. */
export function formerStatus(event: ScheduledEvent, history: EventHistory): FormerStatus {
  const status = lastStatus(event, history);
  if (status !== 'ENABLED' || !mayHaveRun(event, history)) return status;
  // The scheduler disables a one-time event after its run, and logs no statement for that.
  return currentRecord(event, history)?.status === 'DISABLED' ? 'DISABLED' : 'overdue';
}

/**
 * Whether the former primary may have done a run of this recurring event that is still to come by
 * this node's clock. MySQL chooses the first run after the current second, or the very first run
 * within it. A run that changed anything has left a transaction at or after its time. Pure.
 */
export function wouldRepeatRun(
  { startsMs, status }: ScheduledEvent,
  { lastCommitMs, nowMs }: EventTimes,
): boolean {
  if (startsMs === null || lastCommitMs === null || status !== 'REPLICA_SIDE_DISABLED')
    return false;
  const secondMs = nowMs - (nowMs % 1000);
  const nextRunMs = startsMs >= secondMs ? startsMs : secondMs + 1000;
  return nextRunMs <= lastCommitMs;
}

/** From what time on the log's statements are needed for these events; null when none are. Pure. */
export function statementsNeededSince(
  events: readonly ScheduledEvent[],
  history: Omit<EventHistory, 'statements'>,
): number | null {
  const { lastCommitMs } = history;
  if (lastCommitMs === null) return null;
  const recentMs = lastCommitMs - settleMs;
  const times = events.flatMap((event) => {
    if (event.status !== 'REPLICA_SIDE_DISABLED') return [];
    const current = currentRecord(event, history);
    if (current !== undefined && current.lastAlteredMs < recentMs) return [];
    const record = history.recorded.find((candidate) => isSameEvent(candidate, event, history));
    return [record === undefined ? event.createdMs : event.lastAlteredMs - settleMs];
  });
  return times.length === 0 ? null : times.reduce((left, right) => Math.min(left, right), recentMs);
}

function lastStatus(event: ScheduledEvent, history: EventHistory): EventStatus | 'unknown' {
  // An event with another status was last changed on this server, or on its snapshot's source.
  if (event.status !== 'REPLICA_SIDE_DISABLED') return event.status;
  let name: EventName | null = null;
  for (const { before, after, status } of history.statements) {
    if (!isSameEvent(after, name ?? event, history)) continue;
    if (status !== null) return status;
    name = before;
  }
  if (name === null) return currentRecord(event, history)?.status ?? 'unknown';
  // The newest statements changed something else, so an older record still has the status.
  const formerName = name;
  const record =
    currentRecord(event, history) ??
    history.recorded.find((candidate) => isSameEvent(candidate, formerName, history));
  return record?.status ?? 'unknown';
}

function currentRecord(
  event: ScheduledEvent,
  history: Omit<EventHistory, 'statements'>,
): RecordedEvent | undefined {
  return history.recorded.find(
    (record) => record.lastAlteredMs === event.lastAlteredMs && isSameEvent(record, event, history),
  );
}

/**
 * A run of a one-time event that changed anything has left a transaction at or after its time. An
 * empty log, as in a restored cluster, rules out no run before now.
 */
function mayHaveRun({ dueMs }: ScheduledEvent, { lastCommitMs, nowMs }: EventHistory): boolean {
  return dueMs !== null && dueMs <= (lastCommitMs ?? nowMs);
}

/** MySQL compares the names of events without regard to case and accents. */
const eventNames = new Intl.Collator('en', { sensitivity: 'base' });

function isSameEvent(
  left: EventName,
  right: EventName,
  { ignoresSchemaCase }: Pick<EventHistory, 'ignoresSchemaCase'>,
): boolean {
  const isSameSchema = ignoresSchemaCase
    ? left.schema.toLowerCase() === right.schema.toLowerCase()
    : left.schema === right.schema;
  return isSameSchema && eventNames.compare(left.name, right.name) === 0;
}
