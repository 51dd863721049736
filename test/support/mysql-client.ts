import { spawn } from 'node:child_process';
import { createReadStream, createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { testInstallation } from './mysql-server.ts';
import type { Ended } from './run-command.ts';

/**
 * Runs a client program of the tested MySQL installation, with optional redirection from and to
 * files.
 */
export async function runMySqlClient(
  name: 'mysql' | 'mysqldump' | 'mysqlbinlog',
  args: readonly string[],
  files: { readonly input?: string; readonly output?: string } = {},
): Promise<Ended> {
  const command = (await testInstallation()).mysqlCommand ?? [];
  const [program = '', ...rest] = command.map((part) => part.replace(/(?<=^|\/)mysql$/, name));
  const child = spawn(program, [...rest, '--no-defaults', ...args]);
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  let output = '';
  const read = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  child.stderr.on('data', read);
  const written =
    files.output === undefined
      ? child.stdout.on('data', read)
      : pipeline(child.stdout, createWriteStream(files.output));
  // A client that ends at an error reads no further.
  if (files.input === undefined) child.stdin.end();
  else await pipeline(createReadStream(files.input), child.stdin).catch(() => undefined);
  await written;
  return { status: await ended, output };
}
