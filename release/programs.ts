import { OperationalError } from '../base/errors.ts';
import { failureOf, runProgram } from '../mysql-bridge/server/process/run-program.ts';

// Runs the outside programs that build a release.

const timeoutMs = 20 * 60_000;

/** Returns the standard output. Throws RELEASE_PROGRAM if the program fails. */
export async function run(...command: readonly string[]): Promise<string> {
  const result = await runProgram(command, { timeoutMs });
  if (result.status === 0) return result.stdout;
  throw new OperationalError('RELEASE_PROGRAM', `${command[0]} failed: ${failureOf(result)}`);
}

/** Throws RELEASE_PROGRAM with the names of all programs that are not installed. */
export async function requirePrograms(programs: readonly string[]): Promise<void> {
  const missing: string[] = [];
  for (const program of new Set(programs)) {
    const { status } = await runProgram([program, '--version'], { timeoutMs });
    if (status !== 0) missing.push(program);
  }
  if (missing.length === 0) return;
  const ways = 'CONTRIBUTING.md names their packages; --format and --arch build less';
  throw new OperationalError('RELEASE_PROGRAM', `install ${missing.join(', ')}. ${ways}`);
}
