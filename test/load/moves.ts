import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { awkwardSchema } from '../support/awkward-schema.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually, until } from '../support/eventually.ts';
import { runCommand } from '../support/run-command.ts';
import {
  replicate,
  type SourceOptions,
  sourcePassword,
  startSource,
} from '../support/source-server.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { tableContents } from '../support/table-contents.ts';

// Moves live databases into a cluster as docs/operating/move.md says, and kills the leader and the
// import on the way. Both sides must have equal rows, and every write that was acknowledged.
//
//   node test/load/moves.ts [5.7] [8.0] [8.4] [managed-replica]

interface Move extends SourceOptions {
  /** The import reads a replica, with the privileges of a managed service. */
  readonly isManaged?: boolean;
}

const moves: Readonly<Record<string, Move>> = {
  '5.7': { series: '5.7', hasGtids: false },
  '8.0': { series: '8.0' },
  '8.4': { series: '8.4' },
  'managed-replica': { series: '8.0', isManaged: true },
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'base-port': { type: 'string', default: '16000' } },
});
await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
const { adminPort = 0, readWritePort = 0 } = cluster.nodes[0] ?? {};
const admin = ['--admin', String(adminPort)];
const passwordFile = join(cluster.directory, 'source.password');
const withPassword = ['--from-password-file', passwordFile];
writeFileSync(passwordFile, sourcePassword);

async function connect(
  port: number,
  user: string,
  password = sourcePassword,
): Promise<Connection & Disposable> {
  const connection = await createConnection({ host: '127.0.0.1', port, user, password });
  connection.on('error', () => undefined);
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}

function connectToCluster(): Promise<Connection & Disposable> {
  const password = readFileSync(join(cluster.directory, 'administrator.password'), 'utf8');
  return connect(readWritePort, 'administrator', password.trim());
}

/**
 * An application that keeps trying to write to one side. Its account has the name of its schema.
 */
class Application implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly #sessions: readonly Promise<void>[];
  #isRunning = true;

  constructor(port: number, schema: string) {
    this.#sessions = [1, 2].map(async () => {
      while (this.#isRunning) await this.#write(port, schema).catch(() => delay(200));
    });
  }

  async writesMore(): Promise<void> {
    const wanted = this.acknowledged.length + 50;
    await until(() => this.acknowledged.length >= wanted, 'the application writes');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#sessions);
  }

  async #write(port: number, schema: string): Promise<void> {
    using session = await connect(port, schema);
    await session.query(`USE ${schema}`);
    while (this.#isRunning) {
      const token = crypto.randomUUID();
      await session.query('BEGIN');
      await session.query('UPDATE keyless SET n = n + 1, f = RAND() * 1e7 ORDER BY n LIMIT 1');
      await session.query('INSERT INTO ledger (token) VALUES (?)', [token]);
      await session.query("UPDATE j SET v = JSON_SET(v, '$.price', RAND()) WHERE id = 1");
      await session.query('COMMIT');
      this.acknowledged.push(token);
      await delay(30);
    }
  }
}

function startImport(from: string) {
  const main = join(import.meta.dirname, '../../cli/main.ts');
  process.stdout.write(`$ binraft import ${from} --follow\n`);
  const child = spawn(process.execPath, [
    main,
    'import',
    from,
    '--follow',
    ...admin,
    ...withPassword,
  ]);
  const ended = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      process.stdout.write(chunk);
    });
  return {
    ended,
    hasSaid: (text: string): boolean => output.includes(text),
    async says(text: string): Promise<void> {
      await until(() => output.includes(text) || child.stdout.closed, `the import says "${text}"`);
      assert(output.includes(text), `the import ended without saying "${text}"`);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

async function cutover(flags: readonly string[], expected = 0): Promise<void> {
  const { status, output } = await runCommand(['cutover', ...flags, ...admin]);
  process.stdout.write(`$ binraft cutover ${flags.join(' ')}\n${output}`);
  assert.equal(status, expected);
}

async function killLeader(application: Application): Promise<void> {
  process.stdout.write('Killing the leader\n');
  await strikeLeader(cluster, 'both');
  await application.writesMore();
  await allNodesBack(cluster);
}

async function assertEqual(
  source: Connection,
  schema: string,
  acknowledged: readonly string[],
): Promise<void> {
  using copy = await connectToCluster();
  const schemas = [schema, `${schema}_late`];
  const contents = await tableContents(source, schemas);
  assert.deepEqual(await tableContents(copy, schemas), contents);
  const [ledger] = await source.query<RowDataPacket[]>(`SELECT token FROM ${schema}.ledger`);
  assert.deepEqual(
    new Set(acknowledged).difference(new Set(ledger.map(({ token }) => token))),
    new Set(),
  );
  const rows = Object.values(contents).flat().length;
  process.stdout.write(
    `PASSED: ${rows} rows are equal, with all ${acknowledged.length} acknowledged writes\n`,
  );
}

async function createApplication(
  source: Connection,
  { series }: Move,
  schema: string,
): Promise<void> {
  for (const sql of [
    ...awkwardSchema(series, schema),
    'CREATE TABLE ledger (id INT AUTO_INCREMENT PRIMARY KEY, token CHAR(36), at TIMESTAMP(6))',
    'CREATE TABLE keyless (n INT, f FLOAT)',
    'INSERT INTO keyless VALUES (0, 1234567), (0, 1234567), (1, 0.1)',
    `CREATE USER ${schema} IDENTIFIED BY '${sourcePassword}'`,
    `GRANT ALL ON ${schema}.* TO ${schema}`,
  ])
    await source.query(sql);
}

async function cutOverForGood(atSource: Application, isStoppedByHand: boolean): Promise<void> {
  const flags = ['--no-way-back', ...(isStoppedByHand ? ['--source-is-stopped'] : [])];
  await cutover([], 1);
  await cutover([...flags, '--dry-run']);
  if (isStoppedByHand) await atSource[Symbol.asyncDispose]();
  await cutover(flags);
}

/** There is no way back to a table of another engine. InnoDB refuses the format of `grouped`. */
async function leaveOnlyInnoDb(source: Connection, schemas: readonly string[]): Promise<void> {
  await cutover(['--dry-run'], 1);
  for (const schema of schemas) {
    await source.query(`ALTER TABLE ${schema}.hashed ENGINE = InnoDB`);
    await source.query(`DROP TABLE ${schema}.grouped`);
  }
}

async function cutOverAndBack(atSource: Application, inCluster: Application): Promise<void> {
  await cutover(['--dry-run']);
  assert.equal(inCluster.acknowledged.length, 0, 'the cluster took a write before the cutover');
  await cutover([]);
  const fenced = atSource.acknowledged.length;
  await inCluster.writesMore();
  await killLeader(inCluster);
  await atSource[Symbol.asyncDispose]();
  assert.equal(atSource.acknowledged.length, fenced, 'the source took a write after the cutover');
  await cutover(['--back', ...withPassword]);
}

async function runMove(move: Move, schema: string): Promise<void> {
  await using primary = await startSource(move);
  await using replica = move.isManaged ? await startSource(move) : null;
  using source = await connect(primary.port, 'mover');
  await createApplication(source, move, schema);
  if (replica !== null) {
    await replicate(replica, primary);
    using _ = await eventually(() => connect(replica.port, schema), 'the replica has the schema');
  }
  await using atSource = new Application(primary.port, schema);
  const from = replica ? `managed@127.0.0.1:${replica.port}` : `mover@127.0.0.1:${primary.port}`;
  {
    await using killed = startImport(from);
    await killed.says('loading');
    await killLeader(atSource);
    await killed.says('The cluster follows within seconds');
    await atSource.writesMore();
  }
  await using running = startImport(from);
  await running.says('The cluster follows within seconds');
  await killLeader(atSource);
  // This schema arrives through the binlog.
  for (const sql of awkwardSchema(move.series, `${schema}_late`)) await source.query(sql);

  if (move.series === '5.7' || replica !== null) {
    // The cluster cannot read the password hashes of 5.7.
    using administrator = await connectToCluster();
    await administrator.query(`ALTER USER ${schema} IDENTIFIED BY '${sourcePassword}'`);
    await assert.rejects(connect(readWritePort, schema), /is locked/);
    await cutOverForGood(atSource, replica !== null);
    await assertEqual(source, schema, atSource.acknowledged);
    await using inCluster = new Application(readWritePort, schema);
    await inCluster.writesMore();
  } else {
    await using inCluster = new Application(readWritePort, schema);
    await leaveOnlyInnoDb(source, [schema, `${schema}_late`]);
    await cutOverAndBack(atSource, inCluster);
    await assertEqual(source, schema, [...atSource.acknowledged, ...inCluster.acknowledged]);
    await using returned = new Application(primary.port, schema);
    await returned.writesMore();
  }
  await running.says('All is there');
  assert(!running.hasSaid('Warning'), 'the import has warned without a cause');
  assert.deepEqual(await running.ended, [0, null]);
  await cutover(['--finish', ...withPassword]);
}

for (const name of positionals.length > 0 ? positionals : Object.keys(moves)) {
  const move = moves[name];
  assert(move !== undefined, `the moves are ${Object.keys(moves).join(', ')}`);
  process.stdout.write(`\nThe move from ${name}\n`);
  await runMove(move, `shop${name.replaceAll(/\W/g, '')}`);
}
