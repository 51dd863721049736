import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import { LinkReader, noticeFrame } from '../../proxy/core/wire/link-frames.ts';
import type { PortName } from '../../proxy/options.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import { Backend } from '../../proxy/worker/backend.ts';
import { ServerDialogue } from '../../proxy/worker/server-dialogue.ts';
import { nodeId } from '../../raft/core/types.ts';
import { answer, greeting, modern, query, Response } from './core/wire.ts';
import { type Pair, TableUnderTest } from './table-under-test.ts';

// Goal: a session gets no error, at whichever moment a switchover meets it. Method: the sessions of
// one worker, with the test in the role of the main thread.

const here: ProxyView = { readWrite: { kind: 'local', port: 1 }, readOnly: null };
const insert = query('INSERT INTO t VALUES (1)');
const tracked = modern | Capability.sessionTrack;

function beginLogin(worker: TableUnderTest, port: PortName = 'readWrite'): Pair {
  const client = worker.connect(port);
  const server = worker.newestServer;
  server.say(greeting(tracked));
  client.say(answer(tracked, 'mover'));
  server.take();
  return { client, server };
}

function finishLogin(worker: TableUnderTest, session: Pair): Pair {
  session.server.say(new Response(tracked, 2).ok().bytes);
  worker.confirm();
  return session;
}

function holdStatements(worker: TableUnderTest): void {
  worker.gate.setHold('statements');
  worker.table.receive({ kind: 'hold' });
}

test.each([1, 2])('a command waits if the gate closes after read %i of it', async (reads) => {
  const worker = new TableUnderTest(here);
  const { client, server } = finishLogin(worker, beginLogin(worker));
  client.take();
  holdStatements(worker);
  const epoch = vi.spyOn(worker.table.gate, 'epoch').mockImplementation((kind) => {
    const seen = worker.gate.epoch(kind);
    if (epoch.mock.calls.length === reads) {
      worker.gate.close('gate');
      worker.gate.setHold('nothing');
    }
    return seen;
  });

  client.say(insert);
  await nextTurn();

  expect(server.take()).toHaveLength(0);
  expect(client.take()).toHaveLength(0);
  expect(client.isEnded).toBe(false);
});

test('a command that waited is passed on when the switchover is given up', () => {
  const worker = new TableUnderTest(here);
  const { client, server } = finishLogin(worker, beginLogin(worker));
  holdStatements(worker);
  client.say(insert);

  worker.gate.setHold('nothing');
  worker.table.receive({ kind: 'hold-ended', isHandedOver: false });

  expect(server.take()).toEqual(insert);
});

test('a login that is under way gets time to finish', () => {
  const worker = new TableUnderTest(here);
  const session = beginLogin(worker);
  const findsIdlePeriod = () => {
    for (let poll = 0; poll < 30; poll += 1) {
      worker.pass(1);
      worker.table.receive({ kind: 'poll-idle' });
    }
    return worker.posted.some(({ kind }) => kind === 'idle');
  };

  expect(findsIdlePeriod()).toBe(false);
  finishLogin(worker, session);
  expect(findsIdlePeriod()).toBe(true);
});

test('the forwarding node is notified of a switchover that began during the login', () => {
  const worker = new TableUnderTest(here);
  const session = beginLogin(worker, 'forwardReadWrite');
  holdStatements(worker);

  finishLogin(worker, session);

  expect(new LinkReader().take(session.client.take()).at(-1)).toEqual({ kind: 'switchover' });
});

test('a moving session does not settle on a primary that announces the next switchover', () => {
  const worker = new TableUnderTest(here);
  const binding = { host: 'n2', port: 1, nodeId: nodeId('n2'), permission: null };
  const client = { origin: { address: '127.0.0.1', port: 1 }, tls: () => null };
  const dialogue = new ServerDialogue(new Backend({ binding, client }, worker.table), tracked);

  worker.newestServer.say(noticeFrame({ kind: 'switchover' }) ?? new Uint8Array());

  expect(dialogue.isBroken).toBe(true);
});
