import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { assert } from '../../base/assert.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { deadlineScale } from './deadline-scale.ts';

const main = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

/** Limits a command that hangs. */
const lastResortMs = 60_000 * deadlineScale;

interface CommandOptions {
  readonly timeoutMs?: number;
}

/** How a command ended, and all it printed on both outputs. */
export interface Ended {
  readonly status: number | null;
  readonly output: string;
}

/** Runs `binraft` with these arguments until it exits. */
export async function runCommand(
  args: readonly string[],
  { timeoutMs = lastResortMs }: CommandOptions = {},
): Promise<Ended> {
  const child = spawn(process.execPath, [main, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: timeoutMs,
  });
  let output = '';
  const read = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  child.stdout.on('data', read);
  child.stderr.on('data', read);
  const status = await new Promise<number | null>((resolve) => child.once('close', resolve));
  return { status, output };
}

/** Returns the command's output. If the command fails, the error includes its output. */
export async function mustSucceed(
  args: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const { status, output } = await runCommand(args, options);
  assert(status === 0, `binraft ${args[0]} ended with ${status}: ${output}`);
  return output;
}

/** Runs `binraft` until it prints the expected output, calls `use`, and then sends SIGINT. */
export async function whileRunning(
  args: readonly string[],
  said: RegExp,
  use: (output: string) => Promise<void>,
  { timeoutMs = lastResortMs }: CommandOptions = {},
): Promise<Ended> {
  const child = spawn(process.execPath, [main, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: timeoutMs,
  });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  let output = '';
  const isReady = new Promise<void>((resolve) => {
    const read = (chunk: Buffer): void => {
      output += chunk.toString();
      if (said.test(output)) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
  });
  await Promise.race([isReady, closed]);
  try {
    await use(output);
  } finally {
    child.kill('SIGINT');
  }
  return { status: await closed, output };
}

/** `binraft` with arguments in a terminal, where a person types `answer` to `question`. */
export async function answerAtTerminal(
  args: readonly string[],
  question: string,
  answer: string,
): Promise<Ended> {
  const command = [process.execPath, main, ...args].map(quoteForShell).join(' ');
  const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    timeout: lastResortMs,
  });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => {
    const wasAsked = output.includes(question);
    output += chunk.toString();
    if (!wasAsked && output.includes(question)) child.stdin.write(`${answer}\n`);
  });
  const status = await new Promise<number | null>((resolve) => child.once('close', resolve));
  return { status, output };
}
