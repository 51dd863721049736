import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { defaultCacheDirectory } from '../../../cli/find-mysql/find-mysql.ts';
import { renderTable } from '../../../cli/text/table.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { cutOff, primaryOf, startPlainSite } from '../../faults/site/plain-site.ts';
import type { RunningSite } from '../../faults/site/start-site.ts';
import { balancerMs, startBalancer } from '../../support/balancer.ts';
import { until } from '../../support/eventually.ts';
import { kill } from '../../support/processes.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { installClients, versionOf } from '../install.ts';
import { Application, type PoolClient, poolClients, type Request } from './application.ts';

// What the connection pools of four drivers see behind HAProxy, in planned work and in failures.
// Exits with status 1 if a promise of the manual is broken, and with 2 if a program is missing.
// `npm run test:pools -- [--switchovers 20] [--no-install] [--only-install] [--messages]`

const { values } = parseArgs({
  allowNegative: true,
  options: {
    switchovers: { type: 'string', default: '20' },
    install: { type: 'boolean', default: true },
    'only-install': { type: 'boolean', default: false },
    messages: { type: 'boolean', default: false },
    'base-port': { type: 'string', default: '15500' },
  },
});
const port = Number(values['base-port']);
const partitionMs = 8000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const words = { retry: 'not executed', lost: 'disconnected', unknown: 'unknown' } as const;

interface ClusterEvent {
  readonly name: string;
  act(site: RunningSite): Promise<void>;
  /** Whether an application may see this error. Without the rule, it may see any. */
  allows?(outcome: Request['outcome'], client: PoolClient): boolean;
}

const events: readonly ClusterEvent[] = [
  { name: `${values.switchovers} switchovers`, act: switchOver, allows: () => false },
  {
    name: 'rolling restart',
    act: restartAll,
    allows: (outcome, { checksConnections }) => outcome !== 'unknown' && checksConnections !== true,
  },
  {
    name: "the primary's MySQL is killed",
    act: async (site) => signal((await primaryOf(site)).mysql.pid, 'SIGKILL'),
    allows: (outcome) => outcome !== 'unknown',
  },
  {
    name: "the primary's node is killed",
    act: async (site) => kill((await primaryOf(site)).pid, 'SIGKILL'),
  },
  {
    name: `the primary is cut off for ${partitionMs / 1000} s`,
    act: async (site) => cutOff(site, (await primaryOf(site)).node, partitionMs),
  },
];

const { XDG_CACHE_HOME: xdgCacheHome } = process.env;
const npmDirectory = join(defaultCacheDirectory({ xdgCacheHome, home: homedir() }), 'clients/');
const clients = poolClients(npmDirectory);
if (values.install)
  await installClients([...clients, { debian: ['haproxy'] }], npmDirectory, print);
const applications: Application[] = [];
if (!values['only-install']) process.exitCode = await main();

async function main(): Promise<number> {
  const missing = await missingPrograms();
  if (missing.length > 0) {
    print(`not installed: ${missing.join(', ')}`);
    return 2;
  }
  await using stack = new AsyncDisposableStack();
  const { site, directory } = await startPlainSite(stack, port);
  await query(site, 'CREATE DATABASE pools; CREATE TABLE pools.t (id VARCHAR(80) PRIMARY KEY)');
  stack.use(startBalancer({ directory, port }, site.nodes));
  for (const client of clients)
    applications.push(stack.use(new Application(client, port, site.appPassword)));
  await progress();

  const seen: (readonly Request[])[][] = [];
  for (const { name, act } of events) {
    print(name);
    const from = applications.map(({ requests }) => requests.length);
    await act(site);
    await progress();
    await allNodesBack(site);
    await delay(balancerMs);
    await progress();
    seen.push(applications.map(({ requests }, at) => requests.slice(from[at])));
  }
  const stored = new Set((await query(site, 'SELECT id FROM pools.t')).map((row) => row['id']));
  return report(seen, stored);
}

async function missingPrograms(): Promise<readonly string[]> {
  const missing = spawnSync('haproxy', ['-v']).status === 0 ? [] : ['HAProxy'];
  for (const client of clients)
    if ((await versionOf(client, { npmDirectory, serverVersion: '' })) === null)
      missing.push(client.name);
  return missing;
}

/** `seen` has the requests of each event and application, `stored` the ids in the database. */
function report(seen: readonly (readonly Request[])[][], stored: ReadonlySet<string>): number {
  const all = seen.flat(2);
  const wrong = all.filter(
    ({ id, outcome }) => outcome !== 'unknown' && (outcome === 'ok') !== stored.has(id),
  );
  const forbidden = events.flatMap(({ allows }, row) =>
    clients.flatMap((client, column) =>
      (seen[row]?.[column] ?? []).filter(
        ({ outcome }) => outcome !== 'ok' && allows?.(outcome, client) === false,
      ),
    ),
  );
  const headers = ['', ...clients.map(({ name }) => name)];
  const rows = events.map(({ name }, row) => [name, ...(seen[row] ?? []).map(summaryOf)]);
  const total = `Of ${all.length.toLocaleString('en')} requests, ${wrong.length} got an answer that the database contradicts.`;
  print(`\n${renderTable(headers, rows, { colours: false })}\n\n${total}`);
  const faults = [...wrong, ...forbidden];
  const errors = values.messages ? all.filter(({ outcome }) => outcome !== 'ok') : [];
  for (const { id, outcome, message } of [...errors, ...faults])
    print(`${id} ${outcome} ${message}`);
  return faults.length > 0 ? 1 : 0;
}

function summaryOf(requests: readonly Request[]): string {
  const counts = Object.entries(words).flatMap(([kind, text]) => {
    const count = requests.filter(({ outcome }) => outcome === kind).length;
    return count === 0 ? [] : [`${count} ${text}`];
  });
  return counts.join(', ') || 'no error';
}

/** Waits until every application has had ten more successes. */
async function progress(): Promise<void> {
  const successes = ({ requests }: Application): number =>
    requests.filter(({ outcome }) => outcome === 'ok').length;
  const from = applications.map(successes);
  const isMade = (): boolean =>
    applications.every((each, at) => successes(each) >= (from[at] ?? 0) + 10);
  await until(isMade, 'all applications work');
}

async function switchOver(site: RunningSite): Promise<void> {
  for (let done = 0; done < Number(values.switchovers); done += 1) {
    const { id } = site.nodes[done % site.nodes.length] ?? { id: '' };
    const { node } = await primaryOf(site);
    await mustSucceed(['transfer', ...(node === id ? [] : [id]), ...site.asking(node)]);
    await progress();
  }
}

async function restartAll(site: RunningSite): Promise<void> {
  for (const { id } of site.nodes) {
    const exits = site.exits(id).length;
    signal(site.nodePid(id), 'SIGTERM');
    await until(() => site.exits(id).length > exits, `${id} has stopped`);
    await site.revive(id);
    await allNodesBack(site);
    await delay(balancerMs);
  }
}

function signal(pid: number | null, name: NodeJS.Signals): void {
  assert(pid !== null, 'the process runs');
  kill(pid, name);
}

async function query(site: RunningSite, sql: string): Promise<RowDataPacket[]> {
  const { readWritePort } = site.node((await primaryOf(site)).node);
  const login = { host: '127.0.0.1', port: readWritePort, user: 'app', password: site.appPassword };
  const connection = await createConnection({ ...login, multipleStatements: true });
  using _ = { [Symbol.dispose]: () => connection.destroy() };
  return (await connection.query<RowDataPacket[]>(sql))[0];
}
