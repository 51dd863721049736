import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { PortName } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { answer, greeting, modern, query, Response } from './core/wire.ts';
import { TableUnderTest } from './table-under-test.ts';

// The main thread stalls in these tests: it neither closes a permission nor renews it.

const local = { kind: 'local', port: 1 } as const;
const ok = new Response(modern).ok().bytes;

/** A session whose permission expires in a second. */
function sessionAt(port: PortName) {
  const worker = new TableUnderTest({ readWrite: local, readOnly: local });
  worker.gate.open('read-only');
  const client = worker.connect(port);
  const server = worker.newestServer;
  server.say(greeting(modern));
  client.say(answer(modern, 'app'));
  server.say(new Response(modern, 2).ok().bytes);
  worker.confirm();
  client.take();
  const renew = (): void => worker.gate.renew(worker.nowMs + 1000);
  renew();
  return { worker, client, server, renew };
}

test.for(['readWrite', 'readOnly', 'forwardReadOnly'] as const)(
  'a response at the port %s waits for a renewal, and its session goes on',
  (port) => {
    const { worker, client, server, renew } = sessionAt(port);
    client.say(query('SELECT f()'));
    worker.confirm();
    worker.pass(1000);

    server.say(ok);
    worker.confirm();
    worker.pass(60_000);
    expect(client.take()).toHaveLength(0);

    renew();
    worker.pass(100);
    expect(client.take()).toEqual(ok);
    expect([client.isEnded, server.isEnded, worker.gate.heldResponses]).toEqual([false, false, 0]);
  },
);

test('the end of a response waits although its beginning has left', () => {
  const { worker, client, server, renew } = sessionAt('readWrite');
  const { bytes } = new Response(modern).columns(1).rows(['1']).end(ServerStatus.autocommit);
  const endAt = bytes.length - 11;
  client.say(query('SELECT f()'));
  worker.confirm();
  server.say(bytes.subarray(0, endAt));
  const beginning = client.take();
  worker.pass(1000);

  server.say(bytes.subarray(endAt));
  expect(beginning.length).toBeGreaterThan(0);
  expect(client.take()).toHaveLength(0);

  renew();
  worker.pass(100);
  expect(concatBytes([beginning, client.take()])).toEqual(bytes);
});

test('a held response never leaves if the node closes the gate instead', () => {
  const { worker, client, server, renew } = sessionAt('readWrite');
  client.say(query('SELECT f()'));
  worker.confirm();
  worker.pass(1000);
  server.say(ok);
  server.emit('close');

  worker.gate.close('gate');
  renew();
  worker.pass(100);

  expect(Buffer.from(client.take()).toString()).toContain('PROXY_OUTCOME_UNKNOWN');
});

test('a replica asks for no quorum round while its response waits', () => {
  const { worker, client, server } = sessionAt('readOnly');
  worker.pass(1000);
  client.say(query('SELECT 1'));
  server.say(ok);

  expect(worker.posted).not.toContainEqual({ kind: 'round-wanted' });
});

test('a session that is forwarded needs no permission of this node', () => {
  const remote = { kind: 'remote', nodeId: nodeId('n2'), host: 'n2', port: 1 } as const;
  const worker = new TableUnderTest({ readWrite: remote, readOnly: null });
  worker.gate.renew(0);
  const { client, server } = worker.login();

  client.say(query('DO 1'));
  server.say(ok);

  expect(client.take()).toEqual(ok);
});
