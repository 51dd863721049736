import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { aborted } from '../../base/aborted.ts';
import type { Clock } from '../../base/clock.ts';
import { FatalError } from '../../base/fatal.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { wereGtidsReset } from '../../mysql-bridge/consistency/repair/held-gtids.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { cutBinlogWithoutLog } from '../../mysql-bridge/replication/cut/binlog-cut.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { RebuildMark } from '../../mysql-bridge/server/mysql-server.ts';
import type { MysqldOptions } from '../../mysql-bridge/server/options/mysqld-options.ts';
import { MysqldProcess } from '../../mysql-bridge/server/process/mysqld-process.ts';
import { optionsText } from '../../node/backup/server-settings.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { readSecrets } from '../../node/config/secret-files.ts';
import { sharedOptions } from '../../node/config/shared-options.ts';
import {
  checkDataDirectory,
  directoryFormats,
  readIdentity,
} from '../../node/directory/data-directory.ts';
import { checkSeries } from '../../node/directory/data-series.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { checkPortsFree, portsOf } from '../../node/ports.ts';
import { serverOptions } from '../../node/wiring/server-options.ts';
import { locateMySql, terminalLogger } from '../find-mysql/locate-mysql.ts';
import type { DoubtKind } from '../restore/doubt-kinds.ts';
import { type RestoreDoubt, refuseDoubts } from '../restore/doubts.ts';
import { stallMs } from '../restore/restore-progress.ts';
import { checkServerPorts } from '../restore/restored-server.ts';
import { asTyped } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import type { Terminal } from '../text/terminal.ts';

export interface RescueOptions {
  readonly configFile: string;
  /** A loopback port. The next port is used too. */
  readonly port: number;
  /** The values of `--accept`. */
  readonly accepted: readonly DoubtKind[];
}

/**
 * `binraft rescue`: runs a node's MySQL standalone and read-only until `signal` aborts, for when a
 * majority is lost permanently. Rejects with the FatalError CONFIG_INVALID if the node has no data,
 * and PORT_TAKEN if the node is running.
 */
export async function runRescue(
  { configFile, port, accepted }: RescueOptions,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  const given = readNodeConfig(configFile);
  const config = { ...given, mysql: { ...given.mysql, port, adminPort: port + 1 } };
  const { clusterId, dataDirectory, listen, node } = config;
  checkDataDirectory(dataDirectory, { clusterId, node });
  if (!existsSync(dataPath(dataDirectory, 'mysqlData'))) {
    throw new FatalError('CONFIG_INVALID', `${dataDirectory} has no data of a MySQL server`);
  }
  // Fails if the node is running, because its own MySQL then uses the data.
  await checkPortsFree(listen.host, portsOf(config));
  await checkServerPorts(port);
  const logger = terminalLogger(terminal);
  const installation = await locateMySql(config.mysql.mysqld, { logger, terminal });
  const upgrade = checkSeries(dataDirectory, installation);
  if (upgrade !== null) terminal.line(`warning: ${upgrade}`);
  const secrets = readSecrets(config.accounts.clusterSecretFile);
  const options = serverOptions(config, { installation, secrets, identity: null, clock, logger });
  const shared = optionsText({ options: sharedOptions(config.mysql.options) });
  terminal.line(
    `MySQL: ${installation.version}\nServer options: ${shared} (from ${shortPath(configFile)}). A cluster that imports this data needs the same.`,
  );
  const server = new MysqldProcess({ ...options, startTimeoutMs: stallMs });
  await server.prepare();
  const mark = await server.rebuildMark();
  refuseDoubts(mark === null ? [] : [doubtOf(mark)], accepted, terminal);
  const { first } = directoryFormats;
  if ((readIdentity(dataDirectory)?.formatVersion ?? first) !== first)
    await cutBinlog(dataDirectory, terminal);
  const ended = Promise.withResolvers<void>();
  server.onExit(() => ended.resolve());
  await server.start({ ignoresMark: true });
  try {
    const count = await countTransactions(server.socketPath, options);
    terminal.line(welcome(server.socketPath, options, { node, count }));
    await Promise.race([aborted(signal), ended.promise]);
  } finally {
    await server.stop({ deadlineMs: stallMs });
  }
}

/**
 * A primary that does not sync may have more in its binlog than in its tables. MySQL would count
 * all of that as executed, permanently.
 */
async function cutBinlog(dataDirectory: string, terminal: Terminal): Promise<void> {
  const saved = await cutBinlogWithoutLog({
    dataDirectory: dataPath(dataDirectory, 'mysqlData'),
    baseName: 'binlog',
    saveDirectory: dataPath(dataDirectory, 'cutBinlogs'),
  });
  if (saved === null) return;
  const copy = saved.kind === 'saved' ? `is ${shortPath(saved.path)}` : `failed: ${saved.reason}`;
  terminal.line(
    `The binlog was removed, because after a crash it can name transactions that the tables lack. The copy of its newest file ${copy}.`,
  );
}

function doubtOf(mark: RebuildMark): RestoreDoubt {
  const count = wereGtidsReset(mark) ? ', and its count of transactions is too low' : '';
  const text = `this data is marked for rebuild, so it may differ from the log${count}: ${mark.reason}`;
  return { kind: 'suspect-data', text };
}

async function countTransactions(
  socketPath: string,
  { account, clock }: MysqldOptions,
): Promise<bigint> {
  const endpoint = { kind: 'socket', path: socketPath } as const;
  const connection = new SqlConnection({ ...account, endpoint }, clock);
  const [row] = await connection
    .query('SELECT @@GLOBAL.gtid_executed AS executed', { timeoutMs: stallMs })
    .finally(() => connection.close());
  return GtidSet.parse(String(row?.['executed'] ?? '')).count;
}

function welcome(
  socketPath: string,
  { directory, port }: MysqldOptions,
  { node, count }: { readonly node: string; readonly count: bigint },
): string {
  const passwordFile = quoteForShell(shortPath(join(directory, 'root.password')));
  return [
    `MySQL of ${node} has ${count} transactions; of several nodes, the one with most has the newest.`,
    `It answers on this host, read-only, at port ${port} and for root at its socket. To bring all into a new cluster:`,
    '',
    `  ${asTyped('binraft import')} root@${quoteForShell(socketPath)} --from-password-file ${passwordFile}`,
    '',
    'Ctrl-C stops it.',
  ].join('\n');
}
