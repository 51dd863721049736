import { failureOf, runProgram } from '../mysql-bridge/server/process/run-program.ts';

// Asks Git which code a run measures.

const timeoutMs = 30_000;
/** The benchmark writes results and pages itself, and neither changes what it measures. */
const codePaths: readonly string[] = ['.', ':(exclude)bench/results', ':(exclude)*.md'];

/** Null if the directory is not a checkout, or Git is not installed. */
export async function headCommit(checkout: string): Promise<string | null> {
  const command = ['git', '-C', checkout, 'rev-parse', '--short=8', 'HEAD'];
  const { status, stdout } = await runProgram(command, { timeoutMs });
  return status === 0 ? stdout.trim() : null;
}

/** The files that differ from the commit or are new, apart from results and pages. */
export async function changedFiles(checkout: string, commit: string): Promise<readonly string[]> {
  return [
    ...(await listed(checkout, ['diff', '--name-only', commit])),
    ...(await listed(checkout, ['ls-files', '--others', '--exclude-standard'])),
  ];
}

async function listed(checkout: string, args: readonly string[]): Promise<readonly string[]> {
  const command = ['git', '-C', checkout, ...args, '--', ...codePaths];
  const result = await runProgram(command, { timeoutMs });
  if (result.status !== 0) throw new Error(`git ${args[0]} failed: ${failureOf(result)}`);
  return result.stdout.split('\n').filter((line) => line !== '');
}
