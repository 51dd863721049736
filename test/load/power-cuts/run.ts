import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { parse, stringify } from 'yaml';
import { SystemClock } from '../../../base/clock.ts';
import { SeededRandom } from '../../../base/random.ts';
import { runSnapshot } from '../../../cli/snapshot.ts';
import { requestTransfer } from '../../../tools/client/request-transfer.ts';
import { joined } from '../../../tools/local/kept-settings.ts';
import { writeClusterFiles } from '../../faults/site/cluster-files.ts';
import { needTool } from '../../faults/site/run-tool.ts';
import { isSettled } from '../../support/binraft-cluster.ts';
import { eventually, until } from '../../support/eventually.ts';
import { prepareServers } from '../../support/prepare-servers.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { Clients, connectAdministrator, schema } from './clients.ts';
import { findFaults } from './compare.ts';
import { Host } from './host.ts';
import { Volume } from './volume.ts';

// Cuts the power of nodes under load, so that they really lose what they had not synced. After each
// cut every server must have all that was acknowledged and equal the others, and none may have been
// rebuilt. Needs root, ext4 and Perl.
// `node test/load/power-cuts/run.ts [--cuts 100] [--seed N]`

const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(randomInt(1_000_000)) },
    'base-port': { type: 'string', default: '16000' },
    inside: { type: 'boolean', default: false },
  },
});

if (!values.inside) {
  // The mounts of a namespace go with its last process, however this program ends.
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1), '--inside'];
  const { status } = spawnSync('unshare', ['--mount', ...command], { stdio: 'inherit' });
  process.exit(status ?? 1);
}

const kinds = [
  'primary',
  'all',
  'primary',
  'former primary',
  'all',
  'primary, again in its recovery',
  'primary',
  'all',
  'replica',
  'primary',
] as const;
/** Waits for a snapshot, which takes too long for every round. */
const afterCompaction = { kind: 'primary, after a compaction', first: 3, every: 25 } as const;
type Kind = (typeof kinds)[number] | typeof afterCompaction.kind;
const compacted = /"event":"log-compacted"/;
const settings = { mysql: { options: { max_binlog_size: 128 * 1024 } } };
const ids = ['n1', 'n2', 'n3'];
const random = new SeededRandom(Number(values.seed));
const clients = new Clients(random);
const directory = mkdtempSync(join(tmpdir(), 'binraft-power-'));
const totals = { cuts: 0, machines: 0, withLostBinlog: 0 };
const hosts = await createHosts();
const password = readFileSync(join(directory, 'administrator.password'), 'utf8').trim();
const begunMs = performance.now();
print(`seed ${values.seed}; the logs of the nodes are in ${directory}`);

try {
  await run();
} finally {
  await Promise.all(hosts.map((host) => host.remove()));
  for (const id of ids) rmSync(join(directory, `${id}.volume`));
}
rmSync(directory, { recursive: true });

async function run(): Promise<void> {
  for (const host of hosts) host.start();
  let primary = await settled();
  const port = primary.node.readWritePort;
  const setup = await eventually(() => connectAdministrator({ port, password }), 'a login');
  for (const sql of schema) await setup.query(sql);
  setup.destroy();
  while (totals.cuts < Number(values.cuts)) {
    const kind = kindOf(totals.cuts);
    await untilUnsynced(primary);
    await cutUnderLoad(kind, primary);
    primary = await settled();
    const faults = await findFaults(hosts, clients);
    if (logged(/"event":"server-condemned"/) > 0) faults.push('a server was condemned');
    totals.cuts += 1;
    if (faults.length > 0) throw new Error(`cut ${totals.cuts} (${kind}):\n${faults.join('\n')}`);
    print(`${String(totals.cuts).padStart(4)}  ${seconds().padStart(4)} s  equal after: ${kind}`);
  }
  report();
}

function kindOf(cut: number): Kind {
  if (cut % afterCompaction.every === afterCompaction.first - 1) return afterCompaction.kind;
  return kinds[cut % kinds.length] ?? 'primary';
}

async function cutUnderLoad(kind: Kind, primary: Host): Promise<void> {
  const stop = new AbortController();
  const before = clients.rows.length;
  const working = clients.run({ port: primary.node.readWritePort, password }, stop.signal);
  await until(() => clients.rows.length >= before + 20, 'clients write');
  await delay(random.below(200, 1400));
  const admin = { host: primary.node.host, port: primary.node.adminPort };
  if (kind === 'former primary') await requestTransfer(admin, null);
  if (kind === afterCompaction.kind) {
    const compactions = primary.count(compacted);
    const terminal = { hasColours: false, line: () => undefined, progress: () => undefined };
    // Refused while a node takes one by itself, which does as well.
    await runSnapshot(admin, null, { terminal, clock: new SystemClock() }).catch(() => undefined);
    await until(() => primary.count(compacted) > compactions, 'the primary compacts its log');
  }
  const replicas = hosts.filter((host) => host !== primary);
  const victims = { all: hosts, replica: replicas.slice(0, 1) }[kind as string] ?? [primary];
  if (kind === 'all') {
    // The primary lasts a moment longer, and writes what no majority has.
    await Promise.all(replicas.map((host) => host.freeze()));
    await delay(random.below(0, 30));
  }
  await cutPower(victims);
  stop.abort();
  if (kind === 'primary, again in its recovery') {
    await eventually(async () => (await primary.status()).mysql.pid, 'its MySQL starts');
    await delay(random.below(0, 1200));
    await cutPower(victims);
  }
  await working;
}

async function cutPower(victims: readonly Host[]): Promise<void> {
  await Promise.all(victims.map((host) => host.freeze()));
  const lostBytes = await Promise.all(victims.map((host) => host.losePower(random)));
  for (const host of victims) host.start();
  totals.machines += victims.length;
  if (lostBytes.some((bytes) => bytes > 0)) totals.withLostBinlog += 1;
}

/** Waits until every server has applied the whole log, and answers the primary. */
async function settled(): Promise<Host> {
  return await eventually(async () => {
    const statuses = await Promise.all(hosts.map((host) => host.status()));
    const primary = hosts[statuses.findIndex(({ proxy }) => proxy.isGateOpen)];
    return isSettled(statuses) ? (primary ?? null) : null;
  }, 'all nodes are settled');
}

/** With a primary that syncs every commit, this program would prove little. */
async function untilUnsynced({ node }: Host): Promise<void> {
  await using root = await connectRoot(node);
  const sql = 'SELECT 1 FROM DUAL WHERE @@sync_binlog = 0 AND @@innodb_flush_log_at_trx_commit = 2';
  await eventually(async () => {
    const [rows] = await root.query(sql);
    return Array.isArray(rows) && rows.length > 0 ? true : null;
  }, 'the primary does not sync');
}

async function createHosts(): Promise<readonly Host[]> {
  const volumes = await Promise.all(ids.map((id) => Volume.create(join(directory, id))));
  await prepareServers(directory, ids);
  const { machines } = await writeClusterFiles({
    directory,
    nodeCount: ids.length,
    spareCount: 0,
    basePort: Number(values['base-port']),
    tickMs: null,
    confirmsOnce: false,
    hosts: () => ({ host: '127.0.0.1', peerHost: '127.0.0.1' }),
  });
  for (const { configPath, directory: folder } of machines) {
    writeFileSync(configPath, stringify(joined(parse(readFileSync(configPath, 'utf8')), settings)));
    await needTool('sync', ['--file-system', folder]);
  }
  return volumes.flatMap((volume, place) => {
    const machine = machines[place];
    return machine === undefined ? [] : [new Host(machine, volume)];
  });
}

function report(): void {
  const rows = {
    'power cuts': totals.cuts,
    'machines that lost power': totals.machines,
    'cuts that lost a part of a binlog': totals.withLostBinlog,
    'starts that removed uncommitted transactions': logged(/"event":"binlog-cut"/),
    'starts that restored GTIDs': logged(/"event":"gtids-restored"/),
    'log compactions': logged(compacted),
    'acknowledged transactions': clients.rows.length,
    'acknowledged DDL and account statements': clients.statements,
    seconds: seconds(),
  };
  for (const [name, count] of Object.entries(rows)) print(`${String(count).padStart(8)}  ${name}`);
  print('Nothing acknowledged was lost, all servers were equal, and none was rebuilt.');
}

function logged(pattern: RegExp): number {
  return hosts.reduce((sum, host) => sum + host.count(pattern), 0);
}

function seconds(): string {
  return ((performance.now() - begunMs) / 1000).toFixed(0);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
