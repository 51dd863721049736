import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill, pause } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';
import { isVerified } from '../support/verified-nodes.ts';
import type { RolledCluster } from './rolled-cluster.ts';

// What must work between nodes of two versions.

const app = { appPassword: 'secret' };

/** Sessions at every node keep their variables, and readers stay on replicas or end. */
export async function expectMovesTo(cluster: RolledCluster, target: string): Promise<void> {
  const { nodes } = cluster;
  await using stack = new AsyncDisposableStack();
  const sessions = [];
  for (const id of cluster.ids) {
    const plain = stack.use(await nodes.connect(id));
    const pending = stack.use(await nodes.connect(id));
    const reader = stack.use(await connectApp(app, nodes.ports(id).readOnly));
    for (const session of [plain, reader]) await session.query('SET @kept = 7');
    await pending.query('SET TRANSACTION READ ONLY');
    sessions.push({ plain, pending, reader });
  }
  expect(await nodes.primaries()).not.toContain(target);

  await cluster.lead(target);

  for (const { plain, pending, reader } of sessions) {
    expect((await plain.query('SELECT @kept AS kept'))[0]).toEqual([{ kept: 7 }]);
    await expect(pending.query('DELETE FROM shop.writes WHERE FALSE')).rejects.toThrow(
      /READ ONLY|closed|PROXY_NOT_EXECUTED/,
    );
    const answer = await reader
      .query('SELECT @kept AS kept, @@super_read_only AS isReplica')
      .then(([rows]) => JSON.stringify(rows), messageOf);
    expect(answer).toMatch(
      /^\[{"kept":7,"isReplica":1}]$|closed|ended by the other party|PROXY_(?:NOT_EXECUTED|SESSION_)/,
    );
  }
}

/** The node `asked` runs a check, which finds a wrong row on `replica`, and repairs it. */
export async function expectRowRepaired(
  cluster: RolledCluster,
  { replica, asked }: { readonly replica: string; readonly asked: string },
): Promise<void> {
  const { nodes } = cluster;
  // A second difference in the same table would be repaired by a copy of all data.
  const table = cluster.newTable();
  // The checksums of these values depend on the row format.
  await cluster.run(
    `CREATE TABLE ${table} (id INT PRIMARY KEY, share DOUBLE, doc JSON, KEY (share))`,
    `INSERT INTO ${table} VALUES (1, 0.1, JSON_ARRAY(1.50)), (2, 0.2, NULL)`,
  );
  await untilVerified(cluster);
  const before = await nodes.status(replica);
  const directory = nodes.directoryOf(replica);
  await writeHidden({ directory }, before, [`UPDATE ${table} SET share = 3 WHERE id = 1`]);

  const { output } = await runCommand(['check', table, '--json', ...cluster.admin(asked)]);

  expect(JSON.parse(output), output).toMatchObject({
    outcome: 'differ',
    repairs: [{ node: replica, tables: [table] }],
    rebuilds: [],
  });
  await mustSucceed(['check', table, ...cluster.admin(asked)]);
  expect((await nodes.status(replica)).mysql.pid).toBe(before.mysql.pid);
}

export async function expectAccountRepaired(cluster: RolledCluster, leader: string): Promise<void> {
  const { nodes } = cluster;
  const pids = (await cluster.healthy()).map(({ mysql }) => mysql.pid);
  const [user, table] = [`user_${leader}`, cluster.newTable()];
  await using primary = await connectRoot({ directory: nodes.directoryOf(leader) });
  await primary.query(`CREATE TABLE ${table} (id INT PRIMARY KEY)`);
  await primary.query(`CREATE USER ${user}`);

  // MySQL logs only one of the two privileges.
  await primary.query(`GRANT SELECT, SELECT (id) ON ${table} TO ${user}`);

  await untilVerified(cluster);
  expect((await cluster.healthy()).map(({ mysql }) => mysql.pid)).toEqual(pids);
  const [grants] = await primary.query(`SHOW GRANTS FOR ${user}`);
  for (const id of cluster.servers) {
    await using root = await connectRoot({ directory: nodes.directoryOf(id) });
    expect((await root.query(`SHOW GRANTS FOR ${user}`))[0]).toEqual(grants);
  }
}

/** Gives the administrator another password, by the file that all nodes share. */
export async function expectPasswordChanged(cluster: RolledCluster, password: string) {
  const former = passwordOf(cluster);

  writeFileSync(passwordFile(cluster), `${password}\n`);

  for (const id of cluster.ids) {
    await eventually(() => logIn(cluster, id, password), `${id} accepts the new password`);
    await expect(logIn(cluster, id, former)).rejects.toThrow('Access denied');
  }
}

/** The administrator logs in, by default with the password of the file. */
export async function logIn(
  cluster: RolledCluster,
  id: string,
  password: string = passwordOf(cluster),
): Promise<true> {
  const port = cluster.nodes.ports(id).readWrite;
  const login = { host: '127.0.0.1', port, user: 'administrator', password };
  await (await createConnection(login)).end();
  return true;
}

/** A follower that falls silent gives up only the locks that others wait for. */
export async function expectLocksFreed(
  { nodes }: RolledCluster,
  { leader, follower }: { readonly leader: string; readonly follower: string },
): Promise<void> {
  const { pid } = await nodes.status(follower);
  await using rival = await nodes.connect(leader);
  await using wanted = await nodes.connect(follower);
  await using unwanted = await nodes.connect(follower);
  await wanted.query("DO GET_LOCK('wanted', 0)");
  await unwanted.query("DO GET_LOCK('unwanted', 0)");

  await pause(pid);
  const [rows] = await rival
    .query("SELECT GET_LOCK('wanted', 600) AS got")
    .finally(() => kill(pid, 'SIGCONT'));

  expect(rows).toEqual([{ got: 1 }]);
  await expect(wanted.query('DO 1')).rejects.toThrow();
  expect((await unwanted.query("SELECT RELEASE_LOCK('unwanted') AS had"))[0]).toEqual([{ had: 1 }]);
}

/** Both client ports of the node lead to a server. */
export async function expectForwarded({ nodes }: RolledCluster, id: string): Promise<void> {
  for (const [port, isReplica] of [
    [nodes.ports(id).readWrite, 0],
    [nodes.ports(id).readOnly, 1],
  ] as const) {
    await using session = await eventually(() => connectApp(app, port), `${id} forwards`);
    const [rows] = await session.query('SELECT @@super_read_only AS isReplica');
    expect(rows).toEqual([{ isReplica }]);
  }
}

function passwordOf(cluster: RolledCluster): string {
  return readFileSync(passwordFile(cluster), 'utf8').trim();
}

function passwordFile({ nodes }: RolledCluster): string {
  return join(nodes.directory, 'administrator.password');
}

/** Waits until everything that is committed now is verified, although clients go on writing. */
async function untilVerified(cluster: RolledCluster): Promise<void> {
  const commitIndex = (await cluster.healthy())
    .map(({ raft }) => raft.commitIndex)
    .reduce((one, other) => (one > other ? one : other));
  for (const id of cluster.servers) {
    await eventually(async () => {
      const status = await cluster.nodes.status(id);
      const isApplied = status.mysql.appliedIndex >= commitIndex;
      return (
        (isApplied && isVerified({ ...status, raft: { ...status.raft, commitIndex } })) || null
      );
    }, `${id} has verified all statements`);
  }
}
