import { resolve } from 'node:path';
import { readExactPassword } from '../node/config/secret-files.ts';
import { collectBuffersYoung } from '../node/heap-growth.ts';
import { type OldServerAddress, parseSource } from '../tools/import/old-server.ts';
import { type ImportShell, runImport } from '../tools/import/run-import.ts';
import { findTarget, type TargetOptions } from '../tools/import/target.ts';
import { askSecret } from './ask-secret.ts';

/** Options of `binraft import` besides those of every command that asks a node. */
export interface ImportArguments {
  readonly fromPasswordFile?: string;
  readonly check: boolean;
  readonly force: boolean;
  readonly follow: boolean;
  readonly mysqld?: string;
}

/** Passwords come from files or from the terminal: a command line can be read by others. */
export async function importCommand(
  options: ImportArguments &
    TargetOptions & { readonly from: string; readonly schemas: readonly string[] },
  shell: Omit<ImportShell, 'target'>,
): Promise<void> {
  collectBuffersYoung();
  const target = await findTarget({
    ...options,
    passwordFile: options.passwordFile && resolve(options.passwordFile),
  });
  const server = parseSource(options.from);
  const from = server === null ? resolve(options.from) : await withPassword(server, options);
  await runImport(
    {
      from,
      schemas: options.schemas,
      isCheck: options.check,
      isForced: options.force,
      isFollowing: options.follow,
    },
    { ...shell, target },
  );
}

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
