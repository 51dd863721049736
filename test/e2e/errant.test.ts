import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { runSnapshot } from '../../cli/snapshot/request-snapshot.ts';
import type { Terminal } from '../../cli/text/terminal.ts';
import { clusterSettings } from '../../mysql-bridge/formats/protocol/cluster-settings.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { deadlineScale } from '../support/deadline-scale.ts';
import { eventually } from '../support/eventually.ts';
import { kill, killAndAwait, pause, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { runCommand } from '../support/run-command.ts';
import { queryEach, untilVerified } from '../support/verified-nodes.ts';
import { verify } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

// Changes that root makes directly on a node's MySQL (HAZARDS N8, H9, H10). No node may keep data
// that the log lacks, and all nodes must end up equal (G2, G5, G8). The tests share one cluster,
// and each waits until it has recovered.

let cluster: BinraftCluster;
let runs = 0;

beforeAll(async () => {
  cluster = await BinraftCluster.start({ basePort: basePortOf('errant'), isPatient: true });
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query('CREATE DATABASE harm');
  await app.query('CREATE TABLE harm.marks (id VARCHAR(40) PRIMARY KEY)');
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('a follower takes a snapshot at a log index on request', async () => {
  await cluster.settled();
  const lines: string[] = [];
  const terminal: Terminal = {
    hasColours: false,
    line: (text) => lines.push(text),
    progress: () => undefined,
  };
  const { node: leader, ports } = await cluster.leader();

  const admin = { host: '127.0.0.1', port: ports.admin };
  await runSnapshot(admin, null, { terminal, clock: new SystemClock() });

  const said = /^(n\d) has a snapshot of log index (\d+): /.exec(lines.join('\n'));
  const [, id = '', index = ''] = said ?? [];
  expect(id).not.toBe(leader);
  const copy = join(cluster.node(id).directory, 'snapshots', index, 'data');
  expect(existsSync(join(copy, 'harm', 'marks.ibd'))).toBe(true);
});

test.for([
  'SET SESSION sql_log_bin = 0',
  "SET SESSION gtid_next = '00000000-0000-0000-0000-000000000001:1'",
  'SET GLOBAL rpl_semi_sync_source_enabled = 0',
  'SET GLOBAL super_read_only = 0',
  'RESET BINARY LOGS AND GTIDS',
  'STOP REPLICA',
])('an application cannot: %s (H10)', async (sql) => {
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);

  await expect(app.query(sql)).rejects.toMatchObject({ errno: 1227 });
});

test('what an application turns off in performance_schema is set back, on both ports (H10)', async () => {
  const before = await Promise.all(cluster.nodes.map(mysqldOf));
  const [primary, follower] = [cluster.node((await cluster.leader()).node), await someFollower()];
  for (const port of [primary.readWritePort, follower.readOnlyPort]) {
    await using app = await connectApp(cluster, port);
    // The proxy refuses the plain form.
    await app.query("UPDATE performance_schema.setup_consumers SET ENABLED = IF(0, 'YES', 'NO')");
  }

  for (const node of [primary, follower])
    await untilLogged(node, /settings-set-back.*global_instrumentation/);
  expect(await Promise.all(cluster.nodes.map(mysqldOf))).toEqual(before);
});

test('a harmless SET by root on every host restarts nothing, and marks no data (H9, H10)', async () => {
  await untilVerified(cluster);
  const before = await Promise.all(cluster.nodes.map(mysqldOf));
  for (const node of cluster.nodes) {
    await using root = await connectRoot(node);
    await root.query('SET sql_log_bin = 0');
    await root.query('SET GLOBAL rpl_semi_sync_source_enabled = 0, GLOBAL sync_binlog = 1000');
  }

  for (const node of cluster.nodes) {
    await untilLogged(node, /data-in-doubt.*MYSQL_BINLOG_OFF: root@localhost/);
    await untilLogged(node, /settings-set-back.*sync_binlog/);
  }
  await untilVerified(cluster);
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await insertMark(app, 'after the SET');
  await expectEqualNodes();
  expect(await Promise.all(cluster.nodes.map(mysqldOf))).toEqual(before);
});

test('a write on a follower made writable by hand never commits (G2, H10)', async () => {
  const follower = await someFollower();
  const before = await mysqldOf(follower);
  await using root = await connectRoot(follower);

  // The node may set the first statement back before the second arrives.
  await eventually(async () => {
    await root.query('SET GLOBAL read_only = 0');
    const error = await insertMark(root, 'errant').catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(Error);
    return /read-only/.test(String(error)) ? null : true;
  }, 'the write is tried on a writable server');

  await replaced(follower, before);
  await expectEqualNodes();
  expect(await nodesHolding('errant')).toEqual([]);
});

test('an errant write made while the node was paused is detected, and the server is rebuilt from an earlier snapshot (G5, H9)', async () => {
  const follower = await someFollower();
  const snapshot = await settledSnapshot(follower);
  const before = await mysqldOf(follower);
  const nodePid = (await cluster.nodeStatus(follower.id)).pid;
  {
    await using root = await connectRoot(follower);
    await whilePaused(nodePid, async () => {
      await root.query('SET GLOBAL rpl_semi_sync_source_enabled = 0');
      await root.query('SET GLOBAL super_read_only = 0');
      await root.query('SET GLOBAL read_only = 0');
      await insertMark(root, 'passed');
      expect(await nodesHolding('passed')).toEqual([follower.id]);
    });
  }

  await replaced(follower, before);
  await expectEqualNodes();
  expect(await nodesHolding('passed')).toEqual([]);
  expect(hasSetAside(follower)).toBe(true);
  expect(cluster.logOf(follower.id)).toContainEqual(
    expect.objectContaining({ event: 'server-from-snapshot', index: snapshot }),
  );
});

test('an import with the binlog off is detected on a follower, whose rows are repaired (G2, G5, H10)', async () => {
  const follower = await someFollower();
  const before = await mysqldOf(follower);
  {
    await using root = await connectRoot(follower);
    const nodePid = (await cluster.nodeStatus(follower.id)).pid;
    // Otherwise the node may undo the first statement.
    await whilePaused(nodePid, async () => {
      await root.query('SET GLOBAL read_only = 0');
      // As mysqldump writes it.
      await root.query('SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN');
      await root.query('SET @@SESSION.SQL_LOG_BIN= 0');
      await insertMark(root, 'imported');
    });
  }

  await untilGone('imported');
  await untilVerified(cluster);
  expect(await mysqldOf(follower)).toBe(before);
});

test('after a write with the binlog off, a primary under load hands over and is repaired, and nothing is lost (G2, G3, H10)', async () => {
  const leader = await cluster.leader();
  const primary = cluster.node(leader.node);
  await using workload = await load();
  await workload.progress(200);
  {
    await using root = await connectRoot(primary);
    await root.query('SET SESSION sql_log_bin = 0');
    await insertMark(root, 'unlogged');
  }

  await untilGone('unlogged');
  await workload.progress(200);
  const history = await workload.stop();

  expect(await violationsOf(history)).toEqual([]);
  await untilVerified(cluster);
  expect(await mysqldOf(primary)).toBe(leader.mysql.pid);
});

test.for(['timeout = 600000', 'wait_for_replica_count = 2'])(
  'semisync %s is set back on a primary under load, and nothing is lost (G2, G3, H9, H10)',
  async (assignment) => {
    const leader = await cluster.leader();
    const primary = cluster.node(leader.node);
    await using workload = await load();
    await workload.progress(200);
    await using root = await connectRoot(primary);
    await root.query(`SET GLOBAL rpl_semi_sync_source_${assignment}`);

    await untilLogged(primary, new RegExp(`settings-set-back.*${assignment.replace('=', 'is')}`));
    await workload.progress(200);

    expect(await violationsOf(await workload.stop())).toEqual([]);
    expect(await mysqldOf(primary)).toBe(leader.mysql.pid);
  },
);

test('nothing is lost if semisync is turned off on a primary under load (G2, G3, H9)', async () => {
  const primary = cluster.node((await cluster.leader()).node);
  await using workload = await load();
  await workload.progress(200);
  const seen = cluster.logOf(primary.id).length;
  await using root = await connectRoot(primary);
  await root.query('SET GLOBAL rpl_semi_sync_source_enabled = 0').catch(() => undefined);

  // The server stays only if the log has caught up with its commits by the time of the check.
  await untilLogged(primary, /settings-set-back|"fencing"/, seen);
  await workload.progress(200);

  expect(await violationsOf(await workload.stop())).toEqual([]);
  await expectEqualNodes();
});

test('a primary that has committed without an ack is rebuilt, and the commit is kept (G2, G3, H9)', async () => {
  const leader = await cluster.leader();
  const primary = cluster.node(leader.node);
  await using root = await connectRoot(primary);
  await whilePaused(leader.pid, async () => {
    await root.query('SET GLOBAL rpl_semi_sync_source_enabled = 0');
    await insertMark(root, 'unacked');
  });

  await replaced(primary, leader.mysql.pid);
  await expectEqualNodes();
  expect(await nodesHolding('unacked')).toEqual(['n1', 'n2', 'n3']);
});

test('a primary under load is fenced after a reset of its GTIDs, and nothing is lost (G2, G3, H10)', async () => {
  const leader = await cluster.leader();
  const primary = cluster.node(leader.node);
  await using workload = await load();
  await workload.progress(200);
  {
    await using root = await connectRoot(primary);
    // By itself, RESET lets commits go on before semisync has forgotten the last ack of the old
    // binlog, and MySQL then releases them unasked. No node can prevent that:
    // docs/developing/accounts.md.
    for (const sql of [
      'FLUSH TABLES WITH READ LOCK',
      'RESET BINARY LOGS AND GTIDS',
      'UNLOCK TABLES',
    ])
      await root.query(sql).catch(() => undefined);
  }

  await replaced(primary, leader.mysql.pid);
  await workload.progress(200);
  const history = await workload.stop();

  expect(await violationsOf(history)).toEqual([]);
});

test("an administrator's extreme settings, locks and KILL restart no server, even in a switchover", async () => {
  const before = await Promise.all(cluster.nodes.map(mysqldOf));
  const numeric = [...clusterSettings].flatMap(([name, { allowed }]) => {
    const [, min, max] = /^(\d+) to (\d+)$/.exec(allowed) ?? [];
    return min === undefined ? [] : [{ name, min, max, usual: 'DEFAULT' }];
  });
  const rounds = [
    ['min', 'LOCK INSTANCE FOR BACKUP'],
    ['max', 'FLUSH TABLES WITH READ LOCK'],
    ['usual', 'LOCK TABLES harm.marks WRITE, performance_schema.threads READ'],
  ] as const;
  for (const [end, lock] of rounds) {
    const [{ ports }, follower] = [await cluster.leader(), await someFollower()];
    using dba = await connectAdministrator(ports.readWrite);
    using reader = await connectAdministrator(follower.readOnlyPort);
    for (const setting of numeric) await dba.query(`SET GLOBAL ${setting.name} = ${setting[end]}`);
    const [own] = await dba.query<RowDataPacket[]>(
      "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'binraft'",
    );
    for (const { ID } of own) await expect(dba.query(`KILL ${ID}`)).rejects.toThrow();
    await expectEqualNodes();
    await reader.query('FLUSH TABLES WITH READ LOCK');
    await dba.query(lock);

    // A lock may make the switchover fail, which is not a fault.
    await cluster.transfer(follower.id);
  }

  await expectEqualNodes();
  expect(await Promise.all(cluster.nodes.map(mysqldOf))).toEqual(before);
});

test('a follower whose GTIDs were reset is rebuilt instead of applying its data twice (G5, G6)', async () => {
  const follower = await someFollower();
  const before = await mysqldOf(follower);
  {
    await using root = await connectRoot(follower);
    // The node detects this at once, and may kill the server before it responds.
    await root.query('RESET BINARY LOGS AND GTIDS').catch(() => undefined);
  }

  await replaced(follower, before);
  await expectEqualNodes();
});

test.for(['STOP REPLICA', 'STOP REPLICA IO_THREAD', 'STOP REPLICA; RESET REPLICA ALL'])(
  'a follower follows again after %s, and keeps its sessions',
  async (script) => {
    const follower = await someFollower();
    await using root = await connectRoot(follower);
    for (const sql of script.split(';')) await root.query(sql);
    await using app = await connectApp(cluster, follower.readWritePort);
    await insertMark(app, script);

    await expectEqualNodes();
    expect(await nodesHolding(script)).toEqual(['n1', 'n2', 'n3']);
    await root.ping();
  },
);

test('killing sessions that wait for their ack lets nothing through (N8, G2)', async () => {
  const primary = cluster.node((await cluster.leader()).node);
  await using workload = await load();
  await workload.progress(100);
  await using root = await connectRoot(primary);

  for (let round = 0; round < 20; round += 1) {
    const [sessions] = await root.query<RowDataPacket[]>(
      "SELECT id FROM information_schema.processlist WHERE user = 'app'",
    );
    for (const [index, { id, ID }] of sessions.entries()) {
      const verb = index % 2 === 0 ? 'KILL' : 'KILL QUERY';
      await root.query(`${verb} ${id ?? ID}`).catch(() => undefined);
    }
    await workload.progress(5);
  }
  const history = await workload.stop();

  expect(await violationsOf(history)).toEqual([]);
});

test('a primary whose mysqld hangs hands over as soon as a probe went unanswered (N5)', async () => {
  const leader = await cluster.leader();
  const primary = cluster.node(leader.node);
  await using workload = await load();
  await workload.progress(100);

  kill(leader.mysql.pid, 'SIGSTOP');
  await replaced(primary, leader.mysql.pid);
  await workload.progress(100);
  const history = await workload.stop();

  const reason = `mysqld did not answer for ${3000 * deadlineScale} ms`;
  expect(cluster.logOf(primary.id)).toContainEqual(
    expect.objectContaining({ kind: 'fencing', reason }),
  );
  expect((await cluster.leader()).raft.term).toBeGreaterThan(leader.raft.term);
  expect(await violationsOf(history)).toEqual([]);
});

test.for(['SIGKILL', 'SIGSTOP'] as const)(
  'a drained follower does not become the primary after a %s of MySQL',
  async (signal) => {
    await untilVerified(cluster);
    const leader = await cluster.leader();
    const drained = await someFollower();
    const admin = ['--admin', String(drained.adminPort)];
    const before = promotionsOf(drained);
    expect(await runCommand(['drain', drained.id, ...admin])).toMatchObject({ status: 0 });

    kill(leader.mysql.pid, signal);
    await replaced(cluster.node(leader.node), leader.mysql.pid);

    expect((await cluster.leader()).raft.term).toBeGreaterThan(leader.raft.term);
    expect(promotionsOf(drained)).toBe(before);
    expect(await runCommand(['undrain', drained.id, ...admin])).toMatchObject({ status: 0 });
  },
);

test.for([
  ['', 'lost', 1000],
  [', also if the loss has stopped its replication', 'stopping', 1],
] as const)(
  'a follower in doubt with the longest log hands over before it serves, and is repaired%s',
  async ([, name, updatedId]) => {
    const table = `harm.${name}`;
    const leader = await cluster.leader();
    const [doubting, good] = cluster.nodes.filter(({ id }) => id !== leader.node) as [
      TestNode,
      TestNode,
    ];
    await queryAt(cluster.node(leader.node), `CREATE TABLE ${table} (id INT PRIMARY KEY, net INT)`);
    const rows = Array.from({ length: 1000 }, (_, at) => `(${at + 1}, 0)`);
    await queryAt(good, `INSERT INTO ${table} VALUES ${rows}`);
    await untilVerified(cluster);
    const before = promotionsOf(doubting);
    const count = `SELECT CAST(COUNT(*) AS CHAR) AS n FROM ${table}`;

    await cluster.whileDown(good.id, async () => {
      await writeWithoutBinlog(doubting, `DELETE FROM ${table} WHERE id <= 100`);
      await untilStatus(doubting, ({ mysql }) => mysql.dataState === 'in-doubt');
      await queryAt(doubting, `UPDATE ${table} SET net = 1 WHERE id = 500`);
      await pause(leader.pid);
    });
    await untilStatus(good, ({ verification }) => verification?.disputes?.[0]?.ruling === 'tied');
    expect(await queryAt(doubting, count)).toEqual([{ n: '1000' }]);
    await queryAt(good, `UPDATE ${table} SET net = 2 WHERE id = ${updatedId}`);
    kill(leader.pid, 'SIGCONT');

    await untilVerified(cluster);
    expect(promotionsOf(doubting)).toBe(before);
    expect(await queryEach(cluster, count)).toEqual(cluster.nodes.map(() => [{ n: '1000' }]));
  },
);

test('an event runs on one server at a time, and moves with the primary (H20)', async () => {
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query(
    'CREATE TABLE harm.ticks (id INT AUTO_INCREMENT PRIMARY KEY, server BIGINT, at TIMESTAMP(3))',
  );
  await app.query(
    `CREATE EVENT harm.tick ON SCHEDULE EVERY 1 SECOND
       DO INSERT INTO harm.ticks (server, at) VALUES (@@server_id, NOW(3))`,
  );
  await ticksOnPrimary();

  const first = await cluster.leader();
  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'handed-over' });
  const second = await cluster.leader();
  expect(second.node).not.toBe(first.node);
  await using moved = await connectApp(cluster, second.ports.readWrite);
  await ticksOnPrimary();
  await moved.query('DROP EVENT harm.tick');

  await expectEqualNodes();
  const [ticks] = await moved.query<RowDataPacket[]>('SELECT server FROM harm.ticks ORDER BY id');
  const changes = ticks.filter(({ server }, index) => server !== ticks[index - 1]?.['server']);
  expect(changes, 'one server ran it, then the other').toHaveLength(2);
});

test('a node that lost its MySQL directory recovers all data, including its own writes as primary (N10)', async () => {
  const { node, pid, mysql } = await cluster.leader();
  await using workload = await load();
  await workload.progress(100);

  await pause(pid);
  await killAndAwait(mysql.pid);
  await rm(join(cluster.node(node).directory, 'mysql', 'data'), { recursive: true });
  kill(pid, 'SIGKILL');
  await workload.progress(200);
  const history = await workload.stop();

  await expectEqualNodes();
  expect(await violationsOf(history)).toEqual([]);
});

/** Waits until the event's latest run was on the current primary. */
async function ticksOnPrimary(): Promise<void> {
  await eventually(async () => {
    await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
    const [rows] = await app.query<RowDataPacket[]>(
      'SELECT server = @@server_id AS isHere FROM harm.ticks ORDER BY id DESC LIMIT 1',
    );
    return rows[0]?.['isHere'] === 1 ? true : null;
  }, 'the event runs on the primary');
}

/** Writers on a table of their own. */
async function load(): Promise<Workload> {
  runs += 1;
  const table = `harm.writes_${runs}`;
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  return new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 6,
    table,
  });
}

/** Checks the table of the latest load. */
async function violationsOf(history: WriteHistory): Promise<readonly string[]> {
  const { violations } = await verify(cluster, `harm.writes_${runs}`, [history]);
  return violations;
}

async function connectAdministrator(port: number): Promise<Connection & Disposable> {
  const password = (
    await readFile(join(cluster.directory, 'administrator.password'), 'utf8')
  ).trim();
  const connection = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'administrator',
    password,
  });
  connection.on('error', () => undefined);
  await connection.query('SET wait_timeout = 600, lock_wait_timeout = 600');
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}

async function someFollower(): Promise<TestNode> {
  const statuses = await cluster.settled();
  const follower = statuses.find((status) => status.mysql.role === 'replica');
  return cluster.node(follower?.node ?? '');
}

/** Waits until the node's newest snapshot is certain to predate the next change. */
async function settledSnapshot({ id }: TestNode): Promise<number> {
  return await eventually(async () => {
    const newest = (await cluster.nodeStatus(id)).snapshots?.held.at(-1);
    if (newest === undefined) throw new Error(`${id} has no snapshot`);
    return Date.now() - Date.parse(newest.takenAt) > 10_000 ? newest.index : null;
  }, `the snapshot of ${id} is old enough`);
}

async function mysqldOf(node: TestNode): Promise<number> {
  const { pid } = (await cluster.nodeStatus(node.id)).mysql;
  if (pid === null) throw new Error(`${node.id} runs no mysqld`);
  return pid;
}

/** Waits until another mysqld serves on that node. */
async function replaced(node: TestNode, before: number): Promise<void> {
  await eventually(async () => {
    const { pid, role } = (await cluster.nodeStatus(node.id)).mysql;
    return pid !== null && pid !== before && ['replica', 'primary'].includes(role) ? true : null;
  }, `${node.id} runs another mysqld`);
}

async function insertMark(connection: Connection, id: string): Promise<void> {
  await connection.query('INSERT INTO harm.marks VALUES (?)', [id]);
}

/** The nodes whose own server has this row. */
async function nodesHolding(id: string): Promise<readonly string[]> {
  const found = cluster.nodes.map(async (node) => {
    await using root = await connectRoot(node);
    const [rows] = await root
      .query<RowDataPacket[]>('SELECT id FROM harm.marks WHERE id = ?', [id])
      .catch(() => [[]]);
    return rows.length > 0 ? [node.id] : [];
  });
  return (await Promise.all(found)).flat();
}

/** A server that was rebuilt has everything to apply again, so this waits. */
async function expectEqualNodes(): Promise<void> {
  const statuses = await eventually(async () => {
    const settled = await cluster.settled();
    const executed = new Set(settled.map((status) => status.mysql.gtidExecuted));
    return executed.size === 1 && !executed.has('') ? settled : null;
  }, 'all nodes have executed the same');
  expect(new Set(statuses.map((status) => status.mysql.logHash)).size).toBe(1);
}

async function untilLogged({ id }: TestNode, pattern: RegExp, linesSeen = 0): Promise<void> {
  const matches = (line: unknown): boolean =>
    pattern.test(`${Object(line)['event']} ${JSON.stringify(line)}`);
  await eventually(
    async () => cluster.logOf(id).slice(linesSeen).some(matches) || null,
    `${id} logs ${pattern}`,
  );
}

async function untilGone(id: string): Promise<void> {
  await eventually(async () => (await nodesHolding(id)).length === 0 || null, `${id} is gone`);
}

function hasSetAside(node: TestNode): boolean {
  return existsSync(join(node.directory, 'mysql', 'data.previous'));
}

function promotionsOf({ id }: TestNode): number {
  return cluster.logOf(id).filter((line) => JSON.stringify(line).includes('"taking-over"')).length;
}

async function queryAt({ readWritePort }: TestNode, sql: string): Promise<unknown> {
  await using app = await connectApp(cluster, readWritePort);
  return (await app.query(sql))[0];
}

async function writeWithoutBinlog(node: TestNode, sql: string): Promise<void> {
  await using root = await connectRoot(node);
  await whilePaused((await cluster.nodeStatus(node.id)).pid, async () => {
    for (const one of ['SET GLOBAL super_read_only = 0', 'SET sql_log_bin = 0', sql])
      await root.query(one);
  });
}

async function untilStatus(
  { id }: TestNode,
  holds: (status: NodeStatus) => boolean,
): Promise<void> {
  await eventually(async () => holds(await cluster.nodeStatus(id)) || null, `${id}: ${holds}`);
}
