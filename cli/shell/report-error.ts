import { CommanderError } from 'commander';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { standardError } from './standard-streams.ts';

/** Exit statuses of the command line itself; those of `FatalReason` start at 10. */
const exitFailed = 1;
export const exitUsage: number = 2;

/** Prints an error, and returns the exit status for it. */
export function reportError(thrown: unknown): number {
  if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? 0 : exitUsage;
  if (thrown instanceof OperationalError) {
    standardError.line(`binraft: ${thrown.code}: ${thrown.message}`);
    return thrown instanceof FatalError ? thrown.exitStatus : exitFailed;
  }
  const trace = thrown instanceof Error ? (thrown.stack ?? thrown.message) : messageOf(thrown);
  standardError.line(
    `binraft: INTERNAL${codeOf(thrown) === undefined ? '' : ` ${codeOf(thrown)}`}: ${trace}`,
  );
  return exitFailed;
}
