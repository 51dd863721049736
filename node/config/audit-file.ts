import { resolve } from 'node:path';
import { dataLayout, dataPath } from '../directory/layout.ts';
import type { NodeConfig } from './config-schema.ts';

// The node appends to the audit file, renames it and at last deletes it, so it must be no other
// file of the node. Pure.

const remedy = 'Name a file of its own, such as /var/log/binraft/audit.log';

/** The fault if `audit.file` is a file that the node needs. All paths of `config` are absolute. */
export function auditFileConflicts(config: NodeConfig, configFile: string): readonly string[] {
  const { accounts, audit, backup, clientAuthorityFile, dataDirectory, tls } = config;
  if (!audit?.file) return [];
  const { app, administrator, binlog, clusterSecretFile, others } = accounts;
  const needed = [
    configFile,
    clusterSecretFile,
    ...[app, administrator, binlog, ...others].map((account) => account?.passwordFile),
    tls?.certificateFile,
    tls?.keyFile,
    backup?.keyFile,
    clientAuthorityFile,
    ...Object.values(dataLayout)
      .filter((entry) => entry !== dataLayout.auditLog)
      .map((entry) => `${dataDirectory}/${entry}`),
  ];
  const file = resolve(audit.file);
  return needed.some((path) => path && resolve(path) === file)
    ? [`audit.file: is ${file}, which the node needs for something else. ${remedy}`]
    : [];
}

/** The fault if `audit.file` is in a directory whose files belong to MySQL or to the Raft log. */
export function auditFileAmongData({ audit, dataDirectory }: NodeConfig): readonly string[] {
  const file = audit?.file && resolve(audit.file);
  return (['log', 'mysql', 'snapshots'] as const)
    .map((entry) => dataPath(dataDirectory, entry))
    .filter((directory) => file?.startsWith(`${directory}/`))
    .map((directory) => `audit.file: is in ${directory}, which a rebuild empties. ${remedy}`);
}
