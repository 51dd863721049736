import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { environment } from '../../node/config/environment.ts';
import { tuneHeapForCopying } from '../../node/heap-growth.ts';
import { locateMySql, terminalLogger } from '../find-mysql/locate-mysql.ts';
import { parseSource } from '../import/old-server.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { type MySqlOptionArguments, withMySqlOptions } from './options/backup-arguments.ts';
import { ignoredSettingsOption } from './options/ignored-settings.ts';
import { withPassword } from './options/import-logins.ts';
import { wholeNumber } from './options/numbers.ts';
import { askedSsl, type SslArguments, withSslOptions } from './options/ssl-options.ts';

interface AdoptArguments extends SslArguments, MySqlOptionArguments {
  readonly into: string;
  readonly check: boolean;
  readonly takeOver: boolean;
  readonly maxRate?: number;
  readonly ignoreSettings?: readonly string[];
  readonly fromPasswordFile?: string;
  readonly mysqld?: string;
}

/** `binraft adopt FROM --into DIR`. */
export function addAdopt(program: Command, { terminal, clock }: CommandShell): void {
  const command = program
    .command('adopt')
    .argument('<from>', 'USER@HOST:PORT, or the directory of a stopped server, a clone or a backup')
    .requiredOption('--into <directory>', "the directory with this host's node.yaml, or a new one")
    .option('--check', 'check the source; nothing is changed', false)
    .option('--take-over', 'move the files out of the directory instead of copying them', false)
    .option('--max-rate <mib>', 'copy at most this many MiB per second', rate)
    .addOption(ignoredSettingsOption())
    .option('--from-password-file <file>', 'read the password of the source from this file')
    .option('--mysqld <path>', "MySQL server of the source's series (default: mysql.mysqld)");
  withSslOptions(withMySqlOptions(command, 'source')).action(
    async (from: string, options: AdoptArguments) => {
      const server = existsSync(from) ? null : parseSource(from);
      if (server !== null && options.takeOver)
        command.error("error: option '--take-over' needs a directory");
      tuneHeapForCopying();
      const { runAdopt } = await import('../adopt/run-adopt.ts');
      const { realPath } = await import('../adopt/destination.ts');
      await runAdopt(
        {
          from:
            server === null
              ? { path: realPath(resolve(from)), isTakenOver: options.takeOver }
              : await withPassword(
                  { ...server, ...askedSsl(options, command) },
                  options.fromPasswordFile,
                ),
          into: resolve(options.into),
          isCheck: options.check,
          given: options.mysqlOption ?? {},
          ignoredSettings: options.ignoreSettings ?? [],
          mebibytesPerSecond: options.maxRate ?? null,
        },
        {
          terminal,
          clock,
          findMySql: (configured) =>
            locateMySql(options.mysqld ?? (configured || (environment.mysqld ?? '')), {
              logger: terminalLogger(terminal),
              terminal,
            }),
        },
      );
    },
  );
}

function rate(text: string): number {
  const mebibytes = wholeNumber(text);
  if (mebibytes < 1 || mebibytes > 100_000) throw new InvalidArgumentError('1 to 100000');
  return mebibytes;
}
