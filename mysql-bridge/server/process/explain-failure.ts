import { FatalError, type FatalReason } from '../../../base/fatal.ts';
import { MySqlServerError } from '../errors.ts';
import type { MySqlExit } from '../mysql-server.ts';

const causes: readonly (readonly [pattern: RegExp, reason: FatalReason, advice: string])[] = [
  [
    /No space left|Disk (?:is )?full|(?:errno|Error number):? 28\b/i,
    'DISK_FULL',
    'free some space',
  ],
  [
    /Permission denied|Operation not permitted|Read-only file system|(?:errno|Error number):? 13\b/i,
    'DATA_NOT_WRITABLE',
    'mysqld may not write there: check owner and mode, and AppArmor or SELinux if the server came with a package',
  ],
];

/**
 * Returns a fatal error if mysqld's last errors show a cause that no retry can fix, and null
 * otherwise.
 */
export function fatalCauseOf(errors: readonly string[], where: string): FatalError | null {
  const line = (pattern: RegExp): string | undefined => errors.find((text) => pattern.test(text));
  for (const [pattern, reason, advice] of causes) {
    const found = line(pattern);
    if (found !== undefined)
      return new FatalError(reason, `${where}: ${advice}; mysqld says: ${found}`);
  }
  return null;
}

/** The error for a server that exited before it was ready. */
export function startFailureOf(
  exit: MySqlExit,
  server: { readonly port: number; readonly adminPort: number; readonly directory: string },
): Error {
  if (exit.wanted) return endedWhileStarting();
  const errors = exit.lastErrors.join('\n');
  if (/Address already in use|server running on port/.test(errors)) {
    const ports = `${server.port} or ${server.adminPort}`;
    return new FatalError('PORT_TAKEN', `port ${ports} is taken by another process: ${errors}`);
  }
  const how = exit.signal === null ? `status ${exit.status}` : exit.signal;
  return (
    fatalCauseOf(exit.lastErrors, server.directory) ??
    new MySqlServerError(
      'MYSQL_START_FAILED',
      `mysqld ended with ${how} while it started:\n${errors || 'its log holds no error'}`,
    )
  );
}

export function endedWhileStarting(): MySqlServerError {
  return new MySqlServerError('MYSQL_START_FAILED', 'mysqld was ended while it started');
}
