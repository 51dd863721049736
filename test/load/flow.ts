import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { renderTable } from '../../cli/text/table.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { eventually } from '../support/eventually.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { SlowedProcesses } from '../support/slowed-processes.ts';
import { verify } from '../support/verify.ts';
import { Workload } from '../support/workload.ts';

// Flow control and the estimated time to take over, with real servers under load. Exits with status
// 1 if commits wait when they must not, or do not wait when they must, or a write is lost.
// `node test/load/flow.ts [--seconds 15] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '15' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const phaseMs = 1000 * Number(values.seconds);
const ids = ['n1', 'n2', 'n3'];
const replicas = ['n2', 'n3'];
const table = 'flow.writes';
const slowdown = { runMs: 10, pauseMs: 490 };
/** The primary needs this long to learn that a replica is stuck, drained or gone. */
const noticeMs = 6000;
const pollMs = 250;
/** A few rows with a costly generated column stand for a large table. */
const longAlter =
  'ALTER TABLE flow.big ADD digest CHAR(64) AS (SHA2(REPEAT(id, 1000000), 256)) STORED';
const bigRows = 400;

const rows: string[][] = [];
const findings: string[] = [];

await using nodes = await LoneNodes.prepared(Number(values['base-port']));
const admin = ['--admin', nodes.adminAddress('n1')];
await startCluster();
const login = { user: 'app', password: 'secret', ports: [nodes.ports('n1').readWrite] };
await using workload = new Workload({ ...login, writers: 4, table, restMs: 0 });
await workload.progress(200);

await phase('all are healthy', { mustWait: false });
await oneIsSlow();
await bothAreSlow();
await bothAreStuck();
await bothAreInLongAlter();
await oneIsDown();

const history = await workload.stop();
findings.push(...(await verify({ appPassword: 'secret', settled }, table, [history])).violations);
findings.push(...history.errors.keys());
const header = ['replicas', 'committed', 'best applied', 'left', 'delayed commits', 'estimate'];
print(`\n${renderTable(header, rows, { colours: false })}`);
for (const finding of findings) print(finding);
process.exitCode = findings.length === 0 ? 0 : 1;

/** n1 is the primary. */
async function startCluster(): Promise<void> {
  for (const id of ids) nodes.start(id);
  const [first] = await settled();
  if (first?.mysql.role !== 'primary') await mustSucceed(['transfer', 'n1', ...admin]);
  await using app = await nodes.connect('n1');
  await app.query('CREATE DATABASE flow');
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  await app.query('CREATE TABLE flow.big (id INT PRIMARY KEY)');
  const keys = Array.from({ length: bigRows }, (_, key) => [100 + key]);
  await app.query('INSERT INTO flow.big VALUES ?', [keys]);
}

async function oneIsSlow(): Promise<void> {
  using _slowed = await slow(['n2']);
  await phase('one is slow', { mustWait: false });
}

async function bothAreSlow(): Promise<void> {
  await caughtUp();
  using _slowed = await slow(replicas);
  await phase('both become slow', { mustWait: true });
  await phase('both stay slow', { mustWait: true });
  print(await mustSucceed(['status', ...admin]));
  const metrics = await (await fetch(`http://${nodes.adminAddress('n1')}/metrics`)).text();
  print(metrics.match(/^binraft_flow_control.*/gm)?.join('\n') ?? '');
}

async function bothAreStuck(): Promise<void> {
  await caughtUp();
  await using locks = new AsyncDisposableStack();
  for (const id of replicas) {
    const root = locks.use(await connectRoot({ directory: nodes.directoryOf(id) }));
    await root.query(`LOCK TABLES ${table} READ`);
  }
  await phase('both are stuck', { mustWait: false });
}

/** Prints the best replica's estimates beside the time that the ALTER really takes. */
async function bothAreInLongAlter(): Promise<void> {
  await caughtUp();
  await using app = await nodes.connect('n1');
  const beganMs = performance.now();
  await app.query(longAlter);
  const committedMs = performance.now();
  const { commitIndex } = (await nodes.status('n1')).raft;
  await delay(1000);
  const estimates: string[] = [];
  let estimateMs = 0;
  await phase('both are in an ALTER', {
    mustWait: false,
    isOver: (statuses) => {
      const ms = 1000 * Math.min(...statuses.map(({ mysql }) => mysql.takeOverSeconds ?? 0));
      estimateMs ||= ms;
      estimates.push(seconds(ms));
      return statuses.some(({ mysql }) => mysql.appliedIndex >= commitIndex);
    },
  });
  const [primaryMs, replicaMs] = [committedMs - beganMs, performance.now() - committedMs];
  print(`ALTER: ${seconds(primaryMs)} on the primary, ${seconds(replicaMs)} on a replica`);
  print(`estimates: ${estimates.filter((_, position) => position % 8 === 0).join(', ')}`);
  if (estimateMs < primaryMs / 2) findings.push('the estimate leaves out the ALTER');
}

async function oneIsDown(): Promise<void> {
  await caughtUp();
  await nodes.stop('n3', 'SIGKILL');
  await phase('one is down', { mustWait: false });
  using _slowed = await slow(['n2']);
  await phase('one is down, one is slow', { mustWait: true });
  await mustSucceed(['drain', 'n2', ...admin]);
  await delay(noticeMs);
  await phase('one is down, one is slow and drained', { mustWait: false });
  await mustSucceed(['undrain', 'n2', ...admin]);
  nodes.start('n3');
}

interface Expectation {
  readonly mustWait: boolean;
  /** Ends the phase in place of its time. */
  readonly isOver?: (replicas: readonly NodeStatus[]) => boolean;
}

async function phase(name: string, { mustWait, isOver }: Expectation): Promise<void> {
  const endMs = performance.now() + phaseMs;
  const before = await figures();
  let now = before;
  while (!(isOver?.(now.statuses) ?? performance.now() > endMs)) {
    await delay(pollMs);
    now = await figures();
  }
  const delayed = now.delayed - before.delayed;
  const counts = [
    now.committed - before.committed,
    now.applied - before.applied,
    now.committed - now.applied,
    delayed,
  ];
  const estimate = Math.min(...now.statuses.map(({ mysql }) => mysql.takeOverSeconds ?? 0));
  rows.push([name, ...counts.map(String), `${estimate} s`]);
  print(rows.at(-1)?.join('  ') ?? '');
  if (mustWait !== delayed > 0) findings.push(`${name}: ${delayed} commits were delayed`);
}

interface Figures {
  /** The replicas that answer. */
  readonly statuses: readonly NodeStatus[];
  readonly committed: number;
  readonly applied: number;
  readonly delayed: number;
}

async function figures(): Promise<Figures> {
  const answers = await Promise.allSettled(replicas.map((id) => nodes.status(id)));
  const statuses = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  const { raft, flowControl } = await nodes.status('n1');
  return {
    statuses,
    committed: raft.commitIndex,
    applied: Math.max(...statuses.map(({ mysql }) => mysql.appliedIndex)),
    delayed: flowControl?.delayedCommits ?? 0,
  };
}

async function slow(slowed: readonly string[]): Promise<SlowedProcesses> {
  const statuses = await Promise.all(slowed.map((id) => nodes.status(id)));
  const pids = statuses.flatMap(({ mysql }) => mysql.pid ?? []);
  return new SlowedProcesses(pids, slowdown);
}

/** Waits until both replicas keep up, and flow control has ended. */
async function caughtUp(): Promise<void> {
  await eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    const isBehind = ({ mysql, flowControl }: NodeStatus): boolean =>
      (mysql.lagSeconds ?? 1) > 0.5 || Boolean(flowControl?.slowedFor);
    return statuses.some(isBehind) ? null : true;
  }, 'both replicas keep up');
  // The primary remembers for a moment that a replica was slow.
  await delay(2000);
}

function settled(): Promise<readonly NodeStatus[]> {
  return eventually(async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    return isSettled(statuses) ? statuses : null;
  }, 'all nodes have applied the log');
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
