import { setTimeout as delay } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { trustedMs } from '../../mysql-bridge/replication/role/server-monitor.ts';
import { connectApp } from '../support/app-connection.ts';
import type { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually, until } from '../support/eventually.ts';
import { isDead, kill, lifeOf, pause, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';

/** Commits whose answers name no GTID, so that the proxy cannot look them up in the log. */
const unnamedCommits: readonly ((id: number) => string)[] = [
  (id) => `SELECT stalls.writing(${id})`,
  (id) => `CALL stalls.failing(${id})`,
  (id) => `BEGIN; DO stalls.writing(${id}); CREATE TABLE stalls.t (id INT)`,
];

/** The tests of a node that stalls for longer than its proxy's permissions last. */
export function stallTests(cluster: () => BinraftCluster): void {
  test('a stall of all nodes pauses the sessions of both ports, and ends none', async () => {
    const nodes = await cluster().settled();
    await using sessions = new AsyncDisposableStack();
    const ports = nodes.flatMap((node) => [node.ports.readWrite, node.ports.readOnly]);
    const apps = await Promise.all(
      ports.map(async (port) => sessions.use(await connectApp(cluster(), port))),
    );
    for (const app of apps) await app.query('BEGIN; SET @kept = 1');

    await Promise.all(nodes.map(({ pid }) => pause(pid)));
    const answers = apps.map((app) => app.query<RowDataPacket[]>('SELECT @kept AS kept'));
    await delay(trustedMs + 1000);
    for (const { pid } of nodes) kill(pid, 'SIGCONT');

    for (const [rows] of await Promise.all(answers)) expect(rows).toEqual([{ kept: 1 }]);
  });

  test('the logs and the history say for how long a stalled leader was silent', async () => {
    await cluster().settled();
    const { node, pid, raft } = await cluster().leader();
    const others = cluster().nodes.filter(({ id }) => id !== node);
    const linesOf = (id: string, event: string): readonly Record<string, unknown>[] =>
      (cluster().logOf(id) as Record<string, unknown>[]).filter(
        (line) => line['event'] === event && Number(line['term']) >= raft.term,
      );
    const elections = () =>
      others.flatMap(({ id }) =>
        linesOf(id, 'leader-elected').filter((line) => line['former'] === node),
      );

    await whilePaused(pid, () =>
      until(() => elections().length >= 2, 'both others know a new leader'),
    );
    await until(() => linesOf(node, 'leadership-lost').length > 0, 'the old leader has noticed');

    const silentMs = Math.min(...elections().map((line) => Number(line['silentMs'])));
    expect(silentMs).toBeGreaterThan(400);
    expect(linesOf(node, 'leadership-lost')[0]?.['stalledMs']).toBeGreaterThan(silentMs - 200);
    const history = await mustSucceed([
      'history',
      '--admin',
      String(cluster().node(node).adminPort),
    ]);
    const text = history.replaceAll(/\s+/g, ' ');
    expect(text).toMatch(
      new RegExp(`was elected leader: the leader ${node} was silent for \\d+ ms`),
    );
    expect(text).toMatch(new RegExp(`${node} lost leadership: .* had not run for \\d+ ms`));
  });

  test('commits that a shutdown of mysqld releases while its node stalls are not answered and lost', async () => {
    await cluster().settled();
    const leader = await cluster().leader();
    await using sessions = new AsyncDisposableStack();
    const connect = async () => sessions.use(await connectApp(cluster(), leader.ports.readWrite));
    await (await connect()).query(`CREATE DATABASE stalls;
      CREATE TABLE stalls.t (id INT PRIMARY KEY);
      CREATE FUNCTION stalls.writing(id INT) RETURNS INT BEGIN
        DO GET_LOCK('start', 600); DO RELEASE_LOCK('start');
        INSERT INTO stalls.t VALUES (id); RETURN id;
      END;
      CREATE PROCEDURE stalls.failing(id INT) BEGIN
        DO stalls.writing(id); SIGNAL SQLSTATE '45000';
      END`);
    const root = sessions.use(await connectRoot(cluster().node(leader.node)));
    const untilAllAre = (state: string): Promise<unknown> =>
      eventually(async () => {
        const [rows] = await root.query<RowDataPacket[]>('SHOW PROCESSLIST');
        const waiting = rows.filter((row) => new RegExp(state, 'i').test(row['State']));
        return waiting.length === unnamedCommits.length || null;
      }, `all commits wait for ${state}`);
    await root.query("DO GET_LOCK('start', 0)");
    const apps = await Promise.all(unnamedCommits.map(connect));
    const answers = unnamedCommits.map((sql, id) =>
      apps[id]?.query(sql(id)).then(() => 'OK', messageOf),
    );
    await untilAllAre('user lock');
    // The round of this read also confirms the leadership for the waiting commands.
    await (await connect()).query('SELECT 1');

    await whilePaused(leader.pid, async () => {
      await root.query("DO RELEASE_LOCK('start')");
      await untilAllAre('semi-sync ack|handler commit');
      const server = lifeOf(leader.mysql.pid);
      kill(server.pid, 'SIGTERM');
      await until(() => isDead(server), 'mysqld has shut down');
    });

    const errors = await Promise.all(answers);
    await cluster().settled();
    const rows = await eventually(async () => {
      await using app = await connectApp(cluster(), (await cluster().leader()).ports.readWrite);
      return (await app.query('SELECT id FROM stalls.t'))[0];
    }, 'the new primary answers');
    expect(rows).toEqual([]);
    expect(errors).toEqual(errors.map(() => expect.stringMatching(/^PROXY_|Connection lost/)));
  });
}
