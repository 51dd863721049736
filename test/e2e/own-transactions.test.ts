import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { kill, pause } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';

// If a server dies before its commit has a quorum, the log alone decides the outcome on all nodes,
// including that server's (G2, G6, H4). Both followers are paused so that an insert waits, and its
// mysqld is killed. One follower resumes. An election then needs the old leader and its log, so the
// entry commits in a later term.

test('a transaction that commits in the log after its server died reaches every node', async () => {
  await using cluster = await BinraftCluster.start({
    basePort: basePortOf('own-transactions'),
    isPatient: true,
  });
  const leader = await cluster.leader();
  const { pid: mysqld } = leader.mysql;
  await using app = await connectApp(cluster, leader.ports.readWrite);
  await app.query('CREATE DATABASE fate; CREATE TABLE fate.writes (id INT PRIMARY KEY)');
  const settled = await cluster.settled();
  const [first, second] = settled.filter((status) => status.node !== leader.node);
  if (first === undefined || second === undefined) throw new Error('two nodes follow');
  const lastBefore = Math.max(...settled.map(({ raft }) => raft.lastIndex));

  for (const { pid } of [first, second]) await pause(pid);
  const insert = app.query('INSERT INTO fate.writes VALUES (1)').then(
    () => 'acked',
    () => 'unknown',
  );
  await eventually(async () => {
    const { raft } = await cluster.nodeStatus(leader.node);
    return raft.lastIndex > lastBefore ? true : null;
  }, 'the insert is in the log of the leader, and waits');
  kill(mysqld, 'SIGKILL');
  const outcome = await insert;
  kill(first.pid, 'SIGCONT');
  await cluster.leader();
  kill(second.pid, 'SIGCONT');

  const executed = (await cluster.settled()).map((status) => status.mysql.gtidExecuted);
  expect(outcome).toBe('unknown');
  expect(new Set(executed).size).toBe(1);
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    const [rows] = await root.query<RowDataPacket[]>('SELECT id FROM fate.writes');
    expect(rows).toEqual([{ id: 1 }]);
  }
});
