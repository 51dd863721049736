import { MemberWork } from './member-work.ts';
import { runPutLoad } from './put-load.ts';
import {
  type PutTurn,
  requireSameLeader,
  type StartPutSystem,
  untilElected,
} from './systems/put-system.ts';

export interface WarmUp {
  readonly clients: number;
  readonly seconds: number;
}

export interface PutPlan {
  readonly clients: readonly number[];
  readonly seconds: number;
  readonly valueBytes: number;
  /** These loads run in sequence before anything is measured. */
  readonly warmUp: readonly WarmUp[];
}

export const putMeasure = 'put';
/**
 * binraft and the shared client start with uncompiled code. Many clients warm up the code that runs
 * for each put. They share their disk writes, so a single client then warms up the code that runs
 * for each write.
 */
export const warmUp: readonly WarmUp[] = [
  { clients: 64, seconds: 1 },
  { clients: 1, seconds: 3 },
];

/**
 * Starts a group, runs the loads on its leader, checks that the leader never changed, and stops it.
 */
export async function putTurn(turn: PutTurn, start: StartPutSystem, plan: PutPlan): Promise<void> {
  const { clock, signal } = turn;
  const { valueBytes, seconds } = plan;
  turn.doing('start');
  await using system = await start(turn);
  const leader = await untilElected(turn, system.members);
  const load = { port: leader.port, valueBytes, signal };
  turn.doing('warm up');
  let puts = 0;
  for (const warming of plan.warmUp) {
    puts += (await runPutLoad(clock, { ...load, ...warming })).puts;
  }
  for (const clients of plan.clients) {
    turn.doing(`${clients} clients`);
    const work = await MemberWork.begin(system.members.map(({ pid }) => pid));
    const report = await runPutLoad(clock, { ...load, clients, seconds });
    puts += report.puts;
    turn.record({
      measure: putMeasure,
      x: clients,
      metrics: { throughput: report.putsPerSecond, ...(await work.per(report.puts)) },
      distribution: report.latenciesMs,
    });
  }
  await requireSameLeader(system.members, leader, puts);
}
