import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { assert } from '../../base/assert.ts';
import { clientProgram } from '../../cli/up/client-script.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import type { ToolLogin } from './checks.ts';

// Spirit has no package, so this imitates its steps on `changed.t`, through one address. It checks
// privileges and settings, copies in parallel, recopies the keys that appear in the binlog, and
// kills the sessions that hold the table. Once it has read the binlog up to `gtid_executed`, it
// renames the table under a lock.

const host = '127.0.0.1';
const chunkRows = 20;
const rights = ['RELOAD', 'REPLICATION SLAVE', 'REPLICATION CLIENT', 'PROCESS', 'CONNECTION_ADMIN'];
const settings = {
  gtid_mode: 'ON',
  binlog_format: 'ROW',
  binlog_row_image: 'FULL',
  log_bin: 1,
  log_slave_updates: 1,
  performance_schema: 1,
};
const holdersSql = `SELECT DISTINCT processlist_id AS id FROM performance_schema.metadata_locks
  JOIN performance_schema.threads ON owner_thread_id = thread_id
  LEFT JOIN performance_schema.events_transactions_current USING (thread_id)
  LEFT JOIN information_schema.innodb_trx ON processlist_id = trx_mysql_thread_id
  WHERE object_schema = 'changed' AND object_name = 't' AND lock_type = 'SHARED_READ'`;

/** Rejects in the cases in which Spirit would abort. */
export async function changeAsSpirit(login: ToolLogin, alteration: string): Promise<void> {
  using open = new DisposableStack();
  const connect = async (): Promise<Connection> => {
    const { binlogPort: port, user, password } = login;
    const session = await createConnection({ host, port, user, password, database: 'changed' });
    session.on('error', () => undefined);
    open.defer(() => session.destroy());
    await session.query(`SET transaction_isolation = 'READ-COMMITTED', lock_wait_timeout = 30`);
    return session;
  };
  const first = await connect();
  await preflight(first);
  await first.query('CREATE TABLE _t_new LIKE t');
  await first.query(`ALTER TABLE _t_new ${alteration}`);
  const [bounds] = await rowsOf(first, 'SELECT MAX(id) AS last FROM t');
  using changes = await followChanges(login, await executedAt(first));
  let next = 0;
  const copy = async (): Promise<void> => {
    while (next <= bounds?.['last']) {
      const range = `id >= ${next} AND id < ${next + chunkRows}`;
      next += chunkRows;
      await eventually(async () => {
        const session = await connect();
        await session.query(`INSERT IGNORE INTO _t_new (id, n) SELECT id, n FROM t WHERE ${range}`);
        await session.query('DO SLEEP(0.1)');
        await session.end();
        return true;
      }, `${range} is copied`);
    }
  };
  await Promise.all([copy(), copy()]);

  const [session, reader] = [await connect(), await connect()];
  await reader.query('BEGIN');
  await reader.query('SELECT 1 FROM t LIMIT 1');
  for (const { id } of await rowsOf(session, holdersSql)) await session.query(`KILL ${id}`);
  await session.query('LOCK TABLES t WRITE, _t_new WRITE');
  const keys = await changes.keysUpTo(await executedAt(session));
  await session.query(`DELETE FROM _t_new WHERE id IN (${keys})`);
  await session.query(`REPLACE INTO _t_new (id, n) SELECT id, n FROM t WHERE id IN (${keys})`);
  await session.query('RENAME TABLE t TO _t_old, _t_new TO t');
  await session.query('UNLOCK TABLES');
  await session.query('DROP TABLE _t_old');
}

async function preflight(session: Connection): Promise<void> {
  const grants = JSON.stringify(await rowsOf(session, 'SHOW GRANTS'));
  for (const right of rights) assert(grants.includes(right), `the account lacks ${right}`);
  const names = Object.keys(settings).map((name) => `@@global.${name}`);
  const found = Object.values((await rowsOf(session, `SELECT ${names}`))[0] ?? {}).join();
  assert(found === Object.values(settings).join(), `${names} are ${found}`);
  await session.query('FLUSH BINARY LOGS');
}

async function followChanges(
  { binlogPort, user, password }: ToolLogin,
  from: GtidSet,
): Promise<Disposable & { keysUpTo(end: GtidSet): Promise<readonly string[]> }> {
  const command = [
    ...clientProgram(await testInstallation(), 'mysqlbinlog'),
    ...['--no-defaults', `-h${host}`, `-P${binlogPort}`, `-u${user}`, `-p${password}`],
    ...['--read-from-remote-source=BINLOG-DUMP-GTIDS', `--exclude-gtids=${from}`],
    ...['--stop-never', '--connection-server-id=77', '--verbose', ''],
  ];
  const child = spawn('stdbuf', ['-oL', ...command], { stdio: ['ignore', 'pipe', 'ignore'] });
  const keys = new Set<string>();
  let [seen, current] = [from, from];
  let isOfTable = false;
  createInterface(child.stdout).on('line', (line) => {
    const gtid = /GTID_NEXT= '(.+:\d+)'/.exec(line)?.[1];
    const key = /^### +@1=(\d+)/.exec(line)?.[1];
    if (gtid !== undefined) [seen, current] = [current, GtidSet.parse(`${current},${gtid}`)];
    if (key !== undefined && isOfTable) keys.add(key);
    if (/^### [A-Z ]+`/.test(line)) isOfTable = line.endsWith('`changed`.`t`');
    if (line.startsWith('COMMIT')) seen = current;
  });
  return {
    keysUpTo: async (end) => {
      const isOver = async () => child.exitCode !== null || end.isSubsetOf(seen) || null;
      await eventually(isOver, `the binlog is read up to ${end}`);
      assert(end.isSubsetOf(seen), 'the binlog has ended');
      return [...keys];
    },
    [Symbol.dispose]: () => child.kill('SIGKILL'),
  };
}

async function executedAt(session: Connection): Promise<GtidSet> {
  const [row] = await rowsOf(session, 'SELECT @@GLOBAL.gtid_executed AS executed');
  return GtidSet.parse(row?.['executed']);
}

async function rowsOf(session: Connection, sql: string): Promise<RowDataPacket[]> {
  return (await session.query<RowDataPacket[]>(sql))[0];
}
