import { setTimeout as delay } from 'node:timers/promises';
import { unlessAborted } from '../../base/unless-aborted.ts';
import type { ScratchCluster } from '../scratch/scratch-cluster.ts';
import type { Terminal } from '../text/terminal.ts';
import type { Check } from './checks/check.ts';
import { simpleCheck } from './checks/check.ts';
import type { RunRecord } from './checks/check-run.ts';
import { checkConvergence } from './checks/convergence.ts';
import { checkComparison } from './checks/node-comparison.ts';
import { overloadedNodes } from './checks/overload.ts';
import { LeaderPoller } from './leader-poller.ts';
import type { RunningLoad } from './load/load.ts';
import type { FaultEvent, NemesisSite } from './nemesis/site.ts';
import { ProgressLog } from './progress-log.ts';
import type { PlanRun } from './run-plan.ts';
import { runPlan } from './run-plan.ts';
import { lastResortMs, WriteMeter } from './write-meter.ts';

// The part of a run that `binraft fault-test` and `npm run test:faults` share.

export interface FaultRun<Site extends NemesisSite>
  extends Pick<PlanRun<Site>, 'site' | 'plan' | 'nemeses' | 'requiredFaults'> {
  readonly cluster: ScratchCluster;
  readonly load: RunningLoad;
  readonly terminal: Terminal;
  /** The load runs for at least this long. */
  readonly durationMs: number;
  /** It also runs for at least this long after the last fault. */
  readonly quietMs: number;
  /** A timed run waits for a rate with this meter. Other runs wait for a few writes. */
  readonly timedBy?: Pick<PlanRun<Site>, 'served'>;
  eventText(event: FaultEvent): string;
}

/** In a timed run, all nodes must agree this soon after the load has stopped. */
const settleMsMax = 60_000;

/** Causes the planned faults under load. Then it stops the load, and compares the nodes. */
export async function recordRun<Site extends NemesisSite>(
  run: FaultRun<Site>,
  signal: AbortSignal,
): Promise<RunRecord> {
  const { site, plan, nemeses, load, terminal, durationMs, requiredFaults, timedBy } = run;
  using poller = new LeaderPoller(site);
  const originMs = performance.now();
  const plannedMs = Math.max(durationMs, ...plan.map(({ endMs }) => endMs + run.quietMs));
  using progress = new ProgressLog({ terminal, load, poller, endMs: originMs + plannedMs });
  const events: FaultEvent[] = [];
  const onEvent = (event: FaultEvent): void => {
    events.push(event);
    if (!signal.aborted)
      progress.line(run.eventText(event), event.phase === 'begin' ? 'bold' : undefined);
  };
  const writes = new WriteMeter(() => load.counts());
  const served = (until: AbortSignal): Promise<void> => (timedBy ?? writes).served(until);
  if (timedBy === undefined) await served(signal);
  const faults = runPlan(
    { site, plan, nemeses, originMs, onEvent, served, durationMs, requiredFaults },
    AbortSignal.any([signal, writes.stalled]),
  );
  const leftOut = await unlessAborted(signal, faults);
  await served(signal);
  await delay(Math.max(run.quietMs, originMs + durationMs - performance.now()), null, { signal });
  progress[Symbol.dispose]();
  terminal.line('… comparing the nodes, and reading the data back');
  await unlessAborted(signal, load.quiesce());
  const others = await unlessAborted(
    signal,
    checkNodes(run.cluster, timedBy ? settleMsMax : lastResortMs),
  );
  const faultEvents = events.map(({ nemesis, variant, ...details }) => ({
    ...details,
    nemesis: `${nemesis}-${variant}`,
  }));
  return {
    load: await unlessAborted(signal, load.stop(faultEvents)),
    events,
    leaders: [...poller.samples],
    overloadedNodes: overloadedNodes(poller.stalls, events),
    schedule: { planned: plan.length, leftOut },
    others: timedBy ? others : [...others, writes.check()],
  };
}

async function checkNodes(cluster: ScratchCluster, withinMs: number): Promise<readonly Check[]> {
  const { nodes, adminPassword } = cluster;
  const convergence = await checkConvergence({ nodes, ask: (id) => cluster.status(id), withinMs });
  const [asked] = nodes;
  if (convergence.outcome !== 'held' || asked === undefined)
    return [convergence, nodesCheck(cluster)];
  const admin = {
    host: asked.host,
    port: asked.adminPort,
    authorization: `Bearer ${adminPassword}`,
  };
  return [convergence, await checkComparison(admin), nodesCheck(cluster)];
}

function nodesCheck({ nodes, givenUp }: ScratchCluster): Check {
  return simpleCheck({
    group: 'convergence',
    name: 'nodes that run',
    summary: `${nodes.length - givenUp.length} of ${nodes.length} nodes are running`,
    violations: givenUp.map((id) => `${id} stopped with a permanent error`),
  });
}
