import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { askNode } from '../../cli/client/admin-client.ts';
import { requestTransfer } from '../../cli/transfer/request-transfer.ts';
import { compareMethod } from '../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { type NodeStatus, reachedOf } from '../../node/cluster/status/node-status.ts';
import { connectAdministrator, connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually } from '../support/eventually.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { kill, pause, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { isVerified, queryEach, untilVerified } from '../support/verified-nodes.ts';
import { Workload } from '../support/workload.ts';

// `binraft check` must report equal nodes as equal under any load, and find differences that
// nothing else detects. Nodes also verify statements, and repair the differences that these cause.
// The tests share one cluster. They change single servers without a trace, or run statements that
// MySQL replicates wrongly.

let cluster: BinraftCluster;

beforeAll(async () => {
  const holdRebuild = new URL('../support/hold-rebuild.ts', import.meta.url).href;
  const launcher = ['env', `NODE_OPTIONS=--import=${holdRebuild}`];
  cluster = await BinraftCluster.start({
    basePort: basePortOf('check'),
    isPatient: true,
    launcher,
  });
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query('CREATE DATABASE shop CHARSET utf8mb4');
  await app.query('CREATE TABLE shop.orders (id INT PRIMARY KEY, note VARCHAR(40))');
  await app.query(
    `INSERT INTO shop.orders WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
       SELECT i, CONCAT('note ', i) FROM n`,
  );
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('statements are verified automatically, and another spelling is not a difference', async () => {
  const before = await cluster.settled();
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);

  await app.query('CREATE TABLE shop.coll (v VARCHAR(9)) COLLATE utf8mb4_unicode_ci');
  await app.query(
    'CREATE TABLE shop.coll_copy (w CHAR(9)) COLLATE utf8mb4_bin SELECT v FROM shop.coll',
  );
  await app.query("CREATE TABLE shop.r (id INT PRIMARY KEY, v ENUM('👍', '👎'))");
  await app.query("CREATE TABLE shop.likes (vote ENUM('👍', 'no'))");
  await app.query("INSERT INTO shop.likes VALUES ('👍')");
  await app.query("INSERT INTO shop.r VALUES (1, '👎')");
  await app.query('ALTER TABLE shop.r ADD at TIMESTAMP(6) DEFAULT NOW(6)');

  expect(serverPids(await verified())).toEqual(serverPids(before));
  expect(await check()).toMatchObject({ status: 0 });
});

test('an ALTER TABLE that rewrites no rows causes no scan', async () => {
  await verified();
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  const readAfter = async (sql: string): Promise<readonly number[]> => {
    const before = await rowsRead();
    await app.query(sql);
    await verified();
    return (await rowsRead()).map((count, at) => count - (before[at] ?? 0));
  };

  for (const change of ["COMMENT 'x'", 'ADD paid INT DEFAULT 0', 'DROP paid']) {
    const counts = await readAfter(`ALTER TABLE shop.orders ${change}`);
    expect(Math.max(...counts), change).toBeLessThan(900);
  }
  expect(Math.min(...(await readAfter('ALTER TABLE shop.orders FORCE')))).toBeGreaterThan(899);
});

test('nodes are equal under load', async () => {
  await using app = await connectApp(cluster, cluster.nodes[0]?.readWritePort ?? 0);
  await app.query('CREATE TABLE shop.writes (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))');
  await using workload = new Workload({
    ports: cluster.nodes.map((node) => node.readWritePort),
    user: 'app',
    password: cluster.appPassword,
    writers: 6,
    table: 'shop.writes',
    restMs: 0,
  });
  await workload.progress(200);

  const { status, output } = await check();

  await workload.progress(200);
  await workload.stop();
  expect({ status, output }).toMatchObject({ status: 0, output: expect.stringContaining('EQUAL') });
});

test('definitions and tables that change back and forth during checks are not a difference', async () => {
  const before = await verified();
  await using admin = await connectAdministrator(cluster);
  const users = ['swing1', 'swing2', 'swing3', 'swing4'].join();
  await admin.query(`CREATE USER ${users}`);
  await admin.query('CREATE TABLE shop.day (id INT PRIMARY KEY) SELECT 1 AS id');
  await admin.query('CREATE TABLE shop.night (id INT PRIMARY KEY) SELECT 2 AS id');
  const stop = new AbortController();
  const changing = (async () => {
    for (let turn = 0; !stop.signal.aborted; turn += 1) {
      const change = turn % 2 ? 'REVOKE INSERT ON shop.* FROM' : 'GRANT INSERT ON shop.* TO';
      await admin.query(`${change} ${users}`);
      await admin.query(`CREATE OR REPLACE VIEW shop.swing AS SELECT ${turn % 2} AS side`);
      await admin.query(`RENAME TABLE shop.day TO shop.dusk, shop.night TO shop.day,
        shop.dusk TO shop.night`);
    }
  })();

  const ends: Ended[] = [];
  while (ends.length < 8 && ends.at(-1)?.status !== 1) ends.push(await check());

  stop.abort();
  await changing;
  expect(ends.filter(({ status }) => status === 1)).toEqual([]);
  await admin.query(`DROP USER ${users}`);
  await admin.query('DROP VIEW shop.swing');
  await admin.query('DROP TABLE shop.day, shop.night');
  expect(serverPids(await verified())).toEqual(serverPids(before));
});

test('a follower with a differing row is repaired, and rebuilt if that happens again', async () => {
  const statuses = await cluster.settled();
  const follower = statuses.find(({ mysql }) => mysql.role === 'replica');
  if (follower === undefined) throw new Error('a settled cluster has followers');
  const node = cluster.node(follower.node);
  const harm = ["UPDATE shop.orders SET note = 'other' WHERE id = 444"];
  await writeHidden(node, follower, harm);
  expect((await check('shop.orders')).output).toContain(`${node.id} is repaired and equal: 1 row`);
  await writeHidden(node, follower, harm);

  const { status, output } = await check('shop.orders', '--json');

  expect(status, output).toBe(1);
  expect(JSON.parse(output)).toMatchObject({
    differences: [
      {
        name: 'shop.orders',
        keys: 'id > 443 and id <= 444',
        rows: ['the row with id = 444 has other values'],
        verdict: 'followers-odd',
        odd: [node.id],
      },
    ],
    rebuilds: [{ node: node.id, refusal: null }],
  });
  await replaced(follower);
  expect(existsSync(join(node.directory, 'mysql', 'data.previous'))).toBe(true);
  expect(await check()).toMatchObject({ status: 0 });
});

test('a diverged primary is rebuilt only after an operator has chosen another node', async () => {
  const primary = await cluster.leader();
  await writeHidden(cluster.node(primary.node), primary, [
    'DELETE FROM shop.orders WHERE id = 5',
    'CREATE VIEW shop.seen AS SELECT 1',
  ]);

  const found = await check();

  expect(found.status, found.output).toBe(1);
  // Only an administrator gets the keys of rows.
  expect(found.output).toContain('id > 4 and id <= 6');
  const { check: seen, mysql } = await cluster.nodeStatus(cluster.nodes[1]?.id ?? '');
  expect(mysql.role).not.toBe('rebuilding');
  expect(seen?.last).toMatchObject({
    outcome: 'differ',
    differences: [
      { kind: 'view', name: 'shop.seen', verdict: 'primary-odd', odd: [primary.node] },
      { name: 'shop.orders', keys: '[removed]', verdict: 'primary-odd' },
    ],
    rebuilds: [],
  });

  expect(await cluster.transfer(null)).toMatchObject({ outcome: 'refused' });
  const kept = cluster.nodes.find(({ id }) => id !== primary.node);
  await mustSucceed(['repair', '--keep', kept?.id ?? '', '--admin', String(kept?.adminPort)]);
  await replaced(primary);
  expect(await check()).toMatchObject({ status: 0 });
});

test('a table that cannot be compared is named, and is not called equal', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('LOCK TABLES shop.orders WRITE');

  const { status, output } = await check('shop');

  expect(output).toContain('not compared: shop.orders');
  expect(status).toBe(2);
  expect(await check('shop.odrers')).toMatchObject({
    status: 2,
    output: expect.stringContaining('there is no such schema or table'),
  });
});

test('replicas that a statement left different are reseeded one at a time, although they agree', async () => {
  await verified();
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await using administrator = await connectAdministrator(cluster);
  await app.query('CREATE TABLE shop.votes (id INT PRIMARY KEY, vote INT)');
  await app.query('INSERT INTO shop.votes VALUES (1, 1)');
  // A table with such a trigger can only be repaired by a reseed.
  await app.query('CREATE TRIGGER shop.voted AFTER INSERT ON shop.votes FOR EACH ROW DO 1');
  await administrator.query('CREATE USER anna');
  // To the nodes, this looks as if the replicas had converted the column differently.
  for (const status of (await verified()).filter(({ mysql }) => mysql.role === 'replica'))
    await writeHidden(cluster.node(status.node), status, ['UPDATE shop.votes SET vote = 2']);

  await app.query('ALTER TABLE shop.votes MODIFY vote BIGINT');
  // MySQL logs only one of the two privileges, and the leader adds the other.
  await administrator.query('GRANT SELECT, SELECT (vote) ON shop.votes TO anna');

  const { problems } = await eventually(
    async () => (await reached()).find(({ verification }) => verification?.reseed) ?? null,
    'a replica waits for a copy of the primary',
  );
  expect(problems).toContainEqual({
    code: 'seeding',
    text: expect.stringMatching(/different from the primary in .*reseeded from a copy/),
  });
  let mostDown = 0;
  await eventually(async () => {
    const statuses = await reached();
    const down = statuses.filter(({ mysql }) => mysql.pid === null || !mysql.canServe).length;
    mostDown = Math.max(mostDown, down);
    return statuses.every(isVerified) ? true : null;
  }, 'both replicas were reseeded');
  await verified();

  expect(mostDown).toBeLessThanOrEqual(1);
  expect(
    await onEach(`SELECT (SELECT vote FROM shop.votes) AS vote,
      (SELECT Table_priv FROM mysql.tables_priv WHERE User = 'anna') AS privilege`),
  ).toEqual(cluster.nodes.map(() => [{ vote: 1, privilege: 'Select' }]));
  expect(await check()).toMatchObject({ status: 0 });
});

test('replicas that cannot apply a statement are reseeded, and a backup is restored across it', async () => {
  using directory = temporaryDirectory();
  const backupDirectory = join(directory.path, 'archive');
  const admin = ['--admin', String(cluster.nodes[0]?.adminPort)];
  await mustSucceed(['backup', backupDirectory, ...admin]);
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  const barriers = timesLogged('replay-forbidden');
  const replicas = (await verified()).filter(({ mysql }) => mysql.role === 'replica');
  // To the nodes, this looks as if MySQL had logged a statement that no replica accepts.
  for (const { node } of replicas) {
    await using root = await connectRoot(cluster.node(node));
    await root.query('SET GLOBAL log_bin_trust_function_creators = OFF');
  }

  await app.query('CREATE FUNCTION shop.thumb() RETURNS INT RETURN 2');

  for (const replica of replicas) await replaced(replica);
  await verified();
  expect(timesLogged('replay-forbidden')).toBeGreaterThan(barriers);
  const read =
    "SELECT ROUTINE_NAME AS v FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'shop'";
  expect(await onEach(read)).toEqual(cluster.nodes.map(() => [{ v: 'thumb' }]));
  await mustSucceed(['backup', backupDirectory, ...admin]);
  const into = join(directory.path, 'restored');
  const port = String(basePortOf('check') + 400);
  const restore = ['restore', backupDirectory, '--into', into, '--port', port];
  const restored = await whileRunning(restore, /Ctrl-C/, async () => {
    const password = readFileSync(join(into, 'root.password'), 'utf8').trim();
    const socketPath = join(into, 'run', 'mysqld.sock');
    await using copy = await createConnection({ socketPath, user: 'root', password });
    expect((await copy.query(read))[0]).toEqual([{ v: 'thumb' }]);
  });
  expect(restored.status, restored.output).toBe(0);
});

test('rows that an ALTER TABLE left different are found by a later primary, on a node that was away', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE TABLE shop.prices (id INT PRIMARY KEY, net INT)');
  await app.query('INSERT INTO shop.prices VALUES (1, 100)');
  // A table with such a trigger can only be repaired by a reseed.
  await app.query('CREATE TRIGGER shop.priced AFTER INSERT ON shop.prices FOR EACH ROW DO 1');
  const [away, next] = (await verified()).filter(({ mysql }) => mysql.role === 'replica');
  if (away === undefined || next === undefined) throw new Error('there are two replicas');
  await writeHidden(cluster.node(away.node), away, ['UPDATE shop.prices SET net = 7']);
  await pause(away.pid);
  // A switchover waits for its target, and would succeed if the repair ended meanwhile.
  const hold = join(cluster.node(away.node).directory, 'mysql', 'hold-rebuild');
  writeFileSync(hold, '');

  await app.query('ALTER TABLE shop.prices ADD gross INT AS (net * 2) STORED');
  await app.query('RENAME TABLE shop.prices TO shop.tariff');
  await eventually(async () => {
    const { outcome } = await requestTransfer(
      { host: '127.0.0.1', port: next.ports.admin },
      next.node,
    );
    return outcome === 'handed-over' ? true : null;
  }, `${next.node} leads`);
  kill(away.pid, 'SIGKILL');

  await eventually(async () => {
    const { verification } = await cluster.nodeStatus(away.node);
    return verification?.reseed?.reason.includes('shop.tariff') ? true : null;
  }, `${away.node} is found to differ`);
  expect(await cluster.transfer(away.node)).toMatchObject({ outcome: 'refused' });
  rmSync(hold);
  await verified();
  expect(await onEach('SELECT gross FROM shop.tariff')).toEqual(
    cluster.nodes.map(() => [{ gross: 200 }]),
  );
});

test('a functional index that is wrong on both replicas is found and repaired', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query(
    'CREATE TABLE shop.visits (id INT PRIMARY KEY, seen TIMESTAMP, KEY day ((DATE(seen))))',
  );
  const insert = "INSERT INTO shop.visits VALUES (1, '2026-01-01 20:00:00+00:00')";
  for (const status of await verified()) {
    const zone = status.mysql.role === 'primary' ? '+00:00' : '+09:00';
    await writeHidden(cluster.node(status.node), status, [`SET time_zone = '${zone}'`, insert]);
  }

  const { status, output } = await check('shop.visits');

  expect(output).toContain('shop.visits: other entries in the index day');
  expect(status).toBe(1);
  await verified();
  expect(await onEach("SELECT id FROM shop.visits WHERE DATE(seen) = '2026-01-01'")).toEqual(
    cluster.nodes.map(() => [{ id: 1 }]),
  );
  expect(await check()).toMatchObject({ status: 0 });
});

test('a full check clears a backlog of statements', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await verified();
  // Rounds of verification wait while a backup has the primary compute checksums.
  const { ports } = await cluster.leader();
  await eventually(async () => {
    const body = {
      name: 'begin',
      session: 'proof',
      with: { isBackground: true, method: compareMethod },
    };
    const response = await askNode({ host: '127.0.0.1', port: ports.admin }, '/backup/checksums', {
      body,
    });
    return (await response.text()).includes('"answer"') || null;
  }, 'the primary is taken');
  for (let count = 0; count < 5; count += 1)
    await app.query(`ALTER TABLE shop.orders COMMENT '${count}'`);
  const backlog = async (): Promise<readonly unknown[]> =>
    (await reached()).map(({ verification }) => verification?.unverifiedStatements);
  await eventually(async () => (await backlog()).join() === '5,5,5' || null, 'statements wait');
  const before = timesLogged('statements-verified');

  expect(await check()).toMatchObject({ status: 0 });

  expect(await backlog()).toEqual([0, 0, 0]);
  expect(timesLogged('statements-verified')).toBe(before);
});

test('a stuck replica holds up no other, and leads before one that is known to differ', async () => {
  const primary = await cluster.leader();
  await using app = await connectApp(cluster, primary.ports.readWrite);
  app.on('error', () => undefined);
  await app.query('CREATE TABLE shop.stock (id INT PRIMARY KEY, count INT)');
  await app.query('INSERT INTO shop.stock VALUES (1, 1)');
  const [stuck, differing] = (await verified()).filter(({ mysql }) => mysql.role === 'replica');
  if (stuck === undefined || differing === undefined) throw new Error('there are two replicas');
  await writeHidden(cluster.node(differing.node), differing, ['UPDATE shop.stock SET count = 2']);
  await using applierLock = await connectRoot(cluster.node(stuck.node));
  await applierLock.query('START TRANSACTION');
  await applierLock.query('SELECT 1 FROM shop.orders WHERE id = 1 FOR SHARE');
  // The repair is held up, whether it replaces rows or the server.
  const hold = join(cluster.node(differing.node).directory, 'mysql', 'hold-rebuild');
  writeFileSync(hold, '');
  const repairLock = await connectRoot(cluster.node(differing.node));
  repairLock.on('error', () => undefined);
  await repairLock.query('START TRANSACTION');

  await app.query('ALTER TABLE shop.stock CHANGE count amount BIGINT');
  await app.query("UPDATE shop.orders SET note = 'held' WHERE id = 1");
  await eventually(
    () =>
      repairLock.query('SELECT amount FROM shop.stock FOR SHARE').catch(async () => {
        await repairLock.query('ROLLBACK AND CHAIN');
        return null;
      }),
    'the row to repair is locked',
  );

  await eventually(async () => {
    const { mysql, verification } = await cluster.nodeStatus(differing.node);
    return (verification?.differsIn?.includes('shop.stock') && !mysql.repair?.mayLead) || null;
  }, `${differing.node} knows that it differs`);
  await applierLock.query('ROLLBACK');
  await whilePaused(primary.pid, async () => {
    const successor = await eventually(async () => {
      const both = await Promise.all(
        [stuck, differing].map(({ node }) => cluster.nodeStatus(node)),
      );
      return both.find(({ mysql }) => mysql.role === 'primary')?.node ?? null;
    }, 'a replica has taken over');
    expect(successor).toBe(stuck.node);
  });
  repairLock.destroy();
  rmSync(hold);
  await verified();
  expect(await onEach('SELECT amount = 1 AS is_right FROM shop.stock')).toEqual(
    cluster.nodes.map(() => [{ is_right: expect.toBeOneOf([1, '1']) }]),
  );
});

test('the primary compares by itself, and a follower that differs is repaired', async () => {
  const before = await cluster.settled();
  for (const { node, pid } of before) {
    const settings = join(cluster.node(node).directory, 'node.yaml');
    appendFileSync(settings, 'check:\n  percent: 50\n  pauseMinutes: 0.1\n');
    // The node restarts with the new settings.
    kill(pid, 'SIGKILL');
  }
  await eventually(async () => {
    const pids = (await cluster.settled()).map(({ pid }) => pid);
    return before.some(({ pid }) => pids.includes(pid)) ? null : true;
  }, 'all nodes have their new settings');
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query('CREATE TABLE shop.items (id INT PRIMARY KEY, note VARCHAR(40))');
  await app.query("INSERT INTO shop.items VALUES (1, 'a')");
  const follower = (await cluster.settled()).find(({ mysql }) => mysql.role === 'replica');
  if (follower === undefined) throw new Error('a settled cluster has followers');

  await writeHidden(cluster.node(follower.node), follower, ['DELETE FROM shop.items']);

  await eventually(
    async () => JSON.stringify(cluster.logOf(follower.node)).includes('["shop.items"]') || null,
    'the follower is repaired',
  );
  await eventually(async () => {
    const { check: seen } = await cluster.nodeStatus((await cluster.leader()).node);
    return seen?.last?.outcome === 'equal' ? true : null;
  }, 'the next comparison finds all nodes equal');
  await cluster.settled();
  const { output } = await runCommand(['status', '--admin', String(follower.ports.admin)]);
  expect(output).toMatch(/The last complete comparison of all data ended .* ago/);
  await using root = await connectRoot(cluster.node(follower.node));
  expect((await root.query('SELECT * FROM shop.items'))[0]).toEqual([{ id: 1, note: 'a' }]);
});

function verified(): Promise<readonly NodeStatus[]> {
  return untilVerified(cluster);
}

async function reached(): Promise<readonly NodeStatus[]> {
  return reachedOf(await cluster.status());
}

function timesLogged(event: string): number {
  return JSON.stringify(cluster.nodes.map(({ id }) => cluster.logOf(id))).split(event).length - 1;
}

function serverPids(statuses: readonly NodeStatus[]): readonly (number | null)[] {
  return statuses.map(({ mysql }) => mysql.pid);
}

function onEach(sql: string): Promise<readonly unknown[]> {
  return queryEach(cluster, sql);
}

/** How many rows each server has read. */
async function rowsRead(): Promise<readonly number[]> {
  const answers = await onEach(`SELECT VARIABLE_VALUE AS count
    FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Innodb_rows_read'`);
  return (answers as readonly { count: string }[][]).map(([row]) => Number(row?.count ?? 0));
}

/** Waits until another mysqld serves there, with everything applied. */
async function replaced({ node, mysql: { pid } }: NodeStatus): Promise<void> {
  await eventually(async () => {
    const { mysql } = await cluster.nodeStatus(node);
    return mysql.role === 'replica' && mysql.pid !== pid ? true : null;
  }, `${node} runs another mysqld`);
  await cluster.settled();
}

function check(...args: readonly string[]): Promise<Ended> {
  return runCommand(['check', '--admin', String(cluster.nodes[1]?.adminPort), ...args]);
}
