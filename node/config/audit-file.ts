import { resolve } from 'node:path';
import { dataLayout, dataPath } from '../directory/layout.ts';
import type { NodeConfig } from './config-schema.ts';

// The node appends to the audit file, renames it and at last deletes it, so it must not be any
// other file of the node. Pure.

const remedy = 'Name a file of its own, such as /var/log/binraft/audit.log';

/** The files that the node needs for something else. All paths of `config` are absolute. */
export function neededFiles(config: NodeConfig, configFile: string): readonly string[] {
  const { accounts, backup, clientAuthorityFile, dataDirectory, tls } = config;
  const { app, administrator, binlog, clusterSecretFile, others } = accounts;
  return [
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
  ].flatMap((path) => (path ? resolve(path) : []));
}

/** The directories whose files belong to MySQL or to the Raft log. */
export function dataDirectories({ dataDirectory }: NodeConfig): readonly string[] {
  return (['log', 'mysql', 'snapshots'] as const).map((entry) => dataPath(dataDirectory, entry));
}

export function neededFileFaults(auditFile: string, needed: readonly string[]): readonly string[] {
  return needed.includes(auditFile)
    ? [`audit.file: is ${auditFile}, which the node needs for something else. ${remedy}`]
    : [];
}

export function amongDataFaults(
  auditFile: string,
  directories: readonly string[],
): readonly string[] {
  return directories
    .filter((directory) => auditFile.startsWith(`${directory}/`))
    .map((directory) => `audit.file: is in ${directory}, which a rebuild empties. ${remedy}`);
}
