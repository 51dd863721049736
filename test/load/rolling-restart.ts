import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createPool, type Pool, type PoolConnection, type RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { renderTable } from '../../cli/text/table.ts';
import { balancerMs, startBalancer } from '../support/balancer.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';

// Rolling restarts behind HAProxy, which must be installed and runs with the configuration of the
// manual. Exits with status 1 if an outcome is unknown or wrong, or a pool that checks its
// connections sees an error. `node test/load/rolling-restart.ts [--rounds 3] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const basePort = Number(values['base-port']);
const ids = ['n1', 'n2', 'n3'];
const clientsEach = 4;
const pauseMs = 40;
const safeToRetry = /PROXY_(?:NOT_EXECUTED|TRANSACTION_ROLLED_BACK|SESSION_MOVED)/;

/** An application with its own pool, which records the outcome of each insert. */
class Application {
  readonly name: string;
  readonly checksConnections: boolean;
  readonly committed = new Set<string>();
  readonly refused = new Set<string>();
  /** The errors that leave open whether a write happened. */
  readonly unknown: string[] = [];
  readonly #usesTransactions: boolean;
  readonly #pool: Pool;
  readonly #clients: Promise<void>[];
  #isStopped = false;

  constructor(checksConnections: boolean, usesTransactions: boolean) {
    this.name = `${checksConnections ? 'checking' : 'plain'} pool, ${usesTransactions ? 'transactions' : 'autocommit'}`;
    this.checksConnections = checksConnections;
    this.#usesTransactions = usesTransactions;
    this.#pool = createPool({
      host: '127.0.0.1',
      port: basePort,
      user: 'app',
      password: 'secret',
      allowPublicKeyRetrieval: true,
    });
    this.#clients = Array.from({ length: clientsEach }, (_, client) => this.#run(client));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
    await this.#pool.end();
  }

  async #run(client: number): Promise<void> {
    for (let request = 0; !this.#isStopped; request += 1) {
      const id = `${this.name} ${client} ${request}`;
      try {
        await this.#insert(id);
        this.committed.add(id);
      } catch (thrown) {
        if (safeToRetry.test(messageOf(thrown))) this.refused.add(id);
        else this.unknown.push(messageOf(thrown));
      }
      await delay(pauseMs);
    }
  }

  async #insert(id: string): Promise<void> {
    const connection = await this.#connection();
    try {
      if (this.#usesTransactions) await connection.beginTransaction();
      await connection.query('INSERT INTO rolling.t VALUES (?)', [id]);
      if (this.#usesTransactions) await connection.commit();
      connection.release();
    } catch (thrown) {
      connection.destroy();
      throw thrown;
    }
  }

  /** A checking pool pings each connection, and takes another one if that fails. */
  async #connection(): Promise<PoolConnection> {
    for (;;) {
      const connection = await this.#pool.getConnection();
      try {
        if (this.checksConnections) await connection.ping();
        return connection;
      } catch {
        connection.destroy();
      }
    }
  }
}

// Without HAProxy, this fails before any node is started.
execFileSync('haproxy', ['-v']);
await using nodes = await LoneNodes.prepared(basePort);
for (const id of ids) nodes.start(id);
for (const id of ids) await untilReady(id);
await onPrimary('CREATE DATABASE rolling');
await onPrimary('CREATE TABLE rolling.t (id VARCHAR(80) PRIMARY KEY)');
using _balancer = startBalancer(
  { directory: nodes.directory, port: basePort },
  ids.map((id) => ({
    readWritePort: nodes.ports(id).readWrite,
    adminPort: nodes.ports(id).admin,
  })),
);
await delay(balancerMs);
const applications = [true, false].flatMap((checks) =>
  [true, false].map((transactions) => new Application(checks, transactions)),
);

for (let round = 0; round < Number(values.rounds); round += 1) {
  for (const id of ids) {
    await delay(balancerMs);
    const { raft, proxy } = await nodes.status(id);
    const begunMs = performance.now();
    await nodes.stop(id);
    const seconds = ((performance.now() - begunMs) / 1000).toFixed(1);
    print(
      `${id}, a ${raft.role} with ${proxy.readWriteSessions} sessions, stopped in ${seconds} s`,
    );
    nodes.start(id);
    await untilReady(id);
  }
}

await Promise.all(applications.map((application) => application.stop()));
const stored = new Set((await onPrimary('SELECT id FROM rolling.t')).map((row) => row['id']));
const results = applications.map((application) => {
  const { name, checksConnections, committed, refused, unknown } = application;
  const wrong = committed.difference(stored).size + refused.intersection(stored).size;
  const findings = wrong + unknown.length + (checksConnections ? refused.size : 0);
  const hasPassed = committed.size > 0 && findings === 0;
  const counts = [committed.size, refused.size, unknown.length, wrong];
  return { hasPassed, row: [name, ...counts.map(String)] };
});
const header = ['application', 'committed', 'safe to retry', 'unknown', 'wrong'];
const rows = results.map(({ row }) => row);
print(`\n${renderTable(header, rows, { colours: false })}`);
for (const error of new Set(applications.flatMap(({ unknown }) => unknown))) print(error);
process.exitCode = results.every(({ hasPassed }) => hasPassed) ? 0 : 1;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function onPrimary(statement: string): Promise<RowDataPacket[]> {
  await using app = await nodes.connect('n1');
  return (await app.query<RowDataPacket[]>(statement))[0];
}

async function untilReady(id: string): Promise<void> {
  const url = `http://${nodes.adminAddress(id)}/ready`;
  await eventually(async () => (await fetch(url, { method: 'HEAD' })).ok || null, `${id} is ready`);
}
