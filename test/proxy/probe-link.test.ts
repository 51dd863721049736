import { expect, test } from 'vitest';
import { nodeId } from '../../raft/core/types.ts';
import { testCredentials } from '../support/node-credentials.ts';
import { waitFor } from '../support/wait-for.ts';
import { startFakeServer } from './fake-server.ts';
import { ask, TestProxy } from './test-proxy.ts';

const position = { term: 1, membershipIndex: 1, commitIndex: 1, incarnation: 42 };

async function proxyOf(node: string): Promise<TestProxy> {
  const nodeCredentials = await testCredentials(node);
  const opened = await TestProxy.open({ nodeCredentials, workers: 2 });
  opened.proxy.followRaft(position);
  return opened;
}

test("a voter's worker confirms reads over TLS without Raft, until its term changes", async () => {
  await using server = await startFakeServer();
  await using leading = await proxyOf('n1');
  await using voting = await proxyOf('n2');
  const { leader, proxy } = leading;
  const port = voting.proxy.ports.forwardReadWrite;
  const voters = [{ nodeId: nodeId('n2'), incarnation: 42, host: '127.0.0.1', port }];
  const readWrite = { kind: 'local', port: server.port } as const;
  proxy.setView({ readWrite, readOnly: null, probeQuorum: { ...position, needed: 1, voters } });
  proxy.openGate(1);
  const client = await leading.login();

  await waitFor(async () => {
    const { rounds } = leader;
    for (let read = 0; read < 5; read += 1) await ask(client, 'SELECT 1');
    expect(leader.rounds).toBe(rounds);
  });
  expect(voting.proxy.counts().readWriteSessions).toBe(0);

  leader.isConfirming = false;
  voting.proxy.followRaft({ ...position, term: 2 });
  const answer = ask(client, 'SELECT 1');
  await waitFor(() => {
    expect(leader.waiting).toBeGreaterThan(0);
    expect(proxy.counts().heldResponses).toBe(1);
  });
  leader.confirm();
  expect((await answer)?.[0]).toBe(0);
});
