import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { assert } from '../../../base/assert.ts';
import { quoteForShell } from '../../../base/shell-quote.ts';
import type { Problem } from '../../../node/cluster/status/problems.ts';
import type { RunningSite } from '../site/start-site.ts';

const main = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url));
const commandMsMax = 120_000;

/** A suggested command that has ended, or that keeps running until it is disposed of. */
export interface TypedCommand extends AsyncDisposable {
  readonly output: string;
}

/** Types the command of a problem on the host of its node, in the directory of `node.yaml`. */
export async function typeCommand(
  { command, nodes: [id = ''] }: Problem,
  site: RunningSite,
  launcher: readonly string[] = [],
): Promise<TypedCommand> {
  const { directory, configPath } = site.node(id);
  const ended = (printed: string): TypedCommand => ({
    output: printed,
    [Symbol.asyncDispose]: async () => undefined,
  });
  if (command.startsWith('binraft node ')) {
    const supervised = `binraft node --config ${quoteForShell(configPath)}`;
    assert(command === supervised, 'the supervisor runs the suggested command');
    await site.revive(id);
    return ended('');
  }
  if (command.startsWith('sudo ')) return ended('Not run, because it would change this machine.');

  const binraft = `${quoteForShell(process.execPath)} ${quoteForShell(main)} `;
  const line = `exec ${command.replace(/^binraft /, binraft)}`;
  const onHost = ['--net', '--target', String(site.nodePid(id))];
  const child = spawn('nsenter', [...onHost, ...launcher, 'sh', '-c', line], {
    cwd: directory,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: commandMsMax,
  });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
  if (!command.includes(' --follow')) return await closed.then(() => ended(output.trim()));
  return {
    output: 'It keeps running.',
    async [Symbol.asyncDispose]() {
      child.kill('SIGINT');
      await closed;
    },
  };
}
