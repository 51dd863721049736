import { randomInt } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../../../base/random.ts';
import { requestTransfer } from '../../../cli/transfer/request-transfer.ts';
import { eventually, until } from '../../support/eventually.ts';
import { fillLogUntil } from '../../support/fill-log.ts';
import { restartWithOwnMounts } from '../../support/volume.ts';
import { Clients, connectAdministrator, schema } from './clients.ts';
import { findFaults, transactionsRunBy } from './compare.ts';
import type { Host } from './host.ts';
import { createHosts, ids, settled, untilUnsynced } from './hosts.ts';
import { type Circumstance, circumstances, type Kind, kindOfCut, requiredLosses } from './kinds.ts';

// Cuts the power of nodes under load, so that they really lose what they had not synced. After each
// cut every server must have all that was acknowledged and equal the others, and none may have been
// rebuilt. A run also fails if no unsynced write was lost. Needs root, ext4 and Perl.
// `node test/load/power-cuts/run.ts [--cuts 100] [--minutes N] [--seed N]`

const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '100' },
    /** Ends the run earlier. */
    minutes: { type: 'string', default: 'Infinity' },
    seed: { type: 'string', default: String(randomInt(1_000_000)) },
    'base-port': { type: 'string', default: '16000' },
    inside: { type: 'boolean', default: false },
  },
});

if (!values.inside) restartWithOwnMounts();

/** Chance decides what a cut loses, so a short run may need some more to meet every loss. */
const extraCutsMax = 20;
const compacted = /"event":"log-compacted"/;
const random = new SeededRandom(Number(values.seed));
const clients = new Clients(random);
const directory = mkdtempSync(join(tmpdir(), 'binraft-power-'));
/** One set for each cut so far. */
const cuts: ReadonlySet<Circumstance>[] = [];
const totals = { machines: 0, cutsOfAll: 0, reapplied: 0 };
const hosts = await createHosts(directory, Number(values['base-port']));
const password = readFileSync(join(directory, 'administrator.password'), 'utf8').trim();
const begunMs = performance.now();
print(`seed ${values.seed}; the logs of the nodes are in ${directory}`);

try {
  await run();
} catch (thrown) {
  for (const host of hosts) print(await host.describe());
  throw thrown;
} finally {
  await Promise.all(hosts.map((host) => host.remove()));
  for (const id of ids) rmSync(join(directory, `${id}.volume`));
}
rmSync(directory, { recursive: true });

async function run(): Promise<void> {
  for (const host of hosts) host.start();
  let primary = await settled(hosts);
  const port = primary.node.readWritePort;
  const setup = await eventually(() => connectAdministrator({ port, password }), 'a login');
  for (const sql of schema) await setup.query(sql);
  setup.destroy();
  while (needsAnotherCut()) {
    const kind = kindOfCut(cuts.length);
    const before = { primary, unanswered: clients.unanswered };
    await untilUnsynced(primary);
    const met = await cutUnderLoad(kind, primary);
    primary = await settled(hosts);
    const faults = await findFaults(hosts, clients);
    if (logged(/"event":"server-condemned"/) > 0) faults.push('a server was condemned');
    if (logged(/"event":"snapshot-taken"/) > 0) faults.push('a node has made a copy');
    cuts.push(met);
    if (faults.length > 0) throw new Error(`cut ${cuts.length} (${kind}):\n${faults.join('\n')}`);
    // If a restarted primary applies a transaction that it had acknowledged, InnoDB had lost it.
    const applied = /^(?:primary|all)/.test(kind) ? await transactionsRunBy(before.primary) : 0;
    const reapplied = Math.max(0, applied - (clients.unanswered - before.unanswered));
    if (reapplied > 0) met.add('commits');
    totals.reapplied += reapplied;
    const progress = `${String(cuts.length).padStart(4)}  ${seconds().padStart(4)} s`;
    print(`${progress}  equal after: ${kind.padEnd(32)}${[...met].join(' ')}`.trimEnd());
  }
  report();
  const missing = missingLosses().map((loss) => circumstances[loss]);
  if (missing.length > 0) throw new Error(`there were no ${missing.join(', and no ')}`);
}

function needsAnotherCut(): boolean {
  const cutsMax = Number(values.cuts) + (missingLosses().length > 0 ? extraCutsMax : 0);
  return cuts.length < cutsMax && Number(seconds()) < 60 * Number(values.minutes);
}

function missingLosses(): readonly Circumstance[] {
  return requiredLosses.filter((loss) => !cuts.some((met) => met.has(loss)));
}

async function cutUnderLoad(kind: Kind, primary: Host): Promise<Set<Circumstance>> {
  const stop = new AbortController();
  const replicas = hosts.filter((host) => host !== primary);
  const isOfAll = kind.startsWith('all');
  const victims = isOfAll
    ? [primary, ...replicas]
    : kind === 'replica'
      ? replicas.slice(0, 1)
      : [primary];
  const binlog = primary.newestBinlog();
  const compactions = logged(compacted, victims);
  const working = clients.run({ port: primary.node.readWritePort, password }, stop.signal);
  await clients.untilWritten(4);
  await leadUpTo(kind, primary);
  const release = await leaveWritesUnsynced(kind !== 'former primary');
  if (kind.endsWith('in a rotation')) await primary.freezeInRotation();
  if (random.below(0, 2) === 0) release();
  // In `all`, the primary lasts a moment longer, and writes what no majority has.
  const early = kind === 'all' ? replicas.map((host) => host.freeze()) : [];
  await delay(random.below(0, 40));
  const met = new Set<Circumstance>();
  if (clients.statementsInFlight > 0) met.add('ddl');
  if (victims.includes(primary) && primary.newestBinlog() !== binlog) met.add('rotation');
  stop.abort();
  await Promise.all([...early, cutPower(victims, met)]);
  release();
  if (logged(compacted, victims) > compactions) met.add('compaction');
  if (isOfAll) totals.cutsOfAll += 1;
  if (kind === 'primary, again in its recovery') {
    await eventually(async () => (await primary.status()).mysql.pid, 'its MySQL starts');
    await delay(random.below(0, 1200));
    await cutPower(victims, met);
  }
  await working;
  return met;
}

/**
 * DDL syncs the redo log, so a cut in the middle of it finds little to lose. Before most cuts, DDL
 * therefore pauses for some transactions. Returns the function that ends the pause.
 */
async function leaveWritesUnsynced(isWriting: boolean): Promise<() => void> {
  if (!isWriting || random.below(0, 4) === 0) return () => undefined;
  const release = clients.holdStatements();
  await until(() => clients.statementsInFlight === 0, 'no DDL is in flight');
  await clients.untilWritten(random.below(6, 20));
  return release;
}

/** Runs the steps that precede this kind of cut, under load. */
async function leadUpTo(kind: Kind, primary: Host): Promise<void> {
  await delay(random.below(100, 1000));
  const admin = { host: primary.node.host, port: primary.node.adminPort };
  if (kind === 'former primary') await requestTransfer(admin, null);
  if (!kind.endsWith('after a compaction')) return;
  const awaited = kind.startsWith('all') ? hosts : [primary];
  const before = awaited.map((host) => host.count(compacted));
  const filler = await connectAdministrator({ port: primary.node.readWritePort, password });
  await fillLogUntil(filler, () =>
    awaited.every((host, at) => host.count(compacted) > (before[at] ?? 0)),
  ).finally(() => filler.destroy());
}

async function cutPower(victims: readonly Host[], met: Set<Circumstance>): Promise<void> {
  await Promise.all(victims.map((host) => host.freeze()));
  const losses = await Promise.all(victims.map((host) => host.losePower(random)));
  for (const host of victims) host.start();
  totals.machines += victims.length;
  if (losses.some((loss) => loss.binlog)) met.add('binlog');
  if (losses.some((loss) => loss.redoLog)) met.add('redo');
}

function report(): void {
  const rows = {
    'power cuts': cuts.length,
    'cuts of all nodes at once': totals.cutsOfAll,
    ...Object.fromEntries(
      Object.entries(circumstances).map(([name, text]) => [
        text,
        cuts.filter((met) => met.has(name as Circumstance)).length,
      ]),
    ),
    'machines that lost power': totals.machines,
    'acknowledged transactions that a primary lost, and applied again': totals.reapplied,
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

function logged(pattern: RegExp, by: readonly Host[] = hosts): number {
  return by.reduce((sum, host) => sum + host.count(pattern), 0);
}

function seconds(): string {
  return ((performance.now() - begunMs) / 1000).toFixed(0);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
