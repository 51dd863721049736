import { resolve } from 'node:path';
import { environment } from '../../../node/config/environment.ts';
import { readExactPassword } from '../../../node/config/secret-files.ts';
import type { ImportTarget } from '../../import/cluster-connection.ts';
import type { OldServerAddress } from '../../import/old-server.ts';
import { findTarget } from '../../import/target.ts';
import { askSecret } from '../../shell/standard-streams.ts';
import { type AskingArguments, askedAddress } from './admin-options.ts';

// How `binraft import` and `binraft cutover` log in to the cluster and to the source.

export function askedTarget(options: AskingArguments): Promise<ImportTarget> {
  const file = options.passwordFile ?? environment.passwordFile ?? '';
  return findTarget({
    admin: askedAddress(options),
    user: options.user,
    passwordFile: file && resolve(file),
  });
}

/** The password comes from a file or the terminal, because other users can read a command line. */
export async function withPassword(
  server: Omit<OldServerAddress, 'password'>,
  file: string | undefined,
): Promise<OldServerAddress> {
  const password =
    file === undefined
      ? await askSecret(`Password of ${server.user} at ${server.host}: `)
      : readExactPassword(resolve(file));
  return { ...server, password: password ?? '' };
}
