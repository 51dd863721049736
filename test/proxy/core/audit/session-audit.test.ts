import { expect, test } from 'vitest';
import { Capability } from '../../../../mysql-bridge/formats/protocol/constants.ts';
import type { AuditEvent, AuditedEnd } from '../../../../proxy/core/audit/audit-event.ts';
import type { SessionMachineOptions } from '../../../../proxy/core/session-types.ts';
import { SessionUnderTest } from '../session-under-test.ts';
import { greeting, modern, query, Response } from '../wire.ts';

// The outcomes of commands whose sessions end. integration/audit-statements has the rest.

function audited(options: Partial<SessionMachineOptions> = {}) {
  const events: AuditEvent[] = [];
  const audit = {
    recordsAllOf: () => true,
    began: () => undefined,
    changeSent: () => undefined,
    ended: (end: AuditedEnd) => events.push(...end.events),
  };
  const records = () =>
    events
      .filter(({ kind }) => kind !== 'logout')
      .map(({ text, outcome, error }) => [text, outcome, error]);
  return { options: { ...options, audit }, records, events };
}

const tracked = modern | Capability.sessionTrack;
const login = [null, 'ok', undefined];

test.each([
  ['DROP TABLE t', 'absent', 'failed', 'PROXY_NOT_EXECUTED'],
  ['DROP TABLE t', 'unknown', 'unknown', 'PROXY_OUTCOME_UNKNOWN'],
  ['DROP TABLE t', 'committed', 'unknown', 'PROXY_OUTCOME_UNKNOWN'],
  ['DELETE FROM t', 'committed', 'ok', undefined],
  ['COMMIT', 'committed', 'ok', undefined],
] as const)('%s, lost and %s in the log, is recorded as %s', (sql, verdict, outcome, error) => {
  const { options, records } = audited({ inquirer: () => 'this-node' });
  const session = SessionUnderTest.loggedIn(tracked, options);
  session.client(query(sql));
  session.step({ kind: 'server-lost' });
  expect(records()).toEqual([login]);
  session.step({ kind: 'verdict', verdict });
  expect(records()).toEqual([login, [sql, outcome, error]]);
});

test('an OK that was still held when the leader changed is not recorded as a success', () => {
  const { options, records } = audited();
  const session = SessionUnderTest.loggedIn(tracked, options);
  session.gate.mayLeave = false;
  session.client(query('DROP TABLE t'));
  session.server(new Response(tracked).ok().bytes);
  session.step({ kind: 'end', cause: 'moved' });
  expect(records()).toEqual([login, ['DROP TABLE t', 'unknown', 'PROXY_OUTCOME_UNKNOWN']]);
});

test('a command that is sent again after a switchover is recorded once', () => {
  const { options, records } = audited();
  const session = SessionUnderTest.loggedIn(tracked, options);
  session.client(query('DROP TABLE t'));
  session.step({ kind: 'left' });
  session.step({ kind: 'arrived', statementIds: [], backwardPrograms: [], hadWarnings: true });
  session.server(new Response(tracked).ok().bytes);
  expect(records()).toEqual([login, ['DROP TABLE t', 'ok', undefined]]);
});

test('a refused certificate is a failed login, and a health check is not', () => {
  const { options, records } = audited();
  for (const refusal of [null, 'PROXY_ACCESS_DENIED'] as const) {
    const session = new SessionUnderTest(options);
    session.server(greeting());
    session.machine.audit?.clientGone(refusal);
  }
  expect(records()).toEqual([[null, 'failed', 'PROXY_ACCESS_DENIED']]);
});

test('the end of a session is recorded once, and says whether its client has ended it', () => {
  const { options, events } = audited();
  const left = SessionUnderTest.loggedIn(tracked, options);
  left.machine.audit?.clientGone(null);
  const ended = SessionUnderTest.loggedIn(tracked, options);
  ended.step({ kind: 'end', cause: 'idle-timeout' });
  ended.machine.audit?.clientGone(null);
  expect(events.filter(({ kind }) => kind === 'logout')).toMatchObject([
    { outcome: 'ok' },
    { outcome: 'failed', error: 'PROXY_IDLE_TIMEOUT' },
  ]);
});

test('behind a node that does not tell the SQL mode, what depends on that mode is left out', () => {
  const { options, events } = audited();
  const session = SessionUnderTest.loggedIn(tracked, options);
  const run = (): void => {
    session.client(query('DELETE FROM "t"'));
    session.server(new Response(tracked).ok().bytes);
  };
  run();
  const variables = [{ kind: 'variable', name: 'sql_mode', value: 'ANSI_QUOTES' }] as const;
  session.step({ kind: 'facts', facts: { variables } });
  run();
  expect(events.slice(1)).toMatchObject([
    { kind: 'statement', text: 'DELETE FROM ...', isUnread: true },
    { kind: 'statement', text: 'DELETE FROM "t"', isUnread: false },
  ]);
});
