import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { beforeAll, describe, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { silentLogger } from '../../base/logger.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { BinlogIntake } from '../../mysql-bridge/replication/intake/binlog-intake.ts';
import { ledgerOf } from '../mysql-bridge/replication/source/dump-fixtures.ts';
import { ArrayRaft } from '../support/array-raft.ts';
import { startTestMySql } from '../support/mysql-server.ts';
import { serve, startProxy } from './proxy-support.ts';
import { farFile, rogueComesAndGoes } from './rogue-replica-support.ts';
import { clock, scalar, until } from './source-support.ts';

// No client gets an OK before the log has its commit, whether MySQL waits for the ack or not
// (HAZARDS G3). The leader confirms every round, and commits only when a test says so.

const insert = 'INSERT INTO app.t VALUES ()';

async function startNode() {
  const closers = new AsyncDisposableStack();
  const mysql = closers.use(await startTestMySql());
  const raft = new ArrayRaft([], { role: 'leader' });
  const ledger = closers.adopt(await ledgerOf(raft), (open) => open.close());
  const doubts: string[] = [];
  const front = closers.use(
    await startProxy({
      ...mysql.logins,
      isCommitted: (gtids) => ledger.hasCommitted(gtids).finally(() => doubts.push(gtids)),
    }),
  );
  const intake = new BinlogIntake({
    socketPath: mysql.server.socketPath,
    account: mysql.account,
    serverId: 9001,
    replicaUuid: 'aaaaaaaa-0000-0000-0000-000000000001',
    raft,
    isLogged: (gtid) => ledger.hasTransaction(gtid),
    commitRounds: front.proxy.commitRounds,
    clock,
    logger: silentLogger,
  });
  closers.defer(() => intake.close());
  await intake.attach(new GtidSet());
  intake.beginProposing(1);
  const committing = <Result>(work: Promise<Result>): Promise<Result> =>
    work.finally(clock.every(1, () => raft.commit()));
  const root = await mysql.connect();
  await committing(
    root.query(`SET GLOBAL read_only = OFF; CREATE DATABASE app;
      CREATE USER app IDENTIFIED BY 'secret'; GRANT ALL ON app.* TO app;
      CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT);
      CREATE PROCEDURE app.p() BEGIN ${insert}; SELECT 1; DO 1; END`),
  );
  serve(front, mysql);
  const app = await front.connect();

  /** The command must have no answer when `isHeld` comes true, and succeed after the commit. */
  async function expectHeld(command: Promise<unknown>, isHeld: () => Promise<boolean> | boolean) {
    let isAnswered = false;
    const answer = command.finally(() => {
      isAnswered = true;
    });
    await until(async () => isAnswered || (await isHeld()));
    expect(isAnswered).toBe(false);
    await committing(answer);
  }

  return Object.assign(closers, {
    mysql,
    root,
    app,
    doubts,
    committing,
    expectHeld,
    expectHeldByProxy(command: Promise<unknown>) {
      doubts.length = 0;
      return expectHeld(command, () => doubts.length >= 2);
    },
    skipTo: (number: number) => writeFile(join(mysql.server.dataDirectory, `binlog.${number}`), ''),
  });
}

async function isWaiting(root: Connection): Promise<boolean> {
  const sql = `SELECT VARIABLE_VALUE FROM performance_schema.global_status
    WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_wait_sessions'`;
  return (await scalar(root, sql)) === '1';
}

test('MySQL waits for every ack, however many binlog files it has written', async () => {
  await using node = await startNode();
  const writer = await node.mysql.connect();

  for (const boundary of [1e6, 1e7, 1e8, 1e9, 2e9]) {
    await node.skipTo(boundary - 3);
    for (let file = 0; file < 4; file += 1) {
      await node.root.query('FLUSH LOCAL BINARY LOGS');
      await node.expectHeld(writer.query(insert), () => isWaiting(node.root));
    }
  }
});

test('MySQL aborts after its last binlog number, and the commit before is not reported as failed (G4)', async () => {
  await using node = await startNode();
  await node.skipTo(2 ** 31 - 2);
  await node.root.query('FLUSH LOCAL BINARY LOGS; SET GLOBAL max_binlog_size = 4096');
  await node.expectHeld(node.app.query(insert), () => isWaiting(node.root));

  const filling = node.app.query("INSERT INTO app.t (note) VALUES (REPEAT('x', 5000))");

  await expect(node.committing(filling)).rejects.toThrow('PROXY_OUTCOME_UNKNOWN');
  await until(() => node.mysql.server.state === 'stopped');
});

test('with semisync off, the proxy holds the OK of each kind of commit', async () => {
  await using node = await startNode();
  await node.root.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');

  for (const sql of [
    insert,
    `BEGIN; ${insert}; COMMIT`,
    `BEGIN; ${insert}; BEGIN; ROLLBACK`,
    `SELECT REPEAT('x', 1000000); ${insert}; SELECT REPEAT('x', 9000000)`,
    'CALL app.p()',
    'CREATE TABLE app.u (id INT PRIMARY KEY)',
    'ALTER TABLE app.u ADD note TEXT',
    'DROP TABLE app.u',
    `SET session_track_gtids = ALL_GTIDS; ${insert}`,
  ])
    await node.expectHeldByProxy(node.app.query(sql));
  await node.app.reset();
  await node.expectHeldByProxy(node.app.query(insert));
  await node.app.changeUser({});
  await node.expectHeldByProxy(node.app.execute(insert));
});

test('a session that turns GTID tracking off gets no GTIDs, and its commits are still held', async () => {
  await using node = await startNode();
  await node.committing(
    node.root.query('CREATE PROCEDURE app.untrack() SET session_track_gtids = OFF'),
  );
  await node.root.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');

  for (const sql of [
    'SET session_track_gtids = OFF',
    "SET session_track_system_variables = '', @@SESSION.`session_track_gtids` := 0",
    "SET @saved = 'off'; SET session_track_gtids = @saved",
    'SET session_track_gtids = 1 - 1, @other = 1',
    'CALL app.untrack()',
    "SET @sql = CONCAT('SET session_track_', 'gtids = 0'); PREPARE s FROM @sql; EXECUTE s",
  ]) {
    await node.app.changeUser({ user: 'app', password: 'secret' });
    await node.app.query(sql);
    // MySQL reports one more commit after the variable is turned off.
    for (let commit = 0; commit < 2; commit += 1)
      await node.expectHeldByProxy(node.app.query(insert));
  }
  await node.app.query("SET session_track_gtids = 'OWN_GTID'; SET session_track_gtids = OFF");
  const [ok] = await node.committing(node.app.query<ResultSetHeader>(insert));
  expect(ok.serverStatus & ServerStatus.sessionStateChanged).toBe(0);
  await node.app.query("SET session_track_gtids = LOWER('ALL_GTIDS')");
  expect(await scalar(node.app, 'SELECT @@session_track_gtids')).toBe('ALL_GTIDS');
  await expect(node.app.query('SET session_track_gtids = 1 + 2')).rejects.toMatchObject({
    errno: 1231,
  });
});

test('the plugin cannot be removed, and the proxy holds an OK whose wait has timed out (H9)', async () => {
  await using node = await startNode();
  await expect(node.root.query('UNINSTALL PLUGIN rpl_semi_sync_source')).rejects.toThrow(
    'cannot be uninstalled',
  );
  await node.root.query('SET GLOBAL rpl_semi_sync_source_timeout = 1');

  await node.expectHeldByProxy(node.app.query(insert));
});

test('the proxy holds an OK that another replica has released (H11)', async () => {
  await using node = await startNode();
  await rogueComesAndGoes(node.mysql, farFile);

  await node.expectHeldByProxy(node.app.query(insert));
});

test('the proxy holds an OK that a shutdown has released (H2)', async () => {
  await using node = await startNode();
  const held = node.expectHeldByProxy(node.app.query(insert));
  await until(() => isWaiting(node.root));

  await Promise.all([held, node.mysql.server.stop({ deadlineMs: 60_000 })]);
});

test('an ordinary commit needs no look at the log, and only a client that asks gets its GTID', async () => {
  await using node = await startNode();
  const hasReport = async (): Promise<boolean> => {
    const [ok] = await node.committing(node.app.query<ResultSetHeader>(insert));
    return (ok.serverStatus & ServerStatus.sessionStateChanged) !== 0;
  };

  expect(await hasReport()).toBe(false);
  await node.app.query('SET session_track_gtids = OWN_GTID');
  expect(await hasReport()).toBe(true);
  expect(node.doubts).toEqual([]);
});

/** Runs a command that inserts the first row. Returns its answer if that precedes the commit. */
async function earlyAnswer(node: Awaited<ReturnType<typeof startNode>>, sql: string) {
  let answer: string | null = null;
  const answered = node.app
    .query(sql)
    .then(() => 'OK', messageOf)
    .then((text) => {
      answer = text;
    });
  await until(() => answer !== null || node.doubts.length >= 2);
  const answerBeforeCommit = answer;
  await node.committing(answered);
  expect(await scalar(node.root, 'SELECT id FROM app.t')).toBe('1');
  return answerBeforeCommit;
}

// These are in docs/known-issues.md. The hook keeps any other error from passing for that failure.
describe.for([
  ['a procedure that then fails', 'CALL app.failing()'],
  ['a SELECT that writes, without CLIENT_DEPRECATE_EOF', 'SELECT app.writing()'],
] as const)('after root has turned semisync off, the commit of %s', ([, sql]) => {
  let answerBeforeCommit: string | null = null;
  beforeAll(async () => {
    await using node = await startNode();
    await node.committing(
      node.root.query(`CREATE PROCEDURE app.failing() BEGIN ${insert}; SIGNAL SQLSTATE '45000'; END;
        CREATE FUNCTION app.writing() RETURNS INT BEGIN ${insert}; RETURN 1; END`),
    );
    await node.root.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
    answerBeforeCommit = await earlyAnswer(node, sql);
  });

  test.fails('is not answered before the log has it', () => {
    expect(answerBeforeCommit).toBeNull();
  });
});

describe('after a reset of the binlog, a commit that an old ack releases', () => {
  let answerBeforeCommit: string | null = null;
  beforeAll(async () => {
    await using node = await startNode();
    await node.root.query('RESET BINARY LOGS AND GTIDS');
    // On a busy primary, the node's own ack for the old binlog can arrive at this moment.
    await rogueComesAndGoes(node.mysql, farFile);
    answerBeforeCommit = await earlyAnswer(node, insert);
  });

  test.fails('is not answered before the log has it', () => {
    expect(answerBeforeCommit).toBeNull();
  });
});
