import { expect, test } from 'vitest';
import type {
  EventStatement,
  EventStatus,
} from '../../../../mysql-bridge/server-state/events/event-statement.ts';
import {
  type EventHistory,
  formerStatus,
  type RecordedEvent,
  type ScheduledEvent,
  statementsNeededSince,
  wouldRepeatRun,
} from '../../../../mysql-bridge/server-state/events/former-status.ts';

const event: ScheduledEvent = {
  schema: 'shop',
  name: 'tidy',
  status: 'REPLICA_SIDE_DISABLED',
  createdMs: 100_000,
  lastAlteredMs: 200_000,
  dueMs: null,
  startsMs: 100_000,
  definer: 'shop@%',
  clientCharacterSet: 'utf8mb4',
  connectionCollation: 'utf8mb4_bin',
};

function history(parts: Partial<EventHistory>): EventHistory {
  const times = { lastCommitMs: 300_000, nowMs: 400_000 };
  return { recorded: [], statements: [], ignoresSchemaCase: false, ...times, ...parts };
}

function record(status: EventStatus, parts: Partial<RecordedEvent> = {}): RecordedEvent {
  return { ...event, status, ...parts };
}

function statement(status: EventStatus | null, from = 'tidy', to = from): EventStatement {
  return { before: { schema: 'shop', name: from }, after: { schema: 'shop', name: to }, status };
}

test('a record counts only for the version of the event that it was written for', () => {
  const older = record('ENABLED', { lastAlteredMs: 199_000 });

  expect(formerStatus(event, history({ recorded: [record('ENABLED')] }))).toBe('ENABLED');
  expect(formerStatus(event, history({ recorded: [older] }))).toBe('unknown');
});

test('the newest statement with a status wins over the record', () => {
  const statements = [
    statement('ENABLED', 'other'),
    statement(null),
    statement('DISABLED', 'TIDY'),
    statement('ENABLED'),
  ];

  expect(formerStatus(event, history({ recorded: [record('ENABLED')], statements }))).toBe(
    'DISABLED',
  );
});

test('a renamed event keeps the status of its former name', () => {
  const recorded = [
    record('DISABLED', { lastAlteredMs: 1000 }),
    record('ENABLED', { name: 'old', lastAlteredMs: 1000 }),
  ];
  const statements = [statement(null, 'old', 'tidy'), statement('DISABLED')];

  expect(formerStatus(event, history({ recorded, statements }))).toBe('ENABLED');
});

test('the case of a schema counts unless the server ignores it', () => {
  const name = { schema: 'Shop', name: 'tidy' };
  const statements = [{ before: name, after: name, status: 'ENABLED' as const }];

  expect(formerStatus(event, history({ statements }))).toBe('unknown');
  expect(formerStatus(event, history({ statements, ignoresSchemaCase: true }))).toBe('ENABLED');
});

test('the status of an event that was last changed on this server stands', () => {
  const own = { ...event, status: 'DISABLED' as const };

  expect(formerStatus(own, history({ recorded: [record('ENABLED')] }))).toBe('DISABLED');
});

test('a one-time event is resumed only if it cannot have run', () => {
  const recorded = [record('ENABLED')];
  const dueAt = (dueMs: number): ScheduledEvent => ({ ...event, dueMs });

  expect(formerStatus(dueAt(301_000), history({ recorded }))).toBe('ENABLED');
  expect(formerStatus(dueAt(300_000), history({ recorded }))).toBe('overdue');
  expect(formerStatus({ ...dueAt(300_000), status: 'ENABLED' }, history({}))).toBe('overdue');
  expect(formerStatus(dueAt(301_000), history({ recorded, lastCommitMs: null }))).toBe('overdue');
  expect(formerStatus(dueAt(401_000), history({ recorded, lastCommitMs: null }))).toBe('ENABLED');
  const finished = { recorded: [record('DISABLED')], statements: [statement('ENABLED')] };
  expect(formerStatus(dueAt(300_000), history(finished))).toBe('DISABLED');
});

test('the log is read only as far back as a record may be missing or out of date', () => {
  const since = (parts: Partial<EventHistory>): number | null =>
    statementsNeededSince([event], history(parts));

  expect(since({ recorded: [record('ENABLED')] })).toBeNull();
  expect(since({ recorded: [record('ENABLED')], lastCommitMs: 205_000 })).toBe(190_000);
  expect(since({ recorded: [record('ENABLED', { lastAlteredMs: 1000 })] })).toBe(190_000);
  expect(since({})).toBe(event.createdMs);
});

test.each([
  ['the clock is ahead of the last commit', {}, 300_600, false],
  ['both are in one second', {}, 300_100, false],
  ['the clock is behind', {}, 299_900, true],
  ['the first run was in this second', { startsMs: 300_000 }, 300_600, true],
  ['that second is over', { startsMs: 300_000 }, 301_000, false],
  ['the first run is after the last commit', { startsMs: 301_000 }, 200_000, false],
  ['the event runs once', { startsMs: null, dueMs: 250_000 }, 200_000, false],
  ['this server has disabled it', { status: 'DISABLED' }, 200_000, false],
] as const)('a recurring event waits only if a run could repeat: %s', (_, parts, nowMs, waits) => {
  expect(wouldRepeatRun({ ...event, ...parts }, { lastCommitMs: 300_500, nowMs })).toBe(waits);
});
