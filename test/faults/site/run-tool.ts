import { spawn } from 'node:child_process';
import { messageOf } from '../../../base/errors.ts';

/** How a tool of the system ended. */
export interface ToolEnd {
  readonly status: number | null;
  readonly output: string;
  readonly errors: string;
}

/** System tools normally finish at once. */
const lastResortMs = 30_000;

/**
 * Runs a program, and resolves with any exit status. Rejects only if the program does not exist.
 */
export function runTool(program: string, args: readonly string[], input = ''): Promise<ToolEnd> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: 'pipe', timeout: lastResortMs });
    let output = '';
    let errors = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      errors += chunk.toString();
    });
    // A program may exit without reading its input.
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, output, errors }));
  });
}

/** Runs a program that must succeed, and returns its output. */
export async function needTool(
  program: string,
  args: readonly string[],
  input = '',
): Promise<string> {
  const { status, output, errors } = await runTool(program, args, input);
  if (status === 0) return output;
  throw new Error(`${program} ${args.join(' ')} ended with ${status}: ${errors.trim()}\n${input}`);
}

/** The first line of an error, which leaves out the tool's input. */
export function firstLineOf(thrown: unknown): string {
  const [line = ''] = messageOf(thrown).split('\n');
  return line;
}
