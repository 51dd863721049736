import { memoryOf } from '../test/support/process-memory.ts';
import { loopback, measureUnder, type Profile } from './core/profiles.ts';
import type { SysbenchReport } from './core/sysbench-report.ts';
import type { Turn } from './environment.ts';
import { MemberWork } from './member-work.ts';
import { Slowdown } from './slowdown/slowdown.ts';
import { readSettings, withSql } from './sql.ts';
import { type Link, prepareTables, runLoad, type SysbenchTest } from './sysbench.ts';
import { awaitFollowers, type RunningSystem, type StartSystem } from './systems/system.ts';

/** One run of sysbench that is measured. */
export interface Load {
  readonly test: SysbenchTest;
  readonly threads: number;
  /** Default: without TLS. */
  readonly link?: Link;
  /** Default: loopback. */
  readonly profile?: Profile;
}

/** The sysbench loads of one turn. */
export interface LoadPlan {
  readonly loads: readonly Load[];
  /** Length of each load. */
  readonly seconds: number;
  /** Length of the load before anything is measured; all tests have equal shares of it. */
  readonly warmUpSeconds: number;
  /** After each load, wait for the followers to catch up, and measure how long that takes. */
  readonly awaitsFollowers: boolean;
}

/** Each test with each number of sessions. One session comes last, because it warms up least. */
export function loadsOf(
  tests: readonly SysbenchTest[],
  threadCounts: readonly number[],
  profile: Profile = loopback,
): readonly Load[] {
  const descending = threadCounts.toSorted((one, other) => other - one);
  return tests.flatMap((test) => descending.map((threads) => ({ test, threads, profile })));
}

/** The measure name of a load. */
export function measureOf({ test, link, profile = loopback }: Omit<Load, 'threads'>): string {
  return measureUnder(link === 'tls' ? `${test} with TLS` : test, profile);
}

export function isSlowed({ profile = loopback }: Load): boolean {
  return profile !== loopback;
}

const database = 'sbtest';
const warmUpThreads = 16;
/** If the followers need longer than this, that is reported and the next load starts anyway. */
const catchUpMsMax = 10_000;

/**
 * Starts a system, warms it up, runs the loads and stops it. Its configuration is verified before
 * and after the loads. Every system is warmed up, because production servers have run for weeks,
 * while a new binraft process has not yet compiled its code.
 */
export async function loadTurn(turn: Turn, start: StartSystem, plan: LoadPlan): Promise<void> {
  turn.doing('start');
  await using slowdown = plan.loads.some(isSlowed) ? await slowdownOf(turn) : null;
  const launcher = [...turn.launcher, ...(slowdown?.launcher ?? [])];
  await using system = await start({ ...turn, launcher });
  await system.check();
  turn.doing('prepare');
  await withSql(system.primary, turn.clock, async (query) => {
    turn.settings(await readSettings(query));
    await query(`CREATE DATABASE ${database}`);
  });
  await prepareTables(turn, { endpoints: [system.primary], database });
  await catchUpMs(turn, system);
  turn.doing('warm up');
  const tests = new Set(plan.loads.map(({ test }) => test));
  // sysbench takes whole seconds.
  const seconds = Math.ceil(plan.warmUpSeconds / tests.size);
  const target = { endpoints: system.endpoints, database };
  for (const test of tests) await runLoad(turn, target, { test, threads: warmUpThreads, seconds });
  await catchUpMs(turn, system);
  if (plan.loads.some(({ link }) => link === 'tls'))
    await system.writeClientFiles?.(turn.directory);
  for (const load of plan.loads) {
    const { threads, profile = loopback } = load;
    await slowdown?.imitate(profile);
    const { transactions } = await measure(turn, system, plan, load);
    await slowdown?.requireEffect(profile, Math.floor(transactions / threads));
  }
  // A source that fell back to asynchronous replication in between measured something else.
  await system.check();
}

function slowdownOf({ tools, directory, ports }: Turn): Promise<Slowdown> {
  return Slowdown.prepare({
    compiler: tools.find('cc').command,
    directory,
    ports: ports.betweenNodes,
  });
}

async function measure(
  turn: Turn,
  system: RunningSystem,
  plan: LoadPlan,
  load: Load,
): Promise<SysbenchReport> {
  const name = measureOf(load);
  turn.doing(`${name.replace('oltp_', '')} (${load.threads})`);
  const work = await MemberWork.ofContender();
  const leaderWork = await MemberWork.begin(system.leaderPids);
  const target = { endpoints: system.endpoints, database };
  const report = await runLoad(turn, target, { ...load, seconds: plan.seconds });
  const leader = await leaderWork.per(report.transactions);
  const behindMs = plan.awaitsFollowers ? await catchUpMs(turn, system) : null;
  const { cpuMicroseconds } = await work.per(report.transactions);
  if (report.reconnects > 0) {
    turn.note(`${report.reconnects} sessions were lost and opened again during ${name}`);
  }
  turn.record({
    measure: name,
    x: load.threads,
    metrics: {
      throughput: report.transactionsPerSecond,
      cpuMicroseconds,
      leaderCpuMicroseconds: leader.cpuMicroseconds,
      ignoredErrors: report.ignoredErrors,
      ...(system.nodePids && {
        memoryMiB: Math.max(...system.nodePids.map((pid) => memoryOf(pid).privateMiB)),
      }),
      ...(behindMs === null ? {} : catchUpMetrics(report, behindMs)),
    },
    distribution: report.latenciesMs,
  });
  return report;
}

/**
 * On few cores, lagging followers defer their work, which inflates the throughput of a short run.
 * These metrics include that work.
 */
function catchUpMetrics(
  report: SysbenchReport,
  behindMs: number,
): { readonly catchUpMs: number; readonly sustained: number } {
  const seconds = report.transactions / report.transactionsPerSecond + behindMs / 1000;
  return { catchUpMs: behindMs, sustained: report.transactions / seconds };
}

/** Returns null if the system has no followers. Rejects if a connection fails. */
async function catchUpMs(turn: Turn, system: RunningSystem): Promise<number | null> {
  if (system.followers.length === 0) return null;
  const { clock } = turn;
  const beganMs = clock.monotonicMs();
  if (!(await awaitFollowers(turn, system, catchUpMsMax)))
    turn.note(`followers were more than ${catchUpMsMax / 1000} s behind`);
  return clock.monotonicMs() - beganMs;
}
