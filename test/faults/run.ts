import { messageOf } from '../../base/errors.ts';
import { chooseMysql } from '../run/other-mysql.ts';
import { shareCompileCache } from '../support/compile-cache.ts';
import { workloadNames } from './load/workloads/registry.ts';
import { type FaultOptions, parseOptions, usage } from './options.ts';

// The exit status is 0 if all guarantees held and all faults took effect, 1 if not, 2 for invalid
// arguments, and 130 after an interruption.

const interruptions = ['SIGINT', 'SIGTERM'] as const;
const stop = new AbortController();

const options = parseOptions(process.argv.slice(2), workloadNames);
if ('length' in options) {
  process.stderr.write(`${options.join('\n')}\n${usage}\n`);
  process.exitCode = 2;
} else {
  // A second signal ends the process at once, and its guard cleans up.
  for (const signal of interruptions) process.once(signal, interrupt);
  shareCompileCache();
  process.exitCode = await run(options);
  // Abandoned work may still keep the event loop alive.
  if (stop.signal.aborted) process.exit();
}

async function run(asked: FaultOptions): Promise<number> {
  try {
    if (asked.mysql !== null) await chooseMysql(asked.mysql);
    // The modules that start servers read that choice when they are loaded.
    const { runFaults } = await import('./fault-run.ts');
    return await runFaults(asked, {
      signal: stop.signal,
      onNothingLeft: () => {
        // A busy checker blocks signal handlers, so restore the default action.
        for (const signal of interruptions) process.removeListener(signal, interrupt);
      },
    });
  } catch (thrown) {
    const reason = stop.signal.aborted ? 'interrupted' : `failed: ${describe(thrown)}`;
    process.stdout.write(`${reason}\n`);
    return stop.signal.aborted ? 130 : 1;
  }
}

function interrupt(): void {
  process.stdout.write('\ninterrupted: removing what was made\n');
  stop.abort();
}

function describe(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  return thrown.cause === undefined
    ? messageOf(thrown)
    : `${messageOf(thrown)}: ${messageOf(thrown.cause)}`;
}
