import { homedir } from 'node:os';
import { SystemClock } from '../../base/clock.ts';
import { type LogFields, type Logger, silentLogger } from '../../base/logger.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { environment } from '../../node/config/environment.ts';
import type { Terminal } from '../text/terminal.ts';
import {
  defaultCacheDirectory,
  type FindMySqlOptions,
  findMySql,
  presentMySql,
} from './find-mysql.ts';

/** Finds a MySQL server, or fetches one with a progress bar. An empty `mysqld` searches for one. */
export function locateMySql(
  mysqld: string,
  output: { readonly logger: Logger; readonly terminal: Terminal | null },
): Promise<MySqlInstallation> {
  return findMySql({
    ...searchOptions(mysqld),
    logger: output.logger,
    onProgress: ({ phase, done, total }) => {
      output.terminal?.progress(
        `MySQL: ${phase}`.padEnd(18),
        total === null || total === 0 ? 0 : done / total,
      );
    },
  });
}

/** The server that a start would run; null when it would fetch one. Fetches nothing. */
export function findPresentMySql(mysqld: string): Promise<MySqlInstallation | null> {
  return presentMySql({ ...searchOptions(mysqld), logger: silentLogger });
}

function searchOptions(mysqld: string): Omit<FindMySqlOptions, 'logger'> {
  return {
    mysqld: mysqld === '' ? null : mysqld,
    searchPath: environment.searchPath,
    cacheDirectory: defaultCacheDirectory({
      xdgCacheHome: environment.xdgCacheHome,
      home: homedir(),
    }),
    clock: new SystemClock(),
  };
}

/** A logger that prints each warning as one line, and drops all other events. */
export function terminalLogger(terminal: Terminal): Logger {
  const logger: Logger = {
    ...silentLogger,
    warn: (event, fields) => terminal.line(warningLine(event, fields ?? {})),
    child: () => logger,
  };
  return logger;
}

function warningLine(event: string, fields: LogFields): string {
  const values = Object.entries(fields).map(([name, value]) => `${name}=${String(value)}`);
  return [`warning: ${event}`, ...values].join(' ');
}
