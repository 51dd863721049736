import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { parseWantedName } from '../../../mysql-bridge/formats/sql/table-names.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { environment } from '../../../node/config/environment.ts';
import type { MaintenanceOptions } from '../../backup/backup-maintenance.ts';
import { locateMySql, terminalLogger } from '../../find-mysql/locate-mysql.ts';
import type { RestoreShell } from '../../restore/restoration.ts';
import type { MySqlOptions } from '../../restore/restore-options.ts';
import { parseTime } from '../../text/time-text.ts';
import { portNumber } from './numbers.ts';

// Arguments that `backup`, `restore` and `recover` share.

/** Adds the arguments of a command that reads or writes a backup. */
export function withTarget(command: Command): Command {
  return command
    .argument('<target>', 'a directory, or s3://BUCKET/PREFIX')
    .option('--key-file <file>', 'encrypt and decrypt the backup with the first line of this file');
}

export interface ServerArguments {
  readonly port: number;
  readonly mysqld?: string;
}

/** Adds the options of a command that runs a server of its own. */
export function withServer(command: Command, port = 7120): Command {
  return command
    .option(
      '--port <number>',
      'run the restored server on this loopback port and the next',
      portNumber,
      port,
    )
    .option(
      '--mysqld <path>',
      'MySQL server to run (default: BINRAFT_MYSQLD, an installed one, or a download)',
    );
}

export interface MySqlOptionArguments {
  readonly mysqlOption?: MySqlOptions;
}

/** Adds `--mysql-option NAME=VALUE`, which may be repeated, to a command that applies a log. */
export function withMySqlOptions(command: Command, owner = 'cluster'): Command {
  return command.option(
    '--mysql-option <name=value>',
    `set a server option that the ${owner} had, such as div_precision_increment=8 (repeatable)`,
    (text: string, before: MySqlOptions | undefined): MySqlOptions => {
      const [, name, value] = /^([\w.-]+)=(.*)$/.exec(text) ?? [];
      if (name === undefined || value === undefined)
        throw new InvalidArgumentError('NAME=VALUE is needed');
      return { ...before, [name.toLowerCase().replaceAll('-', '_')]: value };
    },
  );
}

export function restoreShell(
  { terminal, clock }: Pick<RestoreShell, 'clock' | 'terminal'>,
  { mysqld }: ServerArguments,
): RestoreShell {
  const program = mysqld ?? environment.mysqld ?? '';
  return {
    terminal,
    clock,
    findMySql: () => locateMySql(program, { logger: terminalLogger(terminal), terminal }),
  };
}

/** Returns the function that test-restores a backup in `directory`; undefined without one. */
export function proverOf(
  directory: string | undefined,
  server: ServerArguments,
  shell: Pick<RestoreShell, 'clock' | 'terminal'>,
): MaintenanceOptions['prove'] {
  if (directory === undefined) return undefined;
  const location = { directory: resolve(directory), port: server.port };
  return async (subject, signal) => {
    const { proveBackup } = await import('../../backup/prove.ts');
    return await proveBackup(subject, location, restoreShell(shell, server), signal);
  };
}

export function timeParser(clock: Clock): (text: string) => number {
  return (text) => {
    try {
      return parseTime(text, clock.wallMs());
    } catch (thrown) {
      throw new InvalidArgumentError(messageOf(thrown));
    }
  };
}

/** The name is empty if only a schema was given. */
export function schemaOrTable(text: string): TableName {
  const wanted = parseWantedName(text);
  if (wanted === null)
    throw new InvalidArgumentError('write it as shop.orders, or as `my.shop`.orders');
  return { schema: wanted.schema, name: wanted.name ?? '' };
}
