import { scaledDeadline } from '../../../base/deadline.ts';
import { runProgram } from './run-program.ts';

const askTimeoutMs = scaledDeadline(5_000);

/**
 * Returns a command prefix that makes the kernel kill mysqld when this process dies, because mysqld
 * must not outlive its node. It is empty if `setpriv` is unavailable; the next start then kills the
 * orphan. Spawn from the main thread: the signal is sent when the forking thread ends (prctl(2)).
 */
export async function deathLauncher(): Promise<readonly string[]> {
  const launcher = ['setpriv', '--pdeathsig', 'KILL', '--'];
  // Some systems have a setpriv without this option, so it is tried.
  const result = await runProgram([...launcher, 'true'], { timeoutMs: askTimeoutMs });
  return result.status === 0 ? launcher : [];
}
