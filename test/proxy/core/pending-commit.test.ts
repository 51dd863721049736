import { expect, test } from 'vitest';
import { SessionUnderTest } from './session-under-test.ts';
import { modern, query, Response } from './wire.ts';

const ok = new Response(modern).ok().bytes;

function withHeldOk() {
  const check = { isPending: false, report: () => undefined };
  const session = SessionUnderTest.loggedIn(modern, { commits: () => check });
  session.client(query('INSERT INTO t VALUES (1)'));
  session.forget();
  check.isPending = true;
  session.server(ok);
  return { check, session };
}

test('a confirmed round does not release an OK whose commit the log lacks (G3)', () => {
  const { check, session } = withHeldOk();

  session.step({ kind: 'confirmed' });
  expect(session.toClient).toHaveLength(0);
  check.isPending = false;
  session.step({ kind: 'confirmed' });

  expect(session.toClient).toEqual(ok);
});

test('the outcome of such a commit is unknown if leadership ends first (G7)', () => {
  const { session } = withHeldOk();

  session.step({ kind: 'end', cause: 'moved' });

  expect(session.toClient).toHaveLength(0);
  expect(session.error?.code).toBe('PROXY_OUTCOME_UNKNOWN');
});
