import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../../base/errors.ts';
import { isHost, readAddress } from '../../../base/host.ts';
import { environment } from '../../../node/config/environment.ts';
import { readExactPassword } from '../../../node/config/secret-files.ts';
import { trustedNode } from '../../client/node-trust.ts';
import type { SqlAddress, SqlTarget } from '../../scratch/sql-target.ts';
import type { ScratchOptions } from '../../scratch/start-scratch.ts';
import { askSecret } from '../../shell/standard-streams.ts';
import { wholeNumber } from './numbers.ts';

// The options of commands that put load on a scratch cluster, or on the user's cluster.

export interface TargetArguments {
  readonly cluster?: readonly SqlAddress[];
  readonly user?: string;
  readonly passwordFile?: string;
  readonly caFile?: string;
  readonly nodes?: string;
  readonly dataDir?: string;
  readonly basePort?: number;
  readonly mysqld?: string;
}

export function targetOptions(command: Command): Command {
  const scratch = (flags: string, text: string): Option =>
    new Option(flags, text).conflicts('cluster');
  return command
    .addOption(
      scratch('--nodes <number>', 'size of the scratch cluster, 3 by default').choices(['3', '5']),
    )
    .addOption(
      scratch('--data-dir <directory>', 'where its temporary data goes (default: TMPDIR, or /tmp)'),
    )
    .addOption(
      scratch(
        '--base-port <port>',
        'its ports, as for `binraft up` (default: free ones)',
      ).argParser(numberFrom(1024, 65_000)),
    )
    .addOption(scratch('--mysqld <path>', 'its MySQL server (default: as for `binraft up`)'))
    .option(
      '--cluster <host:port,...>',
      'use your own cluster, through these read-write ports',
      sqlAddresses,
    )
    .option('--user <name>', 'SQL account in your cluster (default: app)')
    .option('--password-file <file>', "file with that account's password (default: ask for it)")
    .option(
      '--ca-file <file>',
      "your cluster's ca.pem, needed for other hosts (default: BINRAFT_CA_FILE)",
    );
}

export function scratchOptionsOf(given: TargetArguments): ScratchOptions {
  return {
    nodeCount: Number(given.nodes ?? 3),
    parentDirectory: resolve(given.dataDir ?? tmpdir()),
    basePort: given.basePort ?? null,
    mysqld: given.mysqld ?? environment.mysqld ?? '',
  };
}

/** The cluster that `--cluster` names. Null without that option. */
export async function sqlTargetOf(
  given: TargetArguments,
  command: Command,
): Promise<SqlTarget | null> {
  const { cluster: addresses, user = 'app', passwordFile, caFile } = given;
  if (addresses === undefined) {
    if ((given.user ?? passwordFile ?? caFile) === undefined) return null;
    command.error('error: --user, --password-file and --ca-file need --cluster');
  }
  const authority = caFile === undefined ? null : readAuthority(caFile, command);
  for (const { host } of addresses) await trustedNode(host, authority);
  const password =
    passwordFile === undefined
      ? await askSecret(`Password of ${user}: `)
      : readExactPassword(resolve(passwordFile));
  if (password === null)
    command.error(`error: --cluster needs --password-file, with the password of ${user}`);
  return { addresses, user, password, authority };
}

/** Parses a list with commas. The option may also be repeated. */
export function sqlAddresses(text: string, earlier: readonly SqlAddress[] = []): SqlAddress[] {
  const added = text.split(',').map((part) => {
    const { host = null, port = 0 } = readAddress(part.trim()) ?? {};
    if (port < 1 || port > 65_535 || (host !== null && !isHost(host)))
      throw new InvalidArgumentError('HOST:PORT is needed, or several with commas between them');
    return { host: host ?? '127.0.0.1', port };
  });
  return [...earlier, ...added];
}

export function numberFrom(lowest: number, highest: number): (text: string) => number {
  return (text) => {
    const number = wholeNumber(text);
    if (number >= lowest && number <= highest) return number;
    throw new InvalidArgumentError(`a number from ${lowest} to ${highest} is needed`);
  };
}

function readAuthority(file: string, command: Command): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (thrown) {
    return command.error(`error: cannot read --ca-file: ${messageOf(thrown)}`);
  }
}
