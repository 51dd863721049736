import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../base/assert.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { shortPath } from '../text/shell-words.ts';

/**
 * Returns the command that runs a client program. A fetched client needs its own loader, so a
 * wrapper script is written to `directory`.
 */
export function writeClientScript(
  directory: string,
  installation: MySqlInstallation,
  name: 'mysql' | 'mysqldump' = 'mysql',
): string {
  if (installation.mysqlCommand === null) return name;
  const command = clientProgram(installation, name);
  if (command.length === 1 && installation.origin !== 'fetched') return command[0] ?? name;
  const path = join(directory, name);
  const quoted = command.map(quoteForShell).join(' ');
  writeFileSync(
    path,
    `#!/bin/sh\n# The ${name} client that belongs to the server of this directory.\nexec ${quoted} "$@"\n`,
    { mode: 0o700 },
  );
  return shortPath(path);
}

/** The command of a client program that is installed beside `mysql`. */
export function clientProgram(
  { mysqlCommand }: MySqlInstallation,
  name: 'mysql' | 'mysqldump' | 'mysqlbinlog',
): readonly string[] {
  assert(mysqlCommand !== null, 'the client programs of MySQL are installed');
  return [...mysqlCommand.slice(0, -1), (mysqlCommand.at(-1) ?? '').replace(/mysql$/, name)];
}
