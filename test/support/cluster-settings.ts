import { spawnSync } from 'node:child_process';
import { firstSettings } from '../../cli/setup/first-settings.ts';
import { hostSettings, withFirstSizes } from '../../cli/setup/host-settings.ts';
import { joined } from '../../cli/setup/kept-settings.ts';
import { sizesForMemory } from '../../cli/setup/sizing.ts';
import { configOf } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { testInstallation } from './mysql-server.ts';

// The settings of test clusters, and how they may differ from those of a user's cluster.

export type Settings = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

const productionSizes = sizesForMemory(32 * 1024 ** 3);

/** The only fields in which a test cluster, `binraft up` or the chart may differ from `init`. */
const allowedDifferences = {
  sizes: /^(mysql\.(bufferPoolMiB|redoLogMiB)|proxy\.sessionsMax)$/,
  // Their 120,000 rows take seconds to load. The main job and tests of a first start have them.
  sizeOfData: /^mysql\.timeZones$/,
  ports: /port$|^listen\.(host|loopback)$/i,
  deadlines: /^(timings\.tickMs|drain\.successorWaitMs)$/,
  namesAndPaths: /^(clusterId|node|members|dataDirectory|mysql\.mysqld|.*File)$/,
};

/** What `init` writes on a production host, with a test's own settings on top. */
export function testSettings(own: Settings = {}): Settings {
  return combined(own, { mysql: { timeZones: false } }, firstSettings(productionSizes));
}

/** Of two values for one field, the earlier one counts. */
export function combined(...all: readonly Settings[]): Settings {
  return all.reduce((first, second) => joined(first, second) as Settings);
}

/** All options that the manual recommends for production. Clients need `anyTls`. */
export async function productionOptions(): Promise<Settings> {
  const { version } = await testInstallation();
  const [delays, separator] = version.startsWith('8.')
    ? ['connection_control', '_']
    : ['component_connection_control', '.'];
  return {
    mysql: {
      statistics: true,
      // A checkout must compile the library, and `npm test` has to pass without a compiler.
      clientAddresses: spawnSync('cc', ['--version']).status === 0,
      options: {
        require_secure_transport: true,
        plugin_load_add: `component_validate_password;${delays}`,
        [`${delays}${separator}max_connection_delay`]: 2000,
        ...(version.startsWith('8.4.') && { mysql_native_password: 'ON' }),
      },
    },
    proxy: { workers: 2 },
  };
}

export const noProductionOptions: Settings = {
  mysql: { statistics: false },
  proxy: { workers: 1 },
};

/** The options of a mysql2 client that uses TLS, and trusts any certificate. */
export const anyTls = { ssl: { rejectUnauthorized: false } } as const;

/** The fields that differ from what `init` writes on a production host, and are not allowed to. */
export function differencesFromInit(config: NodeConfig): readonly string[] {
  const plan = { clusterId: 'production', hosts: ['db1'], self: 0, listenHost: '0.0.0.0' };
  const written = withFirstSizes(hostSettings(plan), productionSizes);
  const [ours, theirs] = [fieldsOf(config), fieldsOf(configOf(written, '/etc/binraft/node.yaml'))];
  return Object.keys({ ...ours, ...theirs })
    .filter((path) => ours[path] !== theirs[path])
    .filter((path) => !Object.values(allowedDifferences).some((allowed) => allowed.test(path)));
}

function fieldsOf(value: unknown, path: readonly string[] = []): Record<string, string> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return { [path.join('.')]: JSON.stringify(value) };
  const fields = Object.entries(value).map(([name, field]) => fieldsOf(field, [...path, name]));
  return Object.assign({}, ...fields);
}
