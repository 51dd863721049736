import { readFileSync } from 'node:fs';
import { type Command, InvalidArgumentError } from 'commander';
import { messageOf } from '../../../base/errors.ts';
import {
  isAtLeast,
  type SslMode,
  type SslServer,
  sslModes,
} from '../../../mysql-bridge/server/client/ssl-mode.ts';
import type { WayBackSsl } from '../../import/move/way-back-channel.ts';

// The TLS options of `binraft import` and `binraft cutover`, as in the mysql client.

/** The files have been read: the fields hold their PEM. */
export interface SslArguments {
  readonly sslMode?: SslMode;
  readonly sslCa?: string;
  readonly sslCert?: string;
  readonly sslKey?: string;
}

export interface WayBackSslArguments {
  readonly wayBackSslMode?: SslMode;
  readonly wayBackSslCa?: string;
}

export function withSslOptions(command: Command): Command {
  return command
    .option('--ssl-mode <mode>', `TLS to the source: ${sslModes.join(', ')}`, modeAmong(sslModes))
    .option('--ssl-ca <file>', 'verify the source with this certificate authority', readAuthority)
    .option('--ssl-cert <file>', 'show this client certificate to the source', readPem)
    .option('--ssl-key <file>', 'the key of that certificate', readPem);
}

export function withWayBackSslOptions(command: Command): Command {
  const modes = sslModes.filter((mode) => isAtLeast(mode, 'REQUIRED'));
  return command
    .option(
      '--way-back-ssl-mode <mode>',
      `TLS from the source to the nodes: ${modes.join(', ')}`,
      modeAmong(modes),
    )
    .option('--way-back-ssl-ca <path>', "where the cluster's ca.pem is on the source's host");
}

/** A field is absent if the command line says nothing about it. */
export function askedSsl(
  { sslMode, sslCa: ca, sslCert: cert, sslKey: key }: SslArguments,
  command: Command,
): Pick<SslServer, 'ssl' | 'sslIdentity'> {
  if ((cert === undefined) !== (key === undefined))
    command.error("error: the options '--ssl-cert' and '--ssl-key' need each other");
  const mode = modeOf({ mode: sslMode, ca, prefix: '--ssl' }, command);
  return {
    ...(mode !== undefined && { ssl: { mode, ...(ca !== undefined && { ca }) } }),
    ...(cert !== undefined && key !== undefined && { sslIdentity: { cert, key } }),
  };
}

export function askedWayBackSsl(
  { wayBackSslMode, wayBackSslCa: caPath }: WayBackSslArguments,
  command: Command,
): WayBackSsl | undefined {
  const mode = modeOf({ mode: wayBackSslMode, ca: caPath, prefix: '--way-back-ssl' }, command);
  return mode && { mode, caPath };
}

/** An authority without a mode means `VERIFY_CA`. */
function modeOf(
  given: {
    readonly mode: SslMode | undefined;
    readonly ca: string | undefined;
    readonly prefix: string;
  },
  command: Command,
): SslMode | undefined {
  const { ca, prefix, mode = ca === undefined ? undefined : 'VERIFY_CA' } = given;
  if (isAtLeast(mode, 'VERIFY_CA') && !ca)
    command.error(`error: option '${prefix}-mode=${mode}' needs '${prefix}-ca'`);
  return mode;
}

function modeAmong(modes: readonly SslMode[]): (text: string) => SslMode {
  return (text) => {
    const mode = modes.find((one) => one === text.toUpperCase());
    if (mode === undefined) throw new InvalidArgumentError(`one of ${modes.join(', ')} is needed`);
    return mode;
  };
}

/** A move stores the authority in the cluster, so a key in the same file is left out. */
function readAuthority(path: string): string {
  const certificates = readPem(path).match(
    /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g,
  );
  if (certificates === null) throw new InvalidArgumentError('the file holds no certificate');
  return certificates.join('\n');
}

function readPem(path: string): string {
  try {
    const text = readFileSync(path, 'utf8');
    if (text.includes('-----BEGIN ')) return text;
  } catch (thrown) {
    throw new InvalidArgumentError(messageOf(thrown));
  }
  throw new InvalidArgumentError('a file in the format PEM is needed');
}
