import { setTimeout as delay } from 'node:timers/promises';
import { assertNever } from '../../base/assert.ts';
import type { BinraftCluster } from './binraft-cluster.ts';
import { eventually } from './eventually.ts';
import { kill, pause } from './processes.ts';

/**
 * A fault that is injected into the leader under load (N3, N5). `sidecar` kills the node process,
 * and `transfer` is a planned switchover.
 */
export type LeaderFault = 'sidecar' | 'mysqld' | 'both' | 'pause' | 'transfer';

const pauseMs = 10_000;

/** Injects a fault into the current leader, and resolves when the fault itself is over. */
export async function strikeLeader(cluster: BinraftCluster, fault: LeaderFault): Promise<void> {
  const leader = await cluster.leader();
  const { pid: mysqldPid } = leader.mysql;
  switch (fault) {
    case 'sidecar':
      kill(leader.pid, 'SIGKILL');
      return;
    case 'mysqld':
      kill(mysqldPid, 'SIGKILL');
      return;
    case 'both':
      kill(mysqldPid, 'SIGKILL');
      kill(leader.pid, 'SIGKILL');
      return;
    case 'pause':
      await pause(leader.pid);
      await delay(pauseMs);
      kill(leader.pid, 'SIGCONT');
      return;
    case 'transfer': {
      const { outcome, reason } = await cluster.transfer(null);
      if (outcome !== 'handed-over') throw new Error(`transfer ${outcome}: ${reason}`);
      return;
    }
    default:
      assertNever(fault);
  }
}

/** Waits until all nodes respond, with one primary and all others as replicas. */
export async function allNodesBack(cluster: BinraftCluster): Promise<void> {
  await eventually(async () => {
    const { nodes } = await cluster.status();
    const roles = nodes.map((member) =>
      member.kind === 'reached' ? member.status.mysql.role : 'gone',
    );
    const isWhole =
      roles.filter((role) => role === 'primary').length === 1 &&
      roles.filter((role) => role === 'replica').length === roles.length - 1;
    return isWhole ? true : null;
  }, 'all nodes are back');
}

/** Kills the leader and its server, and waits for a new leader and for all nodes. */
export async function failOver(cluster: BinraftCluster): Promise<void> {
  const { raft } = await cluster.leader();
  await strikeLeader(cluster, 'both');
  await eventually(
    async () => (await cluster.leader()).raft.term > raft.term || null,
    'a new leader serves',
  );
  await allNodesBack(cluster);
}
