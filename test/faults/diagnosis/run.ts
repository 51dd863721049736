import { mkdtempSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { renderTable } from '../../../tools/text/table.ts';
import { prepareServers } from '../../support/prepare-servers.ts';
import { Workload } from '../../support/workload.ts';
import { startGuard } from '../site/guard.ts';
import { noteRun } from '../site/leftovers.ts';
import { ownIdentity } from '../site/run-identity.ts';
import { type RunningSite, startSite } from '../site/start-site.ts';
import { namedFaults, writesTable } from './faults.ts';
import { alertSpeed, Observers } from './observers.ts';
import { tryFault } from './trial.ts';

// Makes ten faults on a real cluster, one after the other. For each it prints what `binraft status`
// and the page say on every node, which alerts fire, and what repairs it. It needs root,
// strace, and the programs that the other fault tests need. Exits with status 1 if a fault is not
// named or not repaired. `node test/faults/diagnosis/run.ts [FAULT…]`

const { positionals } = parseArgs({ allowPositionals: true });
const chosen = Object.entries(namedFaults).filter(
  ([name]) => positionals.length === 0 || positionals.includes(name),
);
if (positionals.some((name) => !Object.hasOwn(namedFaults, name))) {
  print(`The faults are: ${Object.keys(namedFaults).join(', ')}`);
  process.exit(2);
}
const isChosen = (wanted: string): boolean => chosen.some(([name]) => name === wanted);

const run = ownIdentity();
const out = realpathSync(mkdtempSync(join(tmpdir(), 'diagnosis-')));
const directory = join(out, 'cluster');
noteRun(run, { folders: [directory, join(out, 'backup')], temporary: out });
// The guard removes the run's directory, and whatever else is left when this process ends.
startGuard(run);

print('Starting three nodes.');
// Disks of their own would hide the prepared directories.
if (!isChosen('full-disk')) await prepareServers(directory, ['n1', 'n2', 'n3']);
await using site = await startSite(
  {
    run,
    directory,
    nodeCount: 3,
    withSpare: false,
    basePort: 7000,
    tickMs: null,
    confirmsOnce: false,
    network: 'namespaces',
    withDisks: isChosen('full-disk'),
    withClocks: isChosen('wrong-clock'),
    onLine: () => undefined,
  },
  new AbortController().signal,
);
await using _writer = await startWriter(site);
await using observers = await Observers.start(site.nodes, print);
print(`Alert rules wait ${alertSpeed} times less than they do as shipped.`);

const rows: string[][] = [];
for (const [name, fault] of chosen) {
  print(`\n## ${name}\n`);
  const { named, alerts, repairedBy, isSound } = await tryFault(fault, {
    site,
    observers,
    out,
    print,
  });
  rows.push([name, named, repairedBy, isSound ? 'ok' : 'FAILED', alerts]);
  if (!isSound) process.exitCode = 1;
  if (repairedBy === 'nothing') break;
}
const header = ['fault', 'status says', 'repaired by', 'verdict', 'alerts'];
print(`\n${renderTable(header, rows, { colours: false })}`);

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function startWriter({
  nodes,
  appUser: user,
  appPassword: password,
}: RunningSite): Promise<Workload> {
  const hosts = nodes.map(({ host }) => host);
  const ports = nodes.map(({ readWritePort }) => readWritePort);
  const session = await createConnection({
    host: hosts[0] ?? '',
    port: ports[0] ?? 0,
    user,
    password,
  });
  await session.query(`CREATE DATABASE ${writesTable.split('.')[0]}`);
  await session.query(`CREATE TABLE ${writesTable} (id VARCHAR(40) PRIMARY KEY, writer_note TEXT)`);
  await session.end();
  return new Workload({
    hosts,
    ports,
    user,
    password,
    writers: 1,
    table: writesTable,
    restMs: 500,
  });
}
