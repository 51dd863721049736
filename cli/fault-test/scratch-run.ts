import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { dataPath } from '../../node/directory/layout.ts';
import type { ScratchNode } from '../scratch/scratch-files.ts';
import type { ScratchOptions } from '../scratch/start-scratch.ts';
import { startScratchCluster } from '../scratch/start-scratch.ts';
import type { Terminal } from '../text/terminal.ts';
import type { RunRecord } from './checks/check-run.ts';
import type { LoadOptions } from './load/load.ts';
import { endpointsOf } from './load/load.ts';
import { startLoad } from './load/start-load.ts';
import { createTables } from './load/tables.ts';
import { aimedAt } from './nemesis/aimed.ts';
import { leaveBehind, provokeClone, smallLog } from './nemesis/clone.ts';
import { deposed } from './nemesis/deposed.ts';
import { disruptions } from './nemesis/disruptions.ts';
import { LinkProxies, proxyHost } from './nemesis/link-proxies.ts';
import type { Nemesis } from './nemesis/nemesis.ts';
import { partition } from './nemesis/network.ts';
import { kill, pause } from './nemesis/processes.ts';
import type { FaultEvent, OperatedSite } from './nemesis/site.ts';
import { countEvents } from './node-events.ts';
import { recordRun } from './record-run.ts';
import { requiredFaults, standardPlan } from './standard-plan.ts';

const quietMs = 3_000;

/** Starts a scratch cluster, causes faults under load, and removes the cluster. */
export async function runOnScratchCluster(
  scratch: ScratchOptions,
  options: LoadOptions,
): Promise<RunRecord> {
  const { terminal, signal, seed, plannedMs: durationMs } = options;
  await using network = new LinkProxies();
  await using cluster = await startScratchCluster(
    {
      ...scratch,
      settings: { snapshots: smallLog },
      peerHost: proxyHost,
      beforeStart: (created) => network.open(created.nodes, (id) => created.nodePid(id)),
    },
    terminal,
    signal,
  );
  const { nodes } = cluster;
  try {
    const loadSite = { endpoints: endpointsOf(nodes), login: cluster.target, schema: 'fault_test' };
    await createTables(loadSite, options.workloads, options);
    await using load = await startLoad(loadSite, options);
    const plan = standardPlan(seed, durationMs);
    terminal.line(
      `The load is running. The cluster's web page is at http://127.0.0.1:${nodes[0]?.adminPort}/`,
    );
    const site: OperatedSite = Object.assign(cluster, { network, heldLogMiB: smallLog.heldLogMiB });
    const nemeses = {
      partition,
      kill,
      pause,
      clone: cloneNemesis(terminal),
      deposed: deposed({ empty }),
    };
    const record = await recordRun(
      {
        cluster,
        site,
        plan,
        requiredFaults,
        nemeses,
        load,
        terminal,
        durationMs,
        quietMs,
        eventText,
      },
      signal,
    );
    const logs = nodes.map(({ id }) => cluster.logOf(id)).join('');
    const copying = {
      compactions: countEvents(logs, 'log-compacted'),
      clones: countEvents(logs, 'clone-received'),
      clonesHit: record.events.filter(({ isHit }) => isHit).length,
    };
    return { ...record, copying };
  } finally {
    if (!signal.aborted) keepLogs(nodes, join(options.out, 'logs'));
  }
}

function cloneNemesis(terminal: Terminal): Nemesis<OperatedSite> {
  const cause = (site: OperatedSite, id: string): Promise<void> => {
    terminal.line(`… ${id} stays down until the log is compacted, so that it needs a clone`);
    return leaveBehind(site, id);
  };
  return aimedAt((strike) => provokeClone(strike, cause), disruptions);
}

function empty({ directory, configPath, logPath }: ScratchNode): void {
  for (const path of readdirSync(directory).map((name) => join(directory, name)))
    if (path !== configPath && path !== logPath) rmSync(path, { recursive: true });
}

function eventText({ nemesis, phase, confirmed, headline, detail }: FaultEvent): string {
  if (confirmed) return headline ?? detail;
  return `The ${nemesis} fault was not seen to ${phase}: ${detail}`;
}

function keepLogs(nodes: readonly ScratchNode[], into: string): void {
  mkdirSync(into, { recursive: true });
  for (const { id, directory, logPath } of nodes) {
    const logs = { binraft: logPath, mysqld: dataPath(directory, 'mysqlErrorLog') };
    for (const [name, path] of Object.entries(logs))
      if (existsSync(path)) copyFileSync(path, join(into, `${id}-${name}.log`));
  }
}
