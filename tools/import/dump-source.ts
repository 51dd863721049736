import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import type { MySqlInstallation } from '../../mysql-bridge/replication/server/mysql-server.ts';
import { ImportError } from './errors.ts';
import type { OldServer } from './old-server.ts';

const complaintBytesMax = 4096;

/**
 * Yields the output of a client program of MySQL. The program gets the address and the password in
 * an option file, because other users can read its command line.
 */
export async function* runClient(
  server: OldServer,
  commandOf: (settings: string) => readonly string[],
): AsyncGenerator<Uint8Array> {
  const directory = await mkdtemp(join(tmpdir(), 'binraft-import-'));
  try {
    const settings = join(directory, 'my.cnf');
    await writeFile(settings, server.clientSettings, { mode: 0o600 });
    for await (const chunk of outputOf(commandOf(settings), server.name)) {
      // The program has read the file by now. Without it, a kill leaves no password behind.
      await rm(settings, { force: true });
      yield chunk;
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function* outputOf(
  [program = '', ...args]: readonly string[],
  serverName: string,
): AsyncGenerator<Uint8Array> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(messageOf(error)));
    child.on('close', (status) => resolve(status === 0 ? '' : `exit status ${status}`));
  });
  let complaint = '';
  child.stderr.on('data', (chunk: Buffer) => {
    if (complaint.length < complaintBytesMax) complaint += chunk.toString();
  });
  try {
    for await (const chunk of child.stdout) yield chunk as Uint8Array;
    const failure = await ended;
    if (failure === '') return;
    const message = `${serverName} cannot be read: ${complaint.trim() || failure}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  } finally {
    child.kill('SIGKILL');
  }
}

/** The command of a client program that is installed beside `mysql`. */
export function clientProgram(
  { mysqlCommand }: MySqlInstallation,
  name: 'mysql' | 'mysqldump' | 'mysqlbinlog',
): readonly string[] {
  if (mysqlCommand === null) {
    const message = `${name} is not installed beside this machine's MySQL server; install the client programs`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
  return [...mysqlCommand.slice(0, -1), (mysqlCommand.at(-1) ?? '').replace(/mysql$/, name)];
}

/** The options with which a client finds the plugins for older passwords. */
export function clientOptions({ mysqldOptions }: MySqlInstallation): readonly string[] {
  return mysqldOptions.filter((option) => option.startsWith('--plugin-dir='));
}
