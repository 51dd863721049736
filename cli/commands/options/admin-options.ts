import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { readAddress } from '../../../base/host.ts';
import { environment } from '../../../node/config/environment.ts';
import { ownAdminAddress } from '../../../node/config/own-node.ts';
import { readExactPassword } from '../../../node/config/secret-files.ts';
import type { AdminAddress } from '../../client/admin-client.ts';
import { basicAuthorization } from '../../client/administrator.ts';
import { defaultBasePort } from '../../setup/base-port.ts';

const defaultAdmin: AdminAddress = { host: '127.0.0.1', port: defaultBasePort + 105 };

export interface AskingArguments {
  readonly admin?: AdminAddress;
  readonly user: string;
  readonly passwordFile?: string;
  readonly caFile?: string;
}

/** Adds the options of a command that talks to an admin port: which node, and as which user. */
export function withAdminOptions(command: Command): Command {
  return command
    .option(
      '--admin <host:port>',
      `admin port of any node (default: this host's node, or 127.0.0.1:${defaultAdmin.port})`,
      adminAddress,
    )
    .option('--user <name>', 'administrator account to log in as', 'administrator')
    .option(
      '--password-file <file>',
      "file with that account's password (default: BINRAFT_PASSWORD_FILE; not needed on a node's host)",
    )
    .option(
      '--ca-file <file>',
      "the cluster's ca.pem, needed to send a password to another host (default: BINRAFT_CA_FILE)",
    );
}

export function askedAddress(asked: AskingArguments): AdminAddress {
  const { admin: named, user, passwordFile, caFile } = asked;
  const authority =
    caFile === undefined ? {} : { authority: readFileSync(resolve(caFile), 'utf8') };
  const admin = { ...(named ?? ownAdminAddress() ?? defaultAdmin), ...authority };
  const file = passwordFile ?? environment.passwordFile;
  if (file === undefined) return admin;
  return { ...admin, authorization: basicAuthorization(user, readExactPassword(resolve(file))) };
}

export function adminAddress(text: string): AdminAddress {
  const read = readAddress(text);
  if (read === null) throw new InvalidArgumentError('HOST:PORT or PORT is needed');
  return { host: read.host ?? '127.0.0.1', port: read.port };
}
