import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { environment } from '../node/config/environment.ts';
import { readExactPassword } from '../node/config/secret-files.ts';
import { collectBuffersYoung } from '../node/heap-growth.ts';
import { ImportError } from '../tools/import/errors.ts';
import { sqlFileName } from '../tools/import/input/open-inputs.ts';
import { type OldServerAddress, parseSource } from '../tools/import/old-server.ts';
import { type ImportShell, runImport } from '../tools/import/run-import.ts';
import { findTarget, type TargetOptions } from '../tools/import/target.ts';
import { locateMySql, terminalLogger } from '../tools/install/locate-mysql.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import type { CommandShell } from './command-shell.ts';
import { askSecret } from './standard-streams.ts';

/** The options of `binraft import`, besides those of every command that connects to a node. */
interface ImportArguments {
  readonly fromPasswordFile?: string;
  readonly defaultCharacterSet?: string;
  readonly check: boolean;
  readonly force: boolean;
  readonly follow: boolean;
  readonly mysqld?: string;
}

export function addImport(program: Command, { terminal, clock }: CommandShell): void {
  asking(
    program
      .command('import')
      .description('import SQL files, or the schemas and accounts of a MySQL or MariaDB server')
      .argument(
        '<from>',
        'a file, a directory, - for standard input, USER@HOST:PORT or USER@/SOCKET',
      )
      .argument('[more...]', 'more files, and the schemas to import (default: all)'),
  )
    .option('--from-password-file <file>', 'read the password of the source from this file')
    .option(
      '--default-character-set <name>',
      'encoding of files without SET NAMES (default: UTF-8)',
    )
    .option('--check', 'check the source and the cluster; nothing is changed', false)
    .option('--force', 'import the rest when something cannot be imported', false)
    .option('--follow', 'apply later changes too, until the source is read-only', false)
    .option('--mysqld <path>', 'read the source with the client programs of this MySQL')
    .action((from: string, more: readonly string[], options: AskingArguments & ImportArguments) => {
      const mysqld = options.mysqld ?? environment.mysqld ?? '';
      const findMySql = (): ReturnType<typeof locateMySql> =>
        locateMySql(mysqld, { logger: terminalLogger(terminal), terminal });
      const passwordFile = options.passwordFile ?? environment.passwordFile ?? '';
      return importCommand(
        { ...options, admin: askedAddress(options), passwordFile, from, more },
        { terminal, clock, findMySql },
      );
    });
}

/** `more` are the arguments after the first: further files, and the names of schemas. */
async function importCommand(
  options: ImportArguments &
    TargetOptions & { readonly from: string; readonly more: readonly string[] },
  shell: Omit<ImportShell, 'target'>,
): Promise<void> {
  collectBuffersYoung();
  const characterSet = options.defaultCharacterSet ?? null;
  if (characterSet !== null && !/^\w+$/.test(characterSet)) {
    const message = `--default-character-set takes MySQL's name of one, such as latin1 or cp1251, not ${characterSet}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  const target = await findTarget({
    ...options,
    passwordFile: options.passwordFile && resolve(options.passwordFile),
  });
  const server = isPath(options.from) && isFile(options.from) ? null : parseSource(options.from);
  const paths = server === null ? options.more.filter(isPath) : [];
  await runImport(
    {
      from:
        server === null ? { paths: [options.from, ...paths] } : await withPassword(server, options),
      schemas: options.more.filter((word) => !paths.includes(word)),
      isCheck: options.check,
      isForced: options.force,
      isFollowing: options.follow,
      characterSet,
    },
    { ...shell, target },
  );
}

/** A plain word is the name of a schema, even if a file or directory has the same name. */
function isPath(word: string): boolean {
  if (word === '-' || word.includes('/') || sqlFileName.test(word)) return true;
  return word.includes('.') && isFile(word);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

/** The password comes from a file or the terminal, because other users can read a command line. */
async function withPassword(
  server: Omit<OldServerAddress, 'password'>,
  { fromPasswordFile }: ImportArguments,
): Promise<OldServerAddress> {
  const password =
    fromPasswordFile === undefined
      ? await askSecret(`Password of ${server.user} at ${server.host}: `)
      : readExactPassword(resolve(fromPasswordFile));
  return { ...server, password: password ?? '' };
}
