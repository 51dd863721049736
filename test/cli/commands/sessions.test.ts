import { expect, test } from 'vitest';
import { renderSessions } from '../../../cli/commands/sessions.ts';
import type { ListedSession } from '../../../proxy/index.ts';

test("sessions are listed with the client's address, and omissions are reported", () => {
  const first: ListedSession = {
    connectionId: 12,
    user: 'app',
    client: '10.0.0.5:50312',
    ageMs: 3_000_000,
    port: 'read-write',
    isSecure: true,
    busyMs: null,
  };
  const odd = { user: 'a\u001b[2J', connectionId: 140, client: '[::1]:9', ageMs: 4000 };
  const sessions = [first, { ...first, ...odd, isSecure: false }];
  const nodes = [
    { kind: 'reached', id: 'n1', report: { sessions, total: 5 } },
    { kind: 'reached', id: 'n2', report: { sessions: [], total: 0 } },
    { kind: 'unreachable', id: 'n3', address: '10.0.0.3:7105', reason: 'no answer in time' },
  ] as const;
  expect(
    `\n${renderSessions({ askedNode: 'n1', nodes }, { colours: false })}`,
  ).toMatchInlineSnapshot(`
    "
    node  port        account     client          TLS  since    id
    n1    read-write  app         10.0.0.5:50312  yes  50 min   12
    n1    read-write  a\\u001b[2J  [::1]:9         no   4 s     140
    n1 has 3 more sessions, which are newer.
    n3 does not answer: no answer in time"
  `);
  const [, idle] = nodes;
  expect(renderSessions({ askedNode: 'n2', nodes: [idle] }, { colours: false })).toBe(
    'Nobody is connected.',
  );
});
