import { statSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { stopYoungGrowth, tuneHeapForCopying } from '../../node/heap-growth.ts';
import { findPorts } from '../changes/find-ports.ts';
import { ImportError } from '../import/errors.ts';
import { sqlFileName } from '../import/input/open-inputs.ts';
import { parseSource } from '../import/old-server.ts';
import { type ImportShell, runImport } from '../import/run-import.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import { askedTarget, withPassword } from './options/import-logins.ts';
import { askedSsl, type SslArguments, withSslOptions } from './options/ssl-options.ts';

/** The options of `binraft import`, besides those of every command that connects to a node. */
interface ImportArguments extends SslArguments {
  readonly fromPasswordFile?: string;
  readonly defaultCharacterSet?: string;
  readonly check: boolean;
  readonly force: boolean;
  readonly follow: boolean;
  readonly acceptQuestionMarks?: true;
}

export function addImport(program: Command, { terminal, clock }: CommandShell): void {
  const command = withAdminOptions(
    program
      .command('import')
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
    .option('--accept-question-marks', 'import a dump that may have ? in place of emoji')
    .option('--follow', 'apply later changes too, until the cutover', false)
    .addOption(
      new Option('--until-cutover', 'the same as --follow').implies({
        follow: true,
      }),
    );
  withSslOptions(command).action(
    (from: string, more: readonly string[], options: AskingArguments & ImportArguments) =>
      importCommand({ ...options, from, more }, askedSsl(options, command), { terminal, clock }),
  );
}

/** `more` are the arguments after the first: further files, and the names of schemas. */
async function importCommand(
  options: ImportArguments &
    AskingArguments & { readonly from: string; readonly more: readonly string[] },
  ssl: ReturnType<typeof askedSsl>,
  shell: Pick<ImportShell, 'terminal' | 'clock'>,
): Promise<void> {
  tuneHeapForCopying();
  if (options.follow) stopYoungGrowth();
  const characterSet = options.defaultCharacterSet ?? null;
  if (characterSet !== null && !/^\w+$/.test(characterSet)) {
    const message = `--default-character-set takes MySQL's name of one, such as latin1 or cp1251, not ${characterSet}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  const target = await askedTarget(options);
  const account = { user: target.user, password: target.password };
  const server = isPath(options.from) && isFile(options.from) ? null : parseSource(options.from);
  const paths = server === null ? options.more.filter(isPath) : [];
  await runImport(
    {
      from:
        server === null
          ? { paths: [options.from, ...paths] }
          : await withPassword({ ...server, ...ssl }, options.fromPasswordFile),
      schemas: options.more.filter((word) => !paths.includes(word)),
      isCheck: options.check,
      isForced: options.force,
      isFollowing: options.follow,
      acceptsQuestionMarks: options.acceptQuestionMarks === true,
      characterSet,
    },
    {
      ...shell,
      target,
      findPorts: () => findPorts({ admin: askedAddress(options), nodes: [], account }),
    },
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
