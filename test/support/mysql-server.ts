import { hash } from 'node:crypto';
import { constants } from 'node:fs';
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { SystemClock } from '../../base/clock.ts';
import { codeOf } from '../../base/errors.ts';
import { type Logger, silentLogger } from '../../base/logger.ts';
import { defaultCacheDirectory, findMySql } from '../../cli/find-mysql/find-mysql.ts';
import {
  type AccountReader,
  accountReader,
} from '../../mysql-bridge/server/accounts/account-reader.ts';
import {
  defaultTuning,
  type ServerTuning,
} from '../../mysql-bridge/server/config/server-config.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { InternalAccount, MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import type { EarlySessions } from '../../mysql-bridge/server/options/mysqld-options.ts';
import { MysqldProcess } from '../../mysql-bridge/server/process/mysqld-process.ts';
import { derivePassword } from '../../node/identity/secrets.ts';
import { makeServerIdentity, type ServerIdentity } from '../../node/identity/server-identity.ts';
import { internalUser } from '../../node/wiring/proxy-options.ts';
import { cachedDirectory } from './cached-directory.ts';
import { lowPort } from './low-port.ts';

// Starts a real mysqld for a test in about a second. The first test on a machine initialises a data
// directory, and all later servers and clusters copy it.

export interface TestMySqlOptions {
  readonly serverId?: number;
  readonly tuning?: Partial<ServerTuning>;
  readonly logger?: Logger;
  readonly earlySessions?: EarlySessions;
  readonly passwordKey?: () => Promise<string>;
  /** False: prepared but not started. */
  readonly isStarted?: boolean;
  /** The parent of the server's directory. The default is the temporary directory. */
  readonly parent?: string;
}

export interface TestMySql extends AsyncDisposable {
  readonly installation: MySqlInstallation;
  /** All privileges, over the socket and both ports. */
  readonly account: InternalAccount;
  readonly server: MysqldProcess;
  /** The server's directory, which contains `data`, `log` and `my.cnf`. */
  readonly directory: string;
  /** An ordinary connection over the unix socket; closed with the server. */
  connect(): Promise<Connection>;
  /** The login settings that a node passes to its proxy. */
  readonly logins: AccountReader & { readonly serverSocket: string };
}

/** The secret of clusters that start on initialised data directories. */
export const testClusterSecret = 'only-for-tests';

/** The internal MySQL account of nodes that have `testClusterSecret`. */
export const testAccount: InternalAccount = {
  user: internalUser,
  password: derivePassword(testClusterSecret, 'mysqld'),
};

/** All test servers share this identity. */
export const testServerIdentity: ServerIdentity = makeServerIdentity();

/** What `--mysql` chose, or empty. `binraft node` takes it only from `node.yaml`. */
export const chosenMysqld: string = process.env['BINRAFT_MYSQLD'] ?? '';

const clock = new SystemClock();
const portAttemptsMax = 5;
let installationOnce: Promise<MySqlInstallation> | null = null;

/** The server program that tests run, found or fetched as `npm start` would. */
export function testInstallation(): Promise<MySqlInstallation> {
  installationOnce ??= findMySql({
    mysqld: process.env['BINRAFT_MYSQLD'] || null,
    searchPath: process.env['PATH'] ?? '',
    cacheDirectory: defaultCacheDirectory({
      xdgCacheHome: process.env['XDG_CACHE_HOME'],
      home: homedir(),
    }),
    clock,
    logger: silentLogger,
  });
  return installationOnce;
}

/**
 * A server of its own for one test, read-only as every server starts. Dispose it: `await using`.
 */
export async function startTestMySql(options: TestMySqlOptions = {}): Promise<TestMySql> {
  const installation = await testInstallation();
  for (let attempt = 1; ; attempt += 1) {
    const directory = await mkdtemp(join(options.parent ?? tmpdir(), 'binraft-mysql-'));
    await copyInitialised(directory);
    const server = await newServer({ ...options, installation, directory });
    try {
      await server.prepare();
      if (options.isStarted ?? true) await server.start();
      return handle({ installation, directory, server });
    } catch (error) {
      await rm(directory, { recursive: true, force: true });
      // Between choosing a free port and using it another test may have taken it.
      if (codeOf(error) !== 'PORT_TAKEN' || attempt === portAttemptsMax) throw error;
    }
  }
}

/** Copies an initialised data directory, which has `testAccount`, into a server's directory. */
export async function copyInitialised(directory: string): Promise<void> {
  const template = await initialisedTemplate(await testInstallation());
  for (const name of ['data', 'root.password'])
    await cp(join(template, name), join(directory, name), {
      recursive: true,
      mode: constants.COPYFILE_FICLONE,
      // Spare redo log files are half of the bytes, and a server recreates them when it starts.
      filter: (source) => !/#ib_redo\d+_tmp$/.test(source),
    });
}

function handle(parts: {
  readonly installation: MySqlInstallation;
  readonly directory: string;
  readonly server: MysqldProcess;
}): TestMySql {
  const connections: Connection[] = [];
  const endpoint = { kind: 'port', port: parts.server.adminPort } as const;
  const control = new SqlConnection({ ...testAccount, endpoint }, clock);
  return {
    ...parts,
    account: testAccount,
    logins: {
      ...accountReader(control, { timeoutMs: 60_000 }),
      serverSocket: parts.server.socketPath,
    },
    async connect() {
      const connection = await createConnection({
        ...testAccount,
        socketPath: parts.server.socketPath,
        supportBigNumbers: true,
        multipleStatements: true,
      });
      // A server that a test kills takes its connections along.
      connection.on('error', () => undefined);
      connections.push(connection);
      return connection;
    },
    async [Symbol.asyncDispose]() {
      for (const connection of connections) connection.destroy();
      control.close();
      await parts.server.kill();
      // A bridge that was just restarting the server may still be writing to its directory.
      await rm(parts.directory, { recursive: true, force: true, maxRetries: 20 });
    },
  };
}

async function newServer(
  options: TestMySqlOptions & {
    readonly installation: MySqlInstallation;
    readonly directory: string;
  },
): Promise<MysqldProcess> {
  return new MysqldProcess({
    installation: options.installation,
    directory: options.directory,
    port: await lowPort(),
    adminPort: await lowPort(),
    serverId: options.serverId ?? 1,
    account: testAccount,
    identity: testServerIdentity.pem,
    tuning: {
      ...defaultTuning,
      bufferPoolBytes: 32 * 1024 * 1024,
      ...options.tuning,
      // Tests read a binlog afterwards. A node's dump is attached all the time, and protects it.
      extraOptions: { binlog_expire_logs_seconds: '600', ...options.tuning?.extraOptions },
    },
    earlySessions: options.earlySessions,
    passwordKey: options.passwordKey,
    startTimeoutMs: 600_000,
    clock,
    logger: options.logger ?? silentLogger,
  });
}

/**
 * A directory whose `data` is initialised and was never started. It is made once for each version
 * of MySQL and of the code that initialises it.
 */
async function initialisedTemplate(installation: MySqlInstallation): Promise<string> {
  const recipe = await readFile(
    new URL('../../mysql-bridge/server/disk/data-directory.ts', import.meta.url),
  );
  const digest = hash('sha256', `${testAccount.password} ${recipe}`).slice(0, 12);
  return await cachedDirectory(`mysql-${installation.version}-${digest}`, async (directory) => {
    await (await newServer({ installation, directory })).prepare();
  });
}
