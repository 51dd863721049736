import { randomUUID } from 'node:crypto';
import type { Topology } from '../oracle/stock-replica.ts';
import { lowPort } from '../support/low-port.ts';

/** A primary and one secondary, with default settings. More members would apply the same events. */
export async function groupReplication(): Promise<Topology> {
  const name = randomUUID();
  const [primary, secondary] = [`127.0.0.1:${await lowPort()}`, `127.0.0.1:${await lowPort()}`];
  // `loose`, because mysqld loads no plugins while it initialises its data directory.
  const optionsOf = (address: string): readonly string[] => [
    '--plugin-load-add=group_replication.so',
    '--report-host=127.0.0.1',
    `--loose-group-replication-group-name=${name}`,
    `--loose-group-replication-local-address=${address}`,
    `--loose-group-replication-group-seeds=${primary}`,
    '--loose-group-replication-start-on-boot=OFF',
  ];
  const start = "START GROUP_REPLICATION USER = 'root'";
  return {
    sourceOptions: optionsOf(primary),
    replicaOptions: optionsOf(secondary),
    prepareSource: ['SET GLOBAL group_replication_bootstrap_group = ON', start],
    attach: () => [start],
    detach: [
      'STOP GROUP_REPLICATION',
      "RESET REPLICA ALL FOR CHANNEL 'group_replication_applier'",
      'SET GLOBAL super_read_only = OFF',
    ],
  };
}
