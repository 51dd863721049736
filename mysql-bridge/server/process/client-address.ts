import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { scaledDeadline } from '../../../base/deadline.ts';
import { FatalError } from '../../../base/fatal.ts';
import {
  addressAnnouncement,
  addressKeyLength,
  announcerAddress,
} from '../../formats/protocol/address-announcement.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { pathExists } from '../machine.ts';
import { failureOf, runProgram } from './run-program.ts';

// Builds, preloads and verifies `client-address.c`.

export const librarySource: string = join(import.meta.dirname, 'client-address.c');

const compileTimeoutMs = scaledDeadline(60_000);
const timeoutMs = scaledDeadline(10_000);
/** An address for documentation (RFC 5737). It is only announced, and never contacted. */
const exampleClient = { address: '192.0.2.1', port: 1 } as const;

export function newAddressKey(): string {
  return randomBytes(addressKeyLength / 2).toString('hex');
}

/** `architecture` is a value of `process.arch`. */
export function libraryName(architecture: string): string {
  return `client-address-${architecture}.so`;
}

/** Returns why the compiler failed, or null. */
export async function compileLibrary(compiler: string, path: string): Promise<string | null> {
  // The library is linked against no C library, so it fits whichever version mysqld has.
  const flags = ['-O2', '-shared', '-fPIC', '-nostdlib'];
  const result = await runProgram([compiler, ...flags, '-o', path, librarySource], {
    timeoutMs: compileTimeoutMs,
  });
  return result.status === 0 ? null : failureOf(result);
}

/** Returns the environment for mysqld. Without a packaged library, one is built in `directory`. */
export async function serverEnvironment({
  addressKey,
  directory,
}: {
  readonly addressKey?: string | undefined;
  readonly directory: string;
}): Promise<NodeJS.ProcessEnv> {
  // biome-ignore lint/style/noProcessEnv: mysqld inherits the node's whole environment.
  const inherited = process.env;
  if (addressKey === undefined) return inherited;
  const libraries = [await findLibrary(directory), inherited['LD_PRELOAD'] ?? ''];
  // Unlike the command line, the environment is hidden from other users.
  return {
    ...inherited,
    LD_PRELOAD: libraries.join(' ').trim(),
    BINRAFT_ADDRESS_KEY: addressKey,
  };
}

async function findLibrary(directory: string): Promise<string> {
  const packaged = join(import.meta.dirname, libraryName(process.arch));
  if (await pathExists(packaged)) return packaged;
  const built = join(directory, libraryName(process.arch));
  const failure = await compileLibrary('cc', built);
  if (failure === null) return built;
  throw unusable(
    `its library could not be compiled (${failure}); install a C compiler, such as the packages gcc and libc6-dev`,
  );
}

/** Throws FatalError MYSQL_SETTING_UNSAFE unless the server sees an announced address. */
export async function verifyClientAddresses(
  admin: SqlConnection,
  { addressKey, port }: { readonly addressKey: string; readonly port: number },
): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port, localAddress: announcerAddress });
  try {
    socket.on('error', () => undefined).write(addressAnnouncement(addressKey, exampleClient));
    const [answer] = await once(socket, 'data', { signal: AbortSignal.timeout(timeoutMs) });
    // A server without an account for the address refuses the connection, and names the address.
    if (String(answer).includes(`'${exampleClient.address}'`)) return;
    const rows = await admin.query('SHOW PROCESSLIST', { timeoutMs });
    if (rows.some((row) => row['Host'] === `${exampleClient.address}:${exampleClient.port}`))
      return;
  } finally {
    socket.destroy();
  }
  throw unusable(
    `mysqld has not loaded ${libraryName(process.arch)}. Its path must have no space or colon, its file system must allow execution, and mysqld must have no AppArmor or SELinux rule against it`,
  );
}

function unusable(reason: string): FatalError {
  return new FatalError('MYSQL_SETTING_UNSAFE', `mysql.clientAddresses cannot work: ${reason}`);
}
