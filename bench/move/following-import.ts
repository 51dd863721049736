import { type ChildProcess, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import type { SqlEndpoint } from '../sql.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));
const pollMs = 100;

/** Starts `binraft import --follow`, and waits until it has compared the copy. `ends` kills it. */
export async function startImport(
  turn: Turn,
  { source, adminPort }: { readonly source: SqlEndpoint; readonly adminPort: number },
  ends: DisposableStack,
): Promise<ChildProcess> {
  turn.doing('copy');
  const passwordFile = join(turn.directory, 'source.password');
  await writeFile(passwordFile, source.password, { mode: 0o600 });
  const [program = '', ...args] = [
    ...turn.launcher,
    process.execPath,
    main,
    'import',
    `${source.user}@127.0.0.1:${source.port}`,
    '--follow',
    '--admin',
    String(adminPort),
    '--from-password-file',
    passwordFile,
  ];
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  ends.defer(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
  while (!output.includes('Compared')) {
    if (child.exitCode !== null)
      throw new BenchError('BENCH_START_FAILED', `binraft import: ${output}`);
    await turn.clock.delay(pollMs, { signal: turn.signal });
  }
  return child;
}
