import { dirname } from 'node:path';
import { messageOf } from '../base/errors.ts';
import { type MySqlVersion, oldestSupportedVersion } from '../mysql-bridge/server/mysql-version.ts';
import { checkOption } from '../mysql-bridge/server/server-config.ts';
import { configRefusal, judgeNodeConfig } from '../node/config/config.ts';
import type { NodeConfig } from '../node/config/config-schema.ts';
import { fileFaults } from '../node/config/named-files.ts';
import { checkDataFolder, isClaimed } from '../node/directory/data-folder.ts';
import { locateMySql, terminalLogger } from '../tools/install/locate-mysql.ts';
import type { Terminal } from '../tools/text/terminal.ts';

/**
 * No server is looked for, as one might have to be fetched: an option must be safe for the oldest
 * and for whatever comes.
 */
const versions: readonly MySqlVersion[] = [
  oldestSupportedVersion,
  { major: 99, minor: 0, patch: 0 },
];

/**
 * `binraft node --check`: refuses what a start would refuse, with all faults at once, and changes
 * nothing. Ports, and members as the log has them, are only known at a start.
 */
export async function checkConfig(configFile: string, terminal: Terminal): Promise<void> {
  const { input, config, faults } = judgeNodeConfig(configFile);
  const all = [
    ...faults,
    ...fileFaults(input, { folder: dirname(configFile), hasData: isClaimed }).refused,
    ...(config === null ? [] : await startFaults(config, terminal)),
  ];
  if (all.length > 0) throw configRefusal(configFile, all);
  terminal.line(`${configFile} is valid: node ${config?.node} of cluster ${config?.clusterId}`);
}

async function startFaults(config: NodeConfig, terminal: Terminal): Promise<readonly string[]> {
  const { clusterId, node, dataDirectory, mysql } = config;
  const judges = [
    () => checkDataFolder(dataDirectory, { formatVersion: 1, clusterId, node }),
    ...Object.entries(mysql.options).flatMap(([name, value]) =>
      versions.map((version) => () => checkOption(name, String(value), version)),
    ),
    ...(mysql.mysqld === ''
      ? []
      : [() => locateMySql(mysql.mysqld, { logger: terminalLogger(terminal), terminal })]),
  ];
  const found = new Set<string>();
  for (const judge of judges) {
    try {
      await judge();
    } catch (thrown) {
      found.add(messageOf(thrown));
    }
  }
  return [...found];
}
