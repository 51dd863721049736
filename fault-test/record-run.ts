import { join } from 'node:path';
import { type Check, simpleCheck } from './checks/check.ts';
import { type ControlRun, runControl } from '../test/faults/judge/control-run.ts';
import { checkConvergence } from './checks/convergence.ts';
import { lastResortMs } from '../test/faults/judge/minima.ts';
import { checkComparison } from './checks/node-comparison.ts';
import { controlledStream } from './checks/stream-checks.ts';
import type { RecordedLoad, RunningLoad, WorkloadName } from './load/load.ts';
import type { RunningSite } from '../test/faults/site/start-site.ts';
import type { FaultEvent } from '../test/faults/site.ts';

/** In a timed run, all nodes must agree this soon after the healing. */
const settleMsMax = 60_000;
const controlRoundMs = 15_000;
const controlRatePerSecond = 200;

/**
 * What one plain server shows, before there is a cluster to share the machine with; null where
 * nothing is compared with it.
 */
export async function controlFor(
  workloads: readonly WorkloadName[],
  options: { readonly out: string; readonly seed: number; readonly signal: AbortSignal },
): Promise<ControlRun | null> {
  if (!workloads.includes(controlledStream)) return null;
  return await runControl({
    out: join(options.out, 'control'),
    seed: options.seed,
    signal: options.signal,
    ratePerSecond: controlRatePerSecond,
    roundMs: controlRoundMs,
  });
}

/** Ends the load on a healed cluster, and sees all nodes become equal. */
export async function concludeLoad(run: {
  readonly site: RunningSite;
  readonly load: RunningLoad;
  readonly events: readonly FaultEvent[];
  readonly isTimed: boolean;
}): Promise<{ readonly load: RecordedLoad; readonly others: readonly Check[] }> {
  const { site, load, events } = run;
  await load.quiesce();
  const convergence = await checkConvergence({
    nodes: site.nodes,
    ask: (id) => site.status(id),
    withinMs: run.isTimed ? settleMsMax : lastResortMs,
  });
  const [asked] = site.nodes;
  const compared =
    convergence.outcome === 'held' && asked !== undefined
      ? [
          await checkComparison({
            host: asked.host,
            port: asked.adminPort,
            authorization: `Bearer ${site.adminPassword}`,
          }),
        ]
      : [];
  const recorded = await load.stop(
    events.map(({ nemesis, variant, ...note }) => ({ ...note, nemesis: `${nemesis}-${variant}` })),
  );
  return { load: recorded, others: [convergence, ...compared, nodesCheck(site)] };
}

function nodesCheck({ nodes, givenUp }: RunningSite): Check {
  return simpleCheck({
    group: 'convergence',
    name: 'nodes that run',
    summary: `${nodes.length - givenUp.length} of ${nodes.length} nodes run`,
    violations: givenUp.map((id) => `${id} stopped for good`),
  });
}
