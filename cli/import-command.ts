import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { readExactPassword } from '../node/config/secret-files.ts';
import { collectBuffersYoung } from '../node/heap-growth.ts';
import { ImportError } from '../tools/import/errors.ts';
import { sqlFileName } from '../tools/import/input/open-inputs.ts';
import { type OldServerAddress, parseSource } from '../tools/import/old-server.ts';
import { type ImportShell, runImport } from '../tools/import/run-import.ts';
import { findTarget, type TargetOptions } from '../tools/import/target.ts';
import { askSecret } from './standard-streams.ts';

/** The options of `binraft import`, besides those of every command that connects to a node. */
export interface ImportArguments {
  readonly fromPasswordFile?: string;
  readonly defaultCharacterSet?: string;
  readonly check: boolean;
  readonly force: boolean;
  readonly follow: boolean;
  readonly mysqld?: string;
}

/** `more` are the arguments after the first: further files, and the names of schemas. */
export async function importCommand(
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
