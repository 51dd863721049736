import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import type { FaultTestOptions } from '../fault-test/run-fault-test.ts';
import type { SqlAddress } from '../scratch/sql-target.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { standardError } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { wholeNumber } from './options/numbers.ts';
import type { TargetArguments } from './options/target-options.ts';
import {
  numberFrom,
  scratchOptionsOf,
  sqlAddresses,
  sqlTargetOf,
  targetOptions,
} from './options/target-options.ts';

interface FaultTestArguments extends TargetArguments {
  readonly readOnly?: readonly SqlAddress[];
  readonly schema?: string;
  readonly seconds: number;
  readonly untilStopped?: boolean;
  readonly rate: number;
  readonly seed?: number;
  readonly out?: string;
  readonly readOnlyAsLinearizable: boolean;
  readonly json: boolean;
}

/** The checks hold a whole history in memory, so its length is limited. */
const operationsMax = 500_000;
const exitStatuses = { passed: 0, failed: 1, inconclusive: 3, interrupted: 130 } as const;

export function addFaultTest(program: Command, shell: CommandShell): void {
  targetOptions(program.command('fault-test'))
    .option(
      '--read-only <host:port,...>',
      "your cluster's read-only ports, to check them too",
      sqlAddresses,
    )
    .option('--schema <name>', 'the schema to create and drop there (default: a random name)')
    .option('--seconds <number>', 'how long the load runs', numberFrom(10, 86_400), 90)
    .addOption(
      new Option('--until-stopped', 'load your cluster until Ctrl-C or SIGTERM').conflicts(
        'seconds',
      ),
    )
    .option('--rate <number>', 'operations per second', numberFrom(20, 5000), 100)
    .option('--seed <number>', 'repeat the faults of an earlier run (default: random)', wholeNumber)
    .option(
      '--read-only-as-linearizable',
      'demand fresh reads from replicas, to see the test fail',
      false,
    )
    .option('--out <directory>', 'where to write the report (default: a new one in TMPDIR)')
    .option('--json', 'print the verdict as JSON, and progress on standard error', false)
    .action(async (given: FaultTestArguments, command: Command) => {
      const options = await optionsOf(given, command);
      const { terminal, clock, end } = shell;
      const progress = given.json ? standardError : terminal;
      const { runFaultTest } = await import('../fault-test/run-fault-test.ts');
      const { resultText } = await import('../fault-test/report/result-text.ts');
      await untilStopped(clock, async (signal) => {
        const result = await runFaultTest(options, progress, signal);
        if (result === null) progress.line('The test was interrupted, and has no verdict.');
        else
          terminal.line(
            given.json ? JSON.stringify(result, null, 2) : resultText(result, terminal),
          );
        end(exitStatuses[result?.verdict ?? 'interrupted']);
      });
    });
}

async function optionsOf(given: FaultTestArguments, command: Command): Promise<FaultTestOptions> {
  const { readOnly = [], schema = null, readOnlyAsLinearizable, rate } = given;
  if (given.cluster === undefined && (given.untilStopped || readOnly.length > 0 || schema !== null))
    command.error('error: --read-only, --schema and --until-stopped need --cluster');
  if (given.cluster !== undefined && readOnlyAsLinearizable && readOnly.length === 0)
    command.error('error: with --cluster, --read-only-as-linearizable needs --read-only');
  if (schema !== null && !/^[\w-]{1,64}$/.test(schema))
    command.error('error: --schema takes up to 64 letters, digits, hyphens and underscores');
  const secondsMax = Math.floor(operationsMax / rate);
  if (given.seconds > secondsMax)
    command.error(
      `error: one run checks at most ${operationsMax} operations; give at most --seconds ${secondsMax}, or a lower --rate`,
    );
  const target = await sqlTargetOf(given, command);
  return {
    cluster: target === null ? scratchOptionsOf(given) : { ...target, readOnly, schema },
    seconds: given.untilStopped ? secondsMax : given.seconds,
    ratePerSecond: rate,
    seed: given.seed ?? randomInt(1_000_000),
    out: given.out === undefined ? null : resolve(given.out),
    readOnlyAsLinearizable,
  };
}
