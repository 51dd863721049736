import { expect, test } from 'vitest';
import { otherServers } from '../../../node/cluster/other-servers.ts';
import type { MemberStatus } from '../../../node/cluster/status/node-status.ts';
import { nodeId } from '../../../raft/index.ts';
import { nodeStatus } from '../../support/node-status.ts';

const peer = {
  kind: 'voter',
  isCaughtUp: null,
  matchIndex: null,
  appliedIndex: null,
  isConnected: true,
} as const;

function reached(id: string, mysql: Parameters<typeof nodeStatus>[0] = {}): MemberStatus {
  return { kind: 'reached', id, status: nodeStatus({ node: id, ...mysql }) };
}

test('all members with MySQL are listed, including unreachable ones', () => {
  const { raft } = nodeStatus();
  const peers = ['n2', 'n3', 'n4'].map((id) => ({ ...peer, id: nodeId(id) }));
  const witness = { ...peer, id: nodeId('n5'), kind: 'witness' } as const;
  const mysql = { role: 'rebuilding', rebuild: 'under-way', appliedIndex: 0 } as const;
  const status = nodeStatus({ node: 'n3', mysql });
  const nodes: readonly MemberStatus[] = [
    reached('n1'),
    reached('n2'),
    { kind: 'reached', id: 'n3', status },
    { kind: 'unreachable', id: 'n4', address: 'n4:1', reason: 'refused' },
    reached('n6'),
  ];

  const others = otherServers(
    { askedNode: 'n1', nodes },
    { ...raft, peers: [...peers, witness] },
    status.mysql.version,
  );

  expect(others).toMatchObject([
    {
      id: 'n2',
      server: {
        isUp: true,
        isPrimary: false,
        rebuild: 'none',
        appliedIndex: 7,
        replicationStop: null,
      },
    },
    {
      id: 'n3',
      server: {
        isUp: false,
        isPrimary: false,
        rebuild: 'under-way',
        appliedIndex: 0,
        replicationStop: null,
      },
    },
    { id: 'n4', server: null },
  ]);
});
