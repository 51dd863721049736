import { mkdtempSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import { defaultCacheDirectory } from '../../../tools/install/find-mysql.ts';
import { renderTable } from '../../../tools/text/table.ts';
import { allPlayRoles } from '../../faults/nemesis/everyone-back.ts';
import { statuses } from '../../faults/nemesis/serving-leader.ts';
import { forgetRun, noteRun } from '../../faults/site/leftovers.ts';
import { ownIdentity } from '../../faults/site/run-identity.ts';
import { type RunningSite, startSite } from '../../faults/site/start-site.ts';
import { balancerMs, startBalancer } from '../../support/balancer.ts';
import { eventually, until } from '../../support/eventually.ts';
import { kill } from '../../support/processes.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { installClients } from '../install.ts';
import { Application, poolClients, type Request } from './application.ts';

// What the connection pools of four drivers see behind HAProxy, in planned work and in failures.
// Exits with status 1 if a switchover gives an error, or the table contradicts an answer.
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
const words = { retry: 'safe to retry', unknown: 'unknown', lost: 'lost connection' } as const;

const events: readonly (readonly [name: string, act: (site: RunningSite) => Promise<void>])[] = [
  [`${values.switchovers} switchovers`, switchOver],
  ['rolling restart', restartAll],
  ["primary's MySQL killed", async (site) => signal((await primaryOf(site)).mysql.pid, 'SIGKILL')],
  ["primary's node killed", async (site) => kill((await primaryOf(site)).pid, 'SIGKILL')],
  ['primary cut off', cutOff],
];

const { XDG_CACHE_HOME: xdgCacheHome } = process.env;
const npmFolder = join(defaultCacheDirectory({ xdgCacheHome, home: homedir() }), 'clients/');
const clients = poolClients(npmFolder);
if (values.install) await installClients([...clients, { debian: ['haproxy'] }], npmFolder, print);
const applications: Application[] = [];
if (!values['only-install']) process.exitCode = await main();

async function main(): Promise<number> {
  const run = ownIdentity();
  const directory = mkdtempSync(join(tmpdir(), 'binraft-pools-'));
  noteRun(run, { folders: [directory], temporary: directory });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => forgetRun(run, { hasVerdict: false }));
  const plain = { withSpare: false, withDisks: false, withClocks: false, confirmsOnce: false };
  const place = { run, directory, basePort: port, network: 'link-proxies' } as const;
  const options = { ...plain, ...place, nodeCount: 3, tickMs: null, onLine: () => undefined };
  const site = stack.use(await startSite(options, new AbortController().signal));
  await query(site, 'CREATE DATABASE pools; CREATE TABLE pools.t (id VARCHAR(40) PRIMARY KEY)');
  stack.use(startBalancer({ directory, port }, site.nodes));
  for (const client of clients)
    applications.push(stack.use(new Application(client, port, site.appPassword)));
  await progress();

  const seen: (readonly Request[])[][] = [];
  for (const [name, act] of events) {
    print(name);
    const from = applications.map(({ requests }) => requests.length);
    await act(site);
    await progress();
    await allPlayRoles(site);
    await delay(balancerMs);
    await progress();
    seen.push(applications.map(({ requests }, at) => requests.slice(from[at])));
  }
  const all = applications.flatMap(({ requests }) => requests);
  const stored = new Set((await query(site, 'SELECT id FROM pools.t')).map((row) => row['id']));
  const wrong = all.filter(({ id, told }) => told === (stored.has(id) ? 'retry' : 'ok'));
  const rows = seen.map((row, at) => [events[at]?.[0] ?? '', ...row.map(summaryOf)]);
  print(`\n${renderTable(['', ...clients.map(({ name }) => name)], rows, { colours: false })}`);
  print(`\n${all.length} requests, ${wrong.length} answers that the table contradicts`);
  const errors = all.filter(({ told }) => told !== 'ok');
  for (const { id, message } of values.messages ? errors : wrong) print(`${id} ${message}`);
  return wrong.length === 0 && seen[0]?.flat().every(({ told }) => told === 'ok') ? 0 : 1;
}

function summaryOf(requests: readonly Request[]): string {
  const counts = Object.entries(words).flatMap(([kind, text]) => {
    const count = requests.filter(({ told }) => told === kind).length;
    return count === 0 ? [] : [`${count} ${text}`];
  });
  return counts.join(', ') || 'no error';
}

/** Waits until every application has had ten more successes. */
async function progress(): Promise<void> {
  const successes = ({ requests }: Application): number =>
    requests.filter(({ told }) => told === 'ok').length;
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
    signal(site.sidecarPid(id), 'SIGTERM');
    await until(() => site.exits(id).length > exits, `${id} has stopped`);
    site.revive(id);
    await allPlayRoles(site);
    await delay(balancerMs);
  }
}

async function cutOff(site: RunningSite): Promise<void> {
  const { node } = await primaryOf(site);
  const cut = { traffic: 'everything', lostPermille: 1000, delayMs: 0 } as const;
  const others = site.nodes.filter(({ id }) => id !== node);
  await site.network.apply(
    others.flatMap(({ id }) => [
      { ...cut, from: node, to: id },
      { ...cut, from: id, to: node },
    ]),
  );
  await delay(partitionMs);
  await site.network.apply([]);
}

function signal(pid: number | null, name: NodeJS.Signals): void {
  assert(pid !== null, 'the process runs');
  kill(pid, name);
}

function primaryOf(site: RunningSite): Promise<Awaited<ReturnType<typeof statuses>>[number]> {
  const find = async () => (await statuses(site)).find(({ proxy }) => proxy.isGateOpen) ?? null;
  return eventually(find, 'a primary serves');
}

async function query(site: RunningSite, sql: string): Promise<RowDataPacket[]> {
  const { readWritePort } = site.node((await primaryOf(site)).node);
  const login = { host: '127.0.0.1', port: readWritePort, user: 'app', password: site.appPassword };
  const connection = await createConnection({ ...login, multipleStatements: true });
  using _ = { [Symbol.dispose]: () => connection.destroy() };
  return (await connection.query<RowDataPacket[]>(sql))[0];
}
