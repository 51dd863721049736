import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { fromUtf8 } from '../../base/bytes.ts';
import { Capability, ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { LinkReader, LinkWriter, noticeFrame } from '../../proxy/core/wire/link-frames.ts';
import type { PortName } from '../../proxy/options.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { nodeId } from '../../raft/core/types.ts';
import { answer, greeting, modern, query, Response } from './core/wire.ts';
import { TableUnderTest } from './table-under-test.ts';

// Goal: a promotion waits for the work of read-only sessions, but not for their moves. Method: the
// sessions of one worker, whose moves never get an answer.

const tracked = modern | Capability.sessionTrack;
const ok = new Response(tracked, 1).ok().bytes;
const okInTransaction = new Response(tracked, 1).ok(ServerStatus.inTransaction).bytes;
const promoting: ProxyView = { readWrite: null, readOnly: null, isPromoting: true };

function onLocalReplica(port: PortName = 'readOnly', readsFrames = false) {
  const worker = new TableUnderTest({ readWrite: null, readOnly: { kind: 'local', port: 1 } });
  worker.gate.open('read-only');
  const client = worker.connect(port, { readsFrames });
  const server = worker.newestServer;
  server.say(greeting(tracked));
  client.say(answer(tracked, 'mover'));
  server.say(new Response(tracked, 2).ok().bytes);
  client.take();
  server.take();
  const promote = (): void => {
    worker.gate.close('read-only');
    worker.table.receive({ kind: 'move-read-only' });
    worker.table.receive({ kind: 'view', view: promoting });
  };
  const mayPromote = (): boolean => worker.posted.some(({ kind }) => kind === 'read-only-ended');
  return { worker, client, server, promote, mayPromote };
}

test('a promotion does not wait for the move of an idle session, whose commands are held', () => {
  const { worker, client, server, promote, mayPromote } = onLocalReplica();
  // The worker sees the closed permission before it gets the message.
  worker.gate.close('read-only');
  client.say(query('DELETE FROM t'));

  promote();

  expect([mayPromote(), client.isEnded, worker.gate.moves.moving]).toEqual([true, false, 1]);
  expect(server.take()).toHaveLength(0);
});

test('a transaction may finish, and its locks are read only afterwards', async () => {
  const { worker, client, server, promote, mayPromote } = onLocalReplica();
  const idle = worker.connect('readOnly');
  worker.newestServer.say(greeting(tracked));
  idle.say(answer(tracked, 'mover'));
  worker.newestServer.say(new Response(tracked, 2).ok().bytes);
  const surveys = (): number =>
    worker.posted.filter((each) => each.kind === 'request' && each.service === 'survey').length;
  client.say(query('BEGIN'));

  promote();
  server.say(okInTransaction);
  server.take();
  client.say(query('COMMIT'));
  client.say(query('DELETE FROM t'));
  await Promise.resolve();
  expect([mayPromote(), surveys()]).toEqual([false, 0]);
  server.say(ok);
  await Promise.resolve();

  expect([mayPromote(), surveys(), worker.gate.moves.moving]).toEqual([true, 1, 2]);
  expect(server.take()).toEqual(query('COMMIT'));
  expect(client.take()).toHaveLength(okInTransaction.length + ok.length);
});

test('a statement that outlasts the wait is killed, and counts until its connection closes', () => {
  const { worker, client, server, promote, mayPromote } = onLocalReplica();
  client.say(query('SELECT SLEEP(9)'));
  promote();

  worker.table.receive({ kind: 'end-read-only' });

  expect(fromUtf8(client.take())).toContain('PROXY_SESSION_MOVED');
  expect(worker.posted.at(-1)).toMatchObject({ kind: 'lingering' });
  expect(mayPromote()).toBe(false);
  server.emit('close');
  expect(mayPromote()).toBe(true);
  expect(worker.gate.moves).toEqual({ moved: 0, ended: 1, moving: 0 });
});

test('a node that reads frames is told to wait, and one that reads none gets an error', () => {
  const newer = onLocalReplica('forwardReadOnly', true);
  const older = onLocalReplica('forwardReadOnly', false);

  newer.promote();
  older.promote();

  expect(new LinkReader().take(newer.client.take())).toEqual([{ kind: 'switchover' }]);
  expect(fromUtf8(older.client.take())).toContain('PROXY_SESSION_MOVED');
});

test('a forwarded transaction stays with a promoted replica until that node ends it', () => {
  const readOnly = { kind: 'remote', nodeId: nodeId('n2'), host: 'n2', port: 1 } as const;
  const worker = new TableUnderTest({ readWrite: null, readOnly });
  const client = worker.connect('readOnly');
  const server = worker.newestServer;
  const say = (bytes: Uint8Array): void => server.say(new LinkWriter().bytes(bytes, null));
  say(greeting(tracked));
  client.say(answer(tracked, 'mover'));
  say(new Response(tracked, 2).ok().bytes);
  client.say(query('BEGIN'));
  say(okInTransaction);
  server.take();

  worker.table.receive({ kind: 'view', view: { readWrite: readOnly, readOnly: null } });
  server.say(noticeFrame({ kind: 'switchover' }) ?? new Uint8Array());
  worker.pass(1000);
  client.say(query('COMMIT'));
  say(ok);
  client.say(query('DO 1'));

  expect(client.isEnded).toBe(false);
  expect(server.take()).toEqual(query('COMMIT'));
});

test('a replica that lacks what a session has seen is given up for the next one (C7)', async () => {
  const replicas = ['n2', 'n3', 'n4'].map((id) => {
    const target = { kind: 'remote', nodeId: nodeId(id), host: id, port: 1 } as const;
    return { nodeId: id, isFit: true, target };
  });
  const readOnly = replicas[0]?.target ?? null;
  const worker = new TableUnderTest({ readWrite: null, readOnly, replicas });
  const say = async (bytes: Uint8Array): Promise<void> => {
    worker.newestServer.say(new LinkWriter().bytes(bytes, null));
    await setImmediate();
  };
  const client = worker.connect('readOnly');
  await say(greeting(tracked));
  client.say(answer(tracked, 'mover'));
  await say(new Response(tracked, 2).ok().bytes);
  const state = {
    account: 'mover@%',
    roles: 'NONE',
    insertId: '0',
    statements: [],
    variables: { changed: [], defaults: [] },
    previous: { foundRows: 0, backwardPrograms: [], hadWarnings: false },
    seenCommits: 'uuid:1-7',
  };
  worker.newestServer.say(noticeFrame({ kind: 'state', state }) ?? new Uint8Array());
  await setImmediate();
  const lagging = worker.newestServer;
  await say(greeting(tracked));
  lagging.take();
  await say(new Response(tracked, 2).ok().bytes);
  expect(fromUtf8(lagging.take())).toContain("WAIT_FOR_EXECUTED_GTID_SET('uuid:1-7'");

  await say(new Response(tracked).columns(1).rows(['1']).end().bytes);

  expect(lagging.take()).toHaveLength(0);
  expect([lagging.destroyed, client.isEnded]).toEqual([true, false]);
  expect(worker.newestServer).not.toBe(lagging);
});
