import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Capability, CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import { LinkReader, LinkWriter, noticeFrame } from '../../proxy/core/wire/link-frames.ts';
import { defaultProxyLimits } from '../../proxy/options.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { queueMsMax } from '../../proxy/worker/session-move.ts';
import { nodeId } from '../../raft/core/types.ts';
import { answer, command, greeting, modern, query, Response } from './core/wire.ts';
import { TableUnderTest } from './table-under-test.ts';

// Goal: in a switchover, an idle session has no deadline, and one whose client waits has. Method:
// the sessions of one worker, whose moves never get an answer.

const tracked = modern | Capability.sessionTrack;
const { failoverWaitMs } = defaultProxyLimits;

function ledBy(id: string): ProxyView {
  return { readWrite: { kind: 'remote', nodeId: nodeId(id), host: id, port: 1 }, readOnly: null };
}

function onFormerPrimary(port: 'readWrite' | 'forwardReadWrite') {
  const worker = new TableUnderTest({ readWrite: { kind: 'local', port: 1 }, readOnly: null });
  const client = worker.connect(port);
  worker.newestServer.say(greeting(tracked));
  client.say(answer(tracked, 'mover'));
  worker.newestServer.say(new Response(tracked, 2).ok().bytes);
  worker.confirm();
  worker.table.receive({ kind: 'hold' });
  worker.gate.close('gate');
  worker.table.receive({ kind: 'hold-ended', isHandedOver: true });
  client.take();
  return { worker, client };
}

function announcedSession(worker: TableUnderTest) {
  const client = worker.connect();
  const server = worker.newestServer;
  server.say(new LinkWriter().bytes(greeting(tracked), null));
  client.say(answer(tracked, 'mover'));
  server.say(new LinkWriter().bytes(new Response(tracked, 2).ok().bytes, null));
  server.say(noticeFrame({ kind: 'switchover' }) ?? new Uint8Array());
  server.take();
  return { client, server };
}

function onOtherNode() {
  const worker = new TableUnderTest(ledBy('n2'));
  const session = announcedSession(worker);
  worker.table.receive({ kind: 'view', view: ledBy('n3') });
  return { worker, ...session };
}

test.each([
  ['the former primary', () => onFormerPrimary('readWrite')],
  ['another node', onOtherNode],
])('on %s, the deadline begins when the client sends a command', (_where, begin) => {
  const { worker, client } = begin();

  worker.pass(100 * failoverWaitMs);
  expect(client.isEnded).toBe(false);
  client.say(query('DO 1'));
  expect(client.isEnded).toBe(false);
  worker.pass(failoverWaitMs);

  expect(Buffer.from(client.take()).toString()).toContain('PROXY_NOT_EXECUTED');
  expect(worker.gate.moves).toEqual({ moved: 0, ended: 1, moving: 0 });
  expect(worker.posted.at(-1)).toMatchObject({ event: 'session-not-moved' });
});

test('the former primary is notified that a client waits, but does not get its command', () => {
  const { client, server } = onOtherNode();

  client.say(query('DO 1'));

  expect(server.take()).toEqual(command(CommandCode.ping));
});

test('the announcement is repeated in time, which a node of version 0.2.0 needs', () => {
  const { worker, client } = onFormerPrimary('forwardReadWrite');

  for (let period = 0; period < 10; period += 1) {
    worker.pass(failoverWaitMs / 2);
    expect(new LinkReader().take(client.take())).toContainEqual({ kind: 'switchover' });
  }
});

test('a session is counted as ended if the former primary dies before its turn', () => {
  const { worker, server } = onOtherNode();

  server.emit('close');

  expect(worker.gate.moves.ended).toBe(1);
});

test('two sessions whose clients wait enter at a time, and a third waits only briefly', async () => {
  const worker = new TableUnderTest(ledBy('n2'));
  const sessions = [1, 2, 3].map(() => announcedSession(worker));
  worker.table.receive({ kind: 'view', view: ledBy('n3') });
  const variables = { changed: [], defaults: [] };
  const previous = { foundRows: 0, backwardPrograms: [], hadWarnings: false };
  const state = {
    account: 'mover@%',
    roles: 'NONE',
    insertId: '0',
    statements: [],
    variables,
    previous,
  };
  const dials = async (step: () => void): Promise<boolean> => {
    const before = worker.newestServer;
    step();
    await nextTurn();
    return worker.newestServer !== before;
  };

  const haveDialed: boolean[] = [];
  for (const { client, server } of sessions) {
    client.say(query('DO 1'));
    const frame = noticeFrame({ kind: 'state', state }) ?? new Uint8Array();
    haveDialed.push(await dials(() => server.say(frame)));
  }

  expect(haveDialed).toEqual([true, true, false]);
  expect(await dials(() => worker.pass(queueMsMax - 1))).toBe(false);
  expect(await dials(() => worker.pass(1))).toBe(true);
});
