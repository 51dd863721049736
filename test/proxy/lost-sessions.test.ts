import { expect, test } from 'vitest';
import { sessionsWaitedFor } from '../../proxy/core/lost-sessions.ts';
import { LockWaiters } from '../../proxy/lock-waiters.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { nodeId } from '../../raft/core/types.ts';
import { answer, greeting, modern, Response } from './core/wire.ts';
import { FakeSocket, TableUnderTest } from './table-under-test.ts';

const leading: ProxyView = { readWrite: { kind: 'local', port: 1 }, readOnly: null };
const cutOff: ProxyView = { readWrite: null, readOnly: null, isPatient: true };

/** A worker with one session of n2, for whose locks somebody always waits. */
class Primary extends TableUnderTest {
  arrivals = 0;
  isCut = false;

  constructor() {
    super(leading);
    const client = new FakeSocket();
    const cut = (): void => {
      this.isCut = true;
    };
    client.link = { peer: 'n2', arrivals: () => this.arrivals, cut };
    this.connect('forwardReadWrite', { client });
    this.newestServer.say(greeting(modern));
    client.say(answer(modern, 'app'));
    this.newestServer.say(new Response(modern, 2).ok().bytes);
    this.confirm();
  }

  async passIn(view: ProxyView, ms: number): Promise<void> {
    this.table.receive({ kind: 'view', view });
    for (let left = ms; left > 0; left -= 100) {
      this.pass(100);
      await this.answerRequests();
    }
  }

  async answerRequests(): Promise<void> {
    for (const request of this.posted.splice(0)) {
      if (request.kind !== 'request' || request.service !== 'waitedFor') continue;
      const { lost } = request.argument as { readonly lost: readonly number[] };
      this.table.receive({ kind: 'answer', id: request.id, value: lost });
    }
    await Promise.resolve();
  }
}

test('a session that others wait for is cut three seconds after its next heartbeat was due', async () => {
  const primary = new Primary();
  await primary.passIn(leading, 3000);
  primary.arrivals += 1;

  await primary.passIn(leading, 3400);
  expect(primary.isCut).toBe(false);
  await primary.passIn(leading, 500);

  expect(primary.isCut).toBe(true);
});

test('a session that is heard again while MySQL is asked stays', async () => {
  const primary = new Primary();
  await primary.passIn(leading, 3400);
  primary.pass(500);
  expect(primary.posted).toMatchObject([
    { service: 'waitedFor', argument: { lost: [expect.any(Number)] } },
  ]);

  primary.arrivals += 1;
  await primary.passIn(leading, 1000);

  expect(primary.isCut).toBe(false);
});

test('no session is cut while the leader has no majority, or while TCP recovers from that', async () => {
  const primary = new Primary();
  await primary.passIn(leading, 1000);
  await primary.passIn({ ...cutOff, disconnectedNodes: [nodeId('n2')] }, 9000);
  await primary.passIn(leading, 9000);
  expect(primary.isCut).toBe(false);

  primary.arrivals += 1;
  await primary.passIn(leading, 4000);

  expect(primary.isCut).toBe(true);
});

test('a follower that does not return from an outage is lost once the leader has a majority', async () => {
  const primary = new Primary();
  const without = { ...leading, disconnectedNodes: [nodeId('n2')] };
  await primary.passIn(cutOff, 5000);

  await primary.passIn(without, 3000);
  expect(primary.isCut).toBe(false);
  await primary.passIn(without, 1000);

  expect(primary.isCut).toBe(true);
});

test('a chain of waiters counts only if it begins with a session that is not silent', () => {
  const waits = [
    { waiter: 9, blocker: 1 },
    { waiter: 1, blocker: 2 },
    { waiter: 2, blocker: 3 },
    { waiter: 3, blocker: 1 },
    { waiter: 4, blocker: 5 },
    { waiter: 6, blocker: 1 },
  ];

  expect(sessionsWaitedFor(waits, new Set([1, 2, 3, 4, 5, 6]))).toEqual(new Set([1, 2, 3]));
});

test('a waiter in another worker counts only while it is heard', async () => {
  const waiters = new LockWaiters(() => Promise.resolve([{ waiter: 2, blocker: 1 }]));
  const first = { silent: [1], lost: [1] };

  await waiters.waitedFor(1, { silent: [2], lost: [] });
  expect(await waiters.waitedFor(0, first)).toEqual([]);
  await waiters.waitedFor(1, { silent: [], lost: [] });

  expect(await waiters.waitedFor(0, first)).toEqual([1]);
});
