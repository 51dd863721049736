import type { Connection, RowDataPacket } from 'mysql2/promise';
import { expect } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { connectApp } from '../support/app-connection.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually, until } from '../support/eventually.ts';
import { isDead, kill, lifeOf, pause, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';

/** Commits whose answers name no GTID, so that the proxy cannot look them up in the log. */
const unnamedCommits: readonly ((schema: string, id: number) => string)[] = [
  (schema, id) => `SELECT ${schema}.writing(${id})`,
  (schema, id) => `CALL ${schema}.failing(${id})`,
  (schema, id) => `BEGIN; DO ${schema}.writing(${id}); CREATE TABLE ${schema}.t (id INT)`,
];

const schemaSql = (schema: string): string => `CREATE DATABASE ${schema};
  CREATE TABLE ${schema}.t (id INT PRIMARY KEY);
  CREATE FUNCTION ${schema}.writing(id INT) RETURNS INT BEGIN
    DO GET_LOCK('start', 600); DO RELEASE_LOCK('start');
    INSERT INTO ${schema}.t VALUES (id); RETURN id;
  END;
  CREATE PROCEDURE ${schema}.failing(id INT) BEGIN
    DO ${schema}.writing(id); SIGNAL SQLSTATE '45000';
  END`;

export interface ReleasedCommits {
  /** What each client was told: `OK`, or the message of its error. The index is the commit's id. */
  readonly answers: readonly string[];
  /** The ids of the commits that all servers have in the end. */
  readonly committed: readonly number[];
}

/**
 * Shuts the primary's server down while its node stalls. MySQL then releases the commits that wait
 * for an ack. The other nodes either elect a successor before the node runs again, or stall too.
 */
export async function shutDownDuringStall(
  cluster: BinraftCluster,
  leaderIs: 'replaced' | 'kept',
): Promise<ReleasedCommits> {
  const schema = `leader_${leaderIs}`;
  const nodes = await cluster.settled();
  const leader = await cluster.leader();
  const others = nodes.filter(({ node }) => node !== leader.node);
  await using sessions = new AsyncDisposableStack();
  const connect = async () => sessions.use(await connectApp(cluster, leader.ports.readWrite));
  await (await connect()).query(schemaSql(schema));
  const root = sessions.use(await connectRoot(cluster.node(leader.node)));
  await root.query("DO GET_LOCK('start', 0)");
  const clients = await Promise.all(
    unnamedCommits.map(async (sql, id) => ({ app: await connect(), sql: sql(schema, id) })),
  );
  const pending = clients.map(({ app, sql }) => app.query(sql).then(() => 'OK', messageOf));
  await untilAllWait(root, /user lock/i);
  // The round of this read also confirms the leadership for the waiting commands.
  await (await connect()).query('SELECT 1');

  {
    using stalled = new DisposableStack();
    for (const { pid } of leaderIs === 'kept' ? others : []) {
      stalled.defer(() => kill(pid, 'SIGCONT'));
      await pause(pid);
    }
    await whilePaused(leader.pid, async () => {
      await root.query("DO RELEASE_LOCK('start')");
      await untilAllWait(root, /semi-sync ack|handler commit/i);
      const server = lifeOf(leader.mysql.pid);
      kill(server.pid, 'SIGTERM');
      await until(() => isDead(server), 'mysqld has shut down');
      // Recent stalls lengthen the election timeout, so the election can outlast the shutdown.
      for (const { node } of leaderIs === 'replaced' ? others : []) {
        await eventually(async () => {
          const { term, leaderId } = (await cluster.nodeStatus(node)).raft;
          return (term > leader.raft.term && leaderId !== null) || null;
        }, `${node} knows a new leader`);
      }
    });
  }

  const answers = await Promise.all(pending);
  return { answers, committed: await idsOnAllServers(cluster, schema) };
}

function untilAllWait(root: Connection, state: RegExp): Promise<unknown> {
  return eventually(async () => {
    const [rows] = await root.query<RowDataPacket[]>('SHOW PROCESSLIST');
    const waiting = rows.filter((row) => state.test(row['State']));
    return waiting.length === unnamedCommits.length || null;
  }, `all commits wait for ${state.source}`);
}

async function idsOnAllServers(cluster: BinraftCluster, schema: string): Promise<number[]> {
  const idsAt = async (session: Connection): Promise<number[]> => {
    const [rows] = await session.query<RowDataPacket[]>(`SELECT id FROM ${schema}.t ORDER BY id`);
    return rows.map((row) => row['id']);
  };
  const ids = await eventually(async () => {
    await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
    return await idsAt(app);
  }, 'the new primary answers');
  await cluster.settled();
  for (const node of cluster.nodes) {
    const own = await eventually(async () => {
      await using root = await connectRoot(node);
      return await idsAt(root);
    }, `the server of ${node.id} answers`);
    expect(own, node.id).toEqual(ids);
  }
  return ids;
}
