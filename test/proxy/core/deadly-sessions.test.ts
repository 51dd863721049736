import { expect, test } from 'vitest';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { SuspectStatements } from '../../../proxy/core/suspect-statements.ts';
import { SessionUnderTest } from './session-under-test.ts';
import { command, modern, Response } from './wire.ts';

const sql = 'SELECT deadly(7)';
const digest = 'select deadly ( ? )';

function session(suspects = new SuspectStatements()): SessionUnderTest {
  return SessionUnderTest.loggedIn(modern, { suspects });
}

test('a session reports the statement that ran when its server was lost, if there was one', () => {
  const busy = session();
  busy.client(command(CommandCode.query, sql));
  busy.step({ kind: 'server-lost' });
  expect(busy.controlEffects).toContainEqual({ kind: 'statement-cut', digest });

  const idle = session();
  idle.step({ kind: 'server-lost' });
  expect(idle.controlEffects.map(({ kind }) => kind)).not.toContain('statement-cut');
});

test('a refused statement gets an error that names it, never reaches the server, and the session goes on', () => {
  const suspects = new SuspectStatements();
  suspects.replace([{ digest, isRefused: true }]);
  const node = session(suspects);
  node.client(command(CommandCode.query, sql));
  expect(node.controlEffects).toContainEqual(
    expect.objectContaining({ kind: 'error', code: 'PROXY_STATEMENT_DEADLY' }),
  );
  expect(node.machine.phase).toBe('idle');
});

test('a suspected statement is reported when the server survives it', () => {
  const suspects = new SuspectStatements();
  suspects.replace([{ digest, isRefused: false }]);
  const node = session(suspects);
  node.client(command(CommandCode.query, sql));
  node.server(new Response(modern).ok().bytes);
  expect(node.controlEffects).toContainEqual({ kind: 'suspect-ended', digest });
});

test.each([
  ['read-only', ['PROXY_READ_ONLY']],
  ['read-write', []],
] as const)(
  'a statement that wrote on a replica gets, on the %s port, the errors %j',
  (access, codes) => {
    const suspects = new SuspectStatements();
    suspects.replace([{ digest, isRefused: true, writesOnReplica: true }]);
    const node = SessionUnderTest.loggedIn(modern, { access, suspects });
    node.client(command(CommandCode.query, sql));
    const errors = node.controlEffects.filter((effect) => effect.kind === 'error');
    expect(errors.map(({ code }) => code)).toEqual(codes);
  },
);
