import type { Clock } from '../../base/clock.ts';
import { addressText } from '../../base/host.ts';
import { sessionsText } from '../../base/latency-text.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import type { ClusterLatency } from '../../node/cluster/status/latency-report.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { latencyBetween } from '../latency/latency-between.ts';
import { createSchema, dropSchema, scratchSchemaName } from '../scratch/scratch-schema.ts';
import { servingLeader } from '../scratch/serving-leader.ts';
import type { SqlTarget } from '../scratch/sql-target.ts';
import { type ScratchOptions, startScratchCluster } from '../scratch/start-scratch.ts';
import type { Terminal } from '../text/terminal.ts';
import { BenchObserver } from './bench-observer.ts';
import type { LoopResult } from './closed-loop.ts';
import { createInsertTable, type InsertLoad, runInserts } from './insert-load.ts';
import { isInMemory } from './memory-disk.ts';

// `binraft bench`: the commit latency and throughput of one cluster.

export interface BenchPlan {
  /** The number of sessions of each load. */
  readonly threads: readonly number[];
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

export interface BenchCluster {
  readonly target: SqlTarget;
  /** Reports the stages of the commits. Null if no admin port is known. */
  readonly admin: AdminAddress | null;
}

export interface BenchShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface MeasuredLoad extends LoopResult {
  readonly sessions: number;
  /** The nodes' stage latencies during the load. Null if the admin port did not answer. */
  readonly stages: ClusterLatency | null;
}

export interface BenchResult {
  /** A description of the measured cluster. */
  readonly cluster: string;
  readonly seconds: number;
  /** The load with the fewest sessions is first. */
  readonly loads: readonly MeasuredLoad[];
  readonly notes: readonly string[];
}

const warmUpSessionsMax = 16;
const redrawMs = 250;

/** Starts a cluster, measures it through the leader's read-write port, and removes it. */
export async function benchScratchCluster(
  options: ScratchOptions,
  plan: BenchPlan,
  shell: BenchShell,
): Promise<BenchResult> {
  await using scratch = await startScratchCluster(options, shell.terminal, shell.signal);
  const leader = await unlessAborted(shell.signal, servingLeader(scratch));
  const { host, readWritePort, adminPort, directory } = scratch.node(leader.id);
  const target = { ...scratch.target, addresses: [{ host, port: readWritePort }] };
  const schema = scratchSchemaName('bench');
  await createSchema(target, schema, [createInsertTable], shell);
  const result = await measure({ target, admin: { host, port: adminPort } }, schema, plan, shell);
  const inMemory = `${options.parentDirectory} is in memory, where a sync costs nothing. For real figures, name a directory on a disk with --data-dir.`;
  return {
    ...result,
    cluster: `a scratch cluster of ${options.nodeCount} nodes that share this machine`,
    notes: [...result.notes, ...((await isInMemory(directory)) ? [inMemory] : [])],
  };
}

/** Measures in a new schema, which is dropped again, also after a failure or an abort. */
export async function benchRunningCluster(
  cluster: BenchCluster,
  plan: BenchPlan,
  shell: BenchShell,
): Promise<BenchResult> {
  const { target } = cluster;
  const schema = scratchSchemaName('bench');
  shell.terminal.line(`… creating the schema ${schema}, which is dropped at the end`);
  await createSchema(target, schema, [createInsertTable], shell);
  try {
    const addresses = target.addresses.map(({ host, port }) => addressText(host, port));
    return { cluster: addresses.join(', '), ...(await measure(cluster, schema, plan, shell)) };
  } finally {
    await dropSchema(target, schema, shell.terminal);
  }
}

async function measure(
  { target, admin }: BenchCluster,
  schema: string,
  { threads, seconds, warmUpSeconds }: BenchPlan,
  shell: BenchShell,
): Promise<Omit<BenchResult, 'cluster'>> {
  const observer = new BenchObserver(admin, shell);
  const progress = new LoadProgress(warmUpSeconds + threads.length * seconds, shell);
  const common = { ...shell, target, schema };
  if (warmUpSeconds > 0) {
    const sessions = Math.min(warmUpSessionsMax, Math.max(...threads));
    await progress.run('warming up', { ...common, sessions, seconds: warmUpSeconds });
  }
  const loads: MeasuredLoad[] = [];
  // The fewest sessions come last, because they would warm the nodes up least.
  for (const sessions of threads.toSorted((one, other) => other - one)) {
    await observer.awaitReplicas();
    const before = await observer.latency();
    const result = await progress.run(sessionsText(sessions), { ...common, sessions, seconds });
    const after = await observer.latency();
    loads.unshift({
      ...result,
      sessions,
      stages: before && after && latencyBetween(before, after),
    });
  }
  shell.terminal.line('… cleaning up');
  return { seconds, loads, notes: observer.notes };
}

/** Draws one progress bar over all loads. */
class LoadProgress {
  readonly #totalSeconds: number;
  readonly #shell: BenchShell;
  #doneSeconds = 0;

  constructor(totalSeconds: number, shell: BenchShell) {
    this.#totalSeconds = totalSeconds;
    this.#shell = shell;
  }

  async run(label: string, load: InsertLoad): Promise<LoopResult> {
    const { terminal, clock } = this.#shell;
    const beganMs = clock.monotonicMs();
    const draw = (): void => {
      const seconds = Math.min(load.seconds, (clock.monotonicMs() - beganMs) / 1000);
      terminal.progress(
        `… ${label}`.padEnd(15),
        (this.#doneSeconds + seconds) / this.#totalSeconds,
      );
    };
    const result = await runInserts(load).finally(clock.every(redrawMs, draw));
    draw();
    this.#doneSeconds += load.seconds;
    return result;
  }
}
