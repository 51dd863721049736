import { dirname } from 'node:path';
import { SystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { checkOption } from '../../mysql-bridge/server/config/server-config.ts';
import { dataDirectoryOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import {
  type MySqlVersion,
  oldestSupportedVersion,
} from '../../mysql-bridge/server/mysql-version.ts';
import { initialOptionFaults } from '../../mysql-bridge/server/options/initial-options.ts';
import { tryAllOptions } from '../../mysql-bridge/server/options/option-trial.ts';
import { newAddressKey } from '../../mysql-bridge/server/process/client-address.ts';
import { validateNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { auditMistakes } from '../../node/config/idle-settings.ts';
import { fileFaults } from '../../node/config/named-files.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';
import { checkDataDirectory, isClaimed } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { extraOptions } from '../../node/wiring/server-options.ts';
import { findPresentMySql, locateMySql, terminalLogger } from '../find-mysql/locate-mysql.ts';
import { confinementAdvice, confinementOf } from '../find-mysql/packaged-server.ts';
import type { Terminal } from '../text/terminal.ts';
import { readUnit } from './unit-sandbox.ts';
import { auditFileConflicts, pathFaults } from './written-paths.ts';

/** An option must be safe for the oldest version of MySQL, and for every later one. */
const versions: readonly MySqlVersion[] = [
  oldestSupportedVersion,
  { major: 99, minor: 0, patch: 0 },
];

const rateLimitWarning =
  'audit.to: journald may drop records, because the systemd unit does not lift its rate limit. Install the unit of this version';

interface Trial {
  readonly faults: readonly string[];
  /** False if a server could still refuse an option. */
  readonly isTried: boolean;
}

/**
 * Finds what a start would refuse or what would fail later, and changes nothing. Ports, and members
 * as the log has them, are only known at a start. With `startsServer`, the options are tried on a
 * temporary server.
 */
export async function findConfigFaults(
  configFile: string,
  { terminal, startsServer }: { readonly terminal: Terminal; readonly startsServer: boolean },
): Promise<Trial & { readonly config: NodeConfig | null; readonly warnings: readonly string[] }> {
  const { input, config, faults, warnings: idle } = validateNodeConfig(configFile);
  const files = fileFaults(input, { directory: dirname(configFile), hasData: isClaimed }).refused;
  if (config === null)
    return { config, faults: [...faults, ...files], warnings: [], isTried: false };
  const unit = await readUnit({ configFile, hasData: isClaimed(config.dataDirectory) });
  const mayDrop = config.audit?.to === 'journal' && unit?.hasRateLimit;
  const warnings = [...idle, ...(mayDrop ? [rateLimitWarning] : [])];
  const all = [
    ...files,
    ...auditMistakes(config),
    ...(await auditFileConflicts(config, configFile)),
    ...(await pathFaults(config, unit)),
    ...(await startFaults(config, terminal)),
  ];
  const trial = startsServer
    ? await serverFaults(config, terminal)
    : { faults: [], isTried: false };
  return { config, warnings, faults: [...all, ...trial.faults], isTried: trial.isTried };
}

async function startFaults(config: NodeConfig, terminal: Terminal): Promise<readonly string[]> {
  const { clusterId, node, dataDirectory, mysql } = config;
  const keyFile = isWitness(config) ? null : config.backup?.keyFile;
  const checks = [
    () => checkDataDirectory(dataDirectory, { clusterId, node }),
    ...(keyFile ? [() => readExactPassword(keyFile)] : []),
    ...Object.entries(mysql.options).flatMap(([name, value]) =>
      versions.map((version) => () => checkOption(name, String(value), version)),
    ),
    ...(mysql.mysqld === ''
      ? []
      : [() => locateMySql(mysql.mysqld, { logger: terminalLogger(terminal), terminal })]),
  ];
  const found = new Set<string>();
  for (const check of checks) {
    try {
      await check();
    } catch (thrown) {
      found.add(messageOf(thrown));
    }
  }
  return [...found];
}

/** The faults of the allowed options that only the data directory and mysqld can reveal. */
async function serverFaults(config: NodeConfig, terminal: Terminal): Promise<Trial> {
  const confinement = await confinementOf(config.mysql.mysqld);
  if (confinement !== null) terminal.line(`warning: mysqld: ${confinement}. ${confinementAdvice}`);
  const all = Object.entries(extraOptions(config));
  const options = Object.fromEntries(all.filter(isAllowed));
  const serverData = dataDirectoryOf(dataPath(config.dataDirectory, 'mysql'));
  const known = await initialOptionFaults(serverData, options);
  const addressKey = config.mysql.clientAddresses ? newAddressKey() : undefined;
  // No trial is needed if the data directory has refused every option.
  if (Object.keys(options).length <= known.length && addressKey === undefined)
    return { faults: known, isTried: true };
  const installation = await findPresentMySql(config.mysql.mysqld).catch(() => null);
  if (installation === null) {
    terminal.line(
      'warning: mysql.options were not tried, because no MySQL server is installed yet',
    );
    return { faults: known, isTried: false };
  }
  terminal.line(`trying mysql.options on a temporary MySQL ${installation.version} server`);
  const context = { installation, addressKey, clock: new SystemClock() };
  const faults = [...known];
  for await (const { fault, warnings } of tryAllOptions(options, context)) {
    for (const warning of warnings) terminal.line(`warning: ${warning}`);
    if (fault === null) continue;
    terminal.line(`refused: ${fault}`);
    faults.push(fault);
  }
  return { faults, isTried: true };
}

function isAllowed([name, value]: readonly [string, string]): boolean {
  try {
    for (const version of versions) checkOption(name, value, version);
    return true;
  } catch {
    return false;
  }
}
