import { expect, test } from 'vitest';
import type { ListedSession } from '../../proxy/index.ts';
import { listedMax, SessionLists, sessionsToList } from '../../proxy/session-lists.ts';

const session: ListedSession = {
  ...{ connectionId: 1, port: 'read-write', user: 'app', client: '10.0.0.5:1', isSecure: false },
  ageMs: 0,
  busyMs: null,
};

test('concurrent callers share one request to the workers, and sessions are listed oldest first', async () => {
  let asked = 0;
  const lists = new SessionLists(2, () => {
    asked += 1;
  });
  const answers = [lists.read(), lists.read()];
  lists.receive(0, { sessions: [{ ...session, ageMs: 5 }], total: 1 });
  lists.receive(0, { sessions: [session], total: 1 });
  const many = Array.from({ length: listedMax }, () => ({ ...session, ageMs: 9 }));
  lists.receive(1, { sessions: many, total: listedMax + 7 });
  for (const { sessions, total } of await Promise.all(answers)) {
    expect([sessions.length, sessions[0]?.ageMs, total]).toEqual([listedMax, 9, listedMax + 8]);
  }
  expect(asked).toBe(1);

  const late = lists.read();
  lists.end();
  expect(await late).toEqual({ sessions: [], total: 0 });
});

test('a list that is too long keeps its busy sessions, however young they are', () => {
  const idle = Array.from({ length: listedMax }, () => ({ ...session, ageMs: 9 }));
  const busy = { ...session, ageMs: 5, busyMs: 5 };

  expect(sessionsToList([...idle, busy])).toEqual([...idle.slice(1), busy]);
});
