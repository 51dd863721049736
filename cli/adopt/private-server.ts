import type { Clock } from '../../base/clock.ts';
import { ownSessionSettings } from '../../mysql-bridge/server/connection/session-settings.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { startTemporaryServer } from '../../mysql-bridge/server/process/temporary-server.ts';
import { OldServer, type OldServerAddress } from '../import/old-server.ts';
import type { MySqlOptions } from '../restore/restore-options.ts';

/** Nothing in the data may act by itself, or reach another server. */
const inert: readonly string[] = [
  '--skip-replica-start',
  '--relay-log=relay',
  '--event-scheduler=OFF',
  '--innodb-buffer-pool-load-at-startup=OFF',
  '--performance-schema-digests-size=0',
  '--performance-schema-error-size=0',
  '--performance-schema-events-statements-history-long-size=0',
  '--performance-schema-accounts-size=0',
  '--performance-schema-hosts-size=0',
  '--performance-schema-users-size=0',
];

export interface PrivateServerOptions {
  /** The data is in its subdirectory `data`. */
  readonly directory: string;
  readonly installation: MySqlInstallation;
  readonly options: MySqlOptions;
  readonly clock: Clock;
}

/** Disposal kills the server. */
export interface PrivateServer extends AsyncDisposable {
  readonly server: OldServer;
  readonly logPath: string;
  /** Rejects unless the shutdown is clean. */
  stop(): Promise<void>;
}

/** Runs mysqld on a copy, with a socket that only this user can reach. `flags` come last. */
export async function startPrivateServer(
  options: PrivateServerOptions,
  flags: readonly string[],
  login: Pick<OldServerAddress, 'user' | 'password'> = { user: 'root', password: '' },
): Promise<PrivateServer> {
  const userFlags = Object.entries(options.options).map(
    ([name, value]) => `--loose-${name}=${value}`,
  );
  await using closers = new AsyncDisposableStack();
  const started = await startTemporaryServer(
    { ...options, userFlags, flags: [...inert, ...flags] },
    (socket) => OldServer.open({ ...login, host: socket, port: 0 }).catch(() => null),
  );
  const server = closers.use(closers.use(started).connection);
  await server.query(`${ownSessionSettings}, SESSION sql_log_bin = OFF`);
  const kept = closers.move();
  return {
    server,
    logPath: started.logPath,
    stop: async () => {
      server[Symbol.dispose]();
      await started.stop();
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
