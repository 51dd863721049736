import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isolatingLinks } from '../../../cli/fault-test/nemesis/topology.ts';
import { statuses } from '../../../cli/scratch/serving-leader.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { reportOn } from '../../support/cluster-report.ts';
import { eventually } from '../../support/eventually.ts';
import type { NodeSettings } from './cluster-files.ts';
import { forgetRun, saveRunState } from './leftovers.ts';
import { ownIdentity } from './run-identity.ts';
import { type RunningSite, startSite } from './start-site.ts';

// For programs that need three nodes and a partition, and none of the other faults.

/** The nodes and their temporary directory end with `stack`. */
export async function startPlainSite(
  stack: AsyncDisposableStack,
  basePort: number,
  settings: NodeSettings = {},
): Promise<{ readonly site: RunningSite; readonly directory: string }> {
  const run = ownIdentity();
  const directory = mkdtempSync(join(tmpdir(), 'binraft-site-'));
  saveRunState(run, { folders: [directory], temporary: directory });
  stack.defer(() => forgetRun(run, { hasVerdict: false }));
  const site = await startSite(
    {
      run,
      directory,
      basePort,
      settings,
      network: 'link-proxies',
      nodeCount: 3,
      tickMs: null,
      confirmsOnce: false,
      withSpare: false,
      withDisks: false,
      withClocks: false,
      onLine: () => undefined,
    },
    new AbortController().signal,
  );
  stack.use(site);
  const reported = site.nodes.map(({ id }) => ({
    id,
    status: () => site.status(id),
    log: () => site.logOf(id),
  }));
  stack.defer(reportOn(() => reported));
  return { site, directory };
}

export function primaryOf(site: RunningSite): Promise<NodeStatus> {
  const find = async (): Promise<NodeStatus | null> =>
    (await statuses(site)).find(({ proxy }) => proxy.isGateOpen) ?? null;
  return eventually(find, 'a primary serves');
}

/** Drops everything between each of these nodes and the others. Clients still reach all nodes. */
export async function isolate(site: RunningSite, ...nodes: readonly string[]): Promise<void> {
  const ids = site.nodes.map(({ id }) => id);
  await site.network.apply(isolatingLinks(nodes, ids));
}

/** Isolates a node for a time. */
export async function cutOff(site: RunningSite, node: string, forMs: number): Promise<void> {
  await isolate(site, node);
  await delay(forMs);
  await site.network.apply([]);
}
