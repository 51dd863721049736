import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { scaledDeadline } from '../../../base/deadline.ts';
import { isSettled } from '../../../cli/fault-test/checks/convergence.ts';
import { joined } from '../../../cli/setup/kept-settings.ts';
import { writeClusterFiles } from '../../faults/site/cluster-files.ts';
import { needTool } from '../../faults/site/run-tool.ts';
import { eventually } from '../../support/eventually.ts';
import { prepareServers } from '../../support/prepare-servers.ts';
import { connectRoot } from '../../support/root-connection.ts';
import { Volume } from '../../support/volume.ts';
import { Host } from './host.ts';

// Three nodes, each on a volume that can lose power.

export const ids = ['n1', 'n2', 'n3'];
const cutSettings = {
  // After a compaction, only the tables have what came before the newest MiB of the log.
  snapshots: { everyLogMiB: 1 },
  mysql: {
    options: {
      max_binlog_size: 96 * 1024,
      // Each start fills the redo log files with zeros, and a small redo log makes that quick.
      innodb_redo_log_capacity: 16 * 1024 * 1024,
      // With a sync in each second, a cut on a slow machine would find little to lose.
      innodb_log_writer_threads: 'ON',
      innodb_flush_log_at_timeout: 10,
    },
  },
  // On a busy machine, the default would cause elections between the cuts.
  timings: { tickMs: Math.max(60, scaledDeadline(25)) },
};

interface HostOptions {
  readonly volumeBytes?: number;
  /** Replaces the power-cut settings in each `node.yaml`. */
  readonly settings?: Record<string, unknown>;
}

/** Waits until every server has applied the whole log, and returns the primary. */
export async function settled(hosts: readonly Host[]): Promise<Host> {
  return await eventually(async () => {
    const statuses = await Promise.all(hosts.map((host) => host.status()));
    const primary = hosts[statuses.findIndex(({ proxy }) => proxy.isGateOpen)];
    return isSettled(statuses) ? (primary ?? null) : null;
  }, 'all nodes are settled');
}

/** With a primary that syncs every commit, this program would prove little. */
export async function untilUnsynced({ node }: Host): Promise<void> {
  await using root = await connectRoot(node);
  const sql = 'SELECT 1 FROM DUAL WHERE @@sync_binlog = 0 AND @@innodb_flush_log_at_trx_commit = 2';
  await eventually(async () => {
    const [rows] = await root.query(sql);
    return Array.isArray(rows) && rows.length > 0 ? true : null;
  }, 'the primary does not sync');
}

export async function createHosts(
  directory: string,
  basePort: number,
  { volumeBytes, settings = cutSettings }: HostOptions = {},
): Promise<readonly Host[]> {
  const volumes = await Promise.all(
    ids.map((id) => Volume.create(join(directory, id), volumeBytes)),
  );
  await prepareServers(directory, ids);
  const { machines } = await writeClusterFiles({
    directory,
    nodeCount: ids.length,
    spareCount: 0,
    basePort,
    tickMs: null,
    confirmsOnce: false,
    settings: { snapshots: {} },
    hosts: () => ({ host: '127.0.0.1', peerHost: '127.0.0.1' }),
  });
  for (const { configPath, directory: dataDirectory } of machines) {
    writeFileSync(configPath, stringify(joined(settings, parse(readFileSync(configPath, 'utf8')))));
    await needTool('sync', ['--file-system', dataDirectory]);
  }
  return volumes.flatMap((volume, position) => {
    const machine = machines[position];
    return machine === undefined ? [] : [new Host(machine, volume)];
  });
}
