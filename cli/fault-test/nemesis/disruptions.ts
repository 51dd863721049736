import { scaledDeadline } from '../../../base/deadline.ts';
import { eventually } from '../../scratch/eventually.ts';
import {
  isDead,
  kill,
  lifeOf,
  type ProcessLife,
  processesNaming,
} from '../../scratch/processes.ts';
import type { Disruption } from './aimed.ts';
import { isProven } from './network.ts';
import type { OperatedSite } from './site.ts';
import { isolatingLinks } from './topology.ts';

const exitTimeoutMs = scaledDeadline(120_000);

/** The disruptions of aimed faults that need no root. */
export const disruptions: Readonly<Record<string, Disruption<OperatedSite>>> = {
  kill: {
    title: 'Kill: binraft and mysqld on',
    async begin(site, ids) {
      const counts = await Promise.all(ids.map((id) => killNode(site, id)));
      return () => {
        for (const id of ids) site.start(id);
        return Promise.resolve(counts.some((count) => count > 0));
      };
    },
  },
  'mysqld-kill': {
    title: 'Kill: mysqld on',
    async begin(site, ids) {
      const servers = ids.flatMap((id) =>
        processesOf(site, id).filter(({ pid }) => pid !== site.nodePid(id)),
      );
      await killAll(servers);
      return () => Promise.resolve(servers.length > 0);
    },
  },
  partition: {
    title: 'Partition: no traffic to or from',
    async begin({ nodes, network }, ids) {
      const all = nodes.map(({ id }) => id);
      await network.apply(isolatingLinks(ids, all));
      return async () => {
        const wasCut = isProven(await network.prove());
        await network.apply([]);
        return wasCut && isProven(await network.proveHealed());
      };
    },
  },
};

/** Kills all processes of a node, and returns their number. The node stays down. */
export async function killNode(site: OperatedSite, id: string): Promise<number> {
  const processes = processesOf(site, id);
  await Promise.all([site.kill(id), killAll(processes)]);
  return processes.length;
}

/** These include the temporary mysqld that receives a clone. */
export function processesOf(site: OperatedSite, id: string): readonly ProcessLife[] {
  // The directory alone would also match a user's `tail` of a log.
  const pids = ['--defaults-file=', '--datadir='].flatMap((option) =>
    processesNaming(`${option}${site.node(id).directory}/`),
  );
  return [...new Set([site.nodePid(id), ...pids])].filter((pid) => pid !== null).map(lifeOf);
}

async function killAll(processes: readonly ProcessLife[]): Promise<void> {
  for (const { pid } of processes) kill(pid, 'SIGKILL');
  const areDead = async (): Promise<true | null> => processes.every(isDead) || null;
  await eventually(areDead, 'the killed processes are gone', exitTimeoutMs);
}
