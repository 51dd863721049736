import { silentLogger } from '../../base/logger.ts';
import { hashChosenRows } from '../../mysql-bridge/consistency/compare/chosen-rows.ts';
import { readTableShape } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { planTable } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { Replay } from '../../mysql-bridge/replication/replay/replay.ts';
import type { RowGuess } from '../../mysql-bridge/replication/replay/row-guess.ts';
import { zoneOfEntries } from '../../mysql-bridge/replication/replay/settings/index-lookups.ts';
import { statementRefused } from '../../mysql-bridge/replication/role/core/applier-errors.ts';
import { openMysql2Session } from '../../mysql-bridge/server/connection/mysql2-session.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { OpenSqlSession } from '../../mysql-bridge/server/connection/sql-session.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { firstMismatch, readContents } from '../oracle/contents.ts';
import { database } from '../oracle/statement.ts';
import { startTestMySql } from '../support/mysql-server.ts';
import { clock, replicationAccount, startPrimary, startSource } from './source-support.ts';

/** A real primary, and a real replica that is fed as a node feeds its server. */
export async function startFedPair() {
  await using closers = new AsyncDisposableStack();
  const primary = closers.use(await startPrimary(1));
  const replica = closers.use(await startTestMySql({ serverId: 2 }));
  const { account, server, installation } = replica;
  const { version } = installation;
  const { adminPort } = server;
  const decisions = new Map();
  const replaced: string[] = [];
  const guesses: RowGuess[] = [];
  const askOn = (one: typeof replica) => {
    const target = {
      ...one.account,
      endpoint: { kind: 'port', port: one.server.adminPort },
    } as const;
    const connection = closers.adopt(new SqlConnection(target, clock), (open) => open.close());
    return (sql: string) => connection.query(sql, { timeoutMs: 60_000 });
  };
  const asks = [askOn(primary), askOn(replica)] as const;
  const endpoint = { kind: 'port', port: adminPort } as const;
  const faults = { endsSession: /$^/, isPrimaryLost: false };
  /** The server ends the feed's session just before a statement that matches. */
  const openSession: OpenSqlSession = async (target, options) => {
    const session = await openMysql2Session(target, options);
    const query = (sql: string, values: readonly (string | number)[]) =>
      session.query(faults.endsSession.test(sql) ? 'KILL CONNECTION_ID()' : sql, values);
    return { ...session, query };
  };
  const replay = new Replay({
    connect: () => new SqlConnection({ ...account, endpoint }, clock, openSession),
    version,
    decisions: { known: decisions, update: () => Promise.resolve() },
    compare: (_, guess) => Promise.resolve(void guesses.push(guess)),
    askPrimary: async (_, question) =>
      faults.isPrimaryLost ? null : await zoneOfEntries(asks[0], question),
    onReplaced: (_, { gtid }) => Promise.resolve(void replaced.push(gtid)),
    clock,
    logger: silentLogger,
  });
  const source = closers.use(
    await startSource(replica, {}, { serverId: 2, open: replay.openFeed }),
  );
  const admin = closers.use(await MySqlAdmin.connect({ adminPort, account, version, clock }));
  const follow = () =>
    admin.follow({ host: '127.0.0.1', port: source.port, ...replicationAccount });
  const [onPrimary, onReplica] = [await primary.connect(), await replica.connect()];
  await onPrimary.query('SET GLOBAL sync_binlog = 0, innodb_flush_log_at_trx_commit = 2');
  await admin.setFlush('replica');
  await follow();

  /** A transaction that no form gets past is reported and skipped, to keep the pair usable. */
  async function applyAll() {
    const [retried, stopped]: [number[], string[]] = [[], []];
    await source.append(primary);
    while (!(await admin.waitForExecuted(source.ledger.committed.toString(), 50))) {
      const failure = await admin.applierFailure();
      if (failure?.number === statementRefused) await admin.applyAgain();
      if (failure === null || failure.number === statementRefused) continue;
      if (replay.retry(failure)) retried.push(failure.number);
      else {
        stopped.push(`${failure.number} ${failure.error}`);
        decisions.set(failure.gtid, { gtid: failure.gtid, statements: [] });
      }
      await follow();
    }
    return { retried, stopped };
  }

  /** Runs a session on the primary, and says how the replica has followed it. */
  async function run(statements: readonly string[]) {
    guesses.length = 0;
    const session = await primary.connect();
    for (const sql of statements) await session.query(sql);
    session.destroy();
    const applied = await applyAll();
    const mismatch = firstMismatch(await readContents(onPrimary), await readContents(onReplica));
    const suspect = guesses.filter(({ cause }) => cause === 'trouble');
    return { ...applied, compared: [...new Set(suspect.map(({ table }) => table.name))], mismatch };
  }

  /** Compares the rows of the last session's guesses, as a node does. */
  async function checkGuesses() {
    const results = [];
    for (const { table, conditions, entries } of guesses) {
      const shape = await readTableShape(asks[0], table);
      if (shape === null || conditions === null) throw new Error(`${table.name} has no such rows`);
      const rows = { table, conditions, entries };
      const [left, right] = await Promise.all(
        asks.map((ask) => hashChosenRows(ask, planTable(shape), rows)),
      );
      results.push({ conditions, isEqual: left?.text === right?.text });
    }
    return results;
  }

  const kept = closers.move();
  const close = () => kept.disposeAsync();
  return {
    run,
    checkGuesses,
    faults,
    decisions,
    replaced,
    source,
    primary,
    onPrimary,
    onReplica,
    version,
    close,
  };
}

/** The first statements of a session that needs an empty schema. */
export const inEmptySchema = [
  `DROP DATABASE IF EXISTS ${database}`,
  `CREATE DATABASE ${database} CHARSET utf8mb4`,
  `USE ${database}`,
];
