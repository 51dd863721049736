import { addressText } from '../../base/host.ts';
import { dropSchema, scratchSchemaName } from '../scratch/scratch-schema.ts';
import type { SqlAddress, SqlTarget } from '../scratch/sql-target.ts';
import type { RunRecord } from './checks/check-run.ts';
import type { LoadOptions } from './load/load.ts';
import { targetOf } from './load/load.ts';
import { pause } from './load/rate.ts';
import { startLoad } from './load/start-load.ts';
import { createTables } from './load/tables.ts';
import type { SqlEndpoint } from './load/workload-session.ts';
import { ProgressLog } from './progress-log.ts';
import { clockText } from './report/summary.ts';

export interface UserCluster extends SqlTarget {
  /** If empty, the workloads leave out their reads on replicas. */
  readonly readOnly: readonly SqlAddress[];
  /** The schema to create. Null: a random name. */
  readonly schema: string | null;
}

/**
 * Puts load on a cluster whose faults the user causes. Once the load is running, the signal only
 * ends it early: the data is still read back.
 */
export async function runOnUserCluster(
  { addresses, readOnly, schema, ...login }: UserCluster,
  options: LoadOptions,
): Promise<RunRecord> {
  const { terminal, signal, plannedMs } = options;
  const named = ({ host, port }: SqlAddress): SqlEndpoint => ({
    id: addressText(host, port),
    host,
    port,
  });
  const endpoints = { 'read-write': addresses.map(named), 'read-only': readOnly.map(named) };
  const site = { endpoints, login, schema: schema ?? scratchSchemaName('fault_test') };
  terminal.line(`… creating the schema ${site.schema}`);
  await createTables(site, options.workloads, options);
  try {
    await using load = await startLoad(site, options);
    terminal.line(
      `The load is running for up to ${clockText(plannedMs)}. Cause your faults now. Ctrl-C ends the load and checks it.`,
    );
    {
      using _progress = new ProgressLog({ terminal, load, endMs: performance.now() + plannedMs });
      await pause(plannedMs, signal);
    }
    terminal.line('… stopping the load, and reading the data back');
    return { load: await load.stop(), events: [], schedule: null, leaders: [], others: [] };
  } finally {
    terminal.line(`… dropping the schema ${site.schema}`);
    await dropSchema(targetOf(site), site.schema, terminal);
  }
}
