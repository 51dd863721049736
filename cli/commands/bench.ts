import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { readExactPassword } from '../../node/config/secret-files.ts';
import { benchJson, renderBench } from '../bench/bench-output.ts';
import {
  type BenchResult,
  type BenchShell,
  benchRunningCluster,
  benchScratchCluster,
} from '../bench/run-bench.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { basicAuthorization } from '../client/administrator.ts';
import type { SqlTarget } from '../scratch/sql-target.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { standardError } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { adminAddress } from './options/admin-options.ts';
import {
  numberFrom,
  scratchOptionsOf,
  sqlTargetOf,
  type TargetArguments,
  targetOptions,
} from './options/target-options.ts';

interface BenchArguments extends TargetArguments {
  readonly threads: readonly number[];
  readonly seconds: number;
  readonly warmUp?: number;
  readonly admin?: AdminAddress;
  readonly adminUser: string;
  readonly adminPasswordFile?: string;
  readonly json: boolean;
}

const exitInterrupted = 130;
const sessionsMax = 1024;
const secondsMax = 600;
/** New nodes are slow until their JavaScript has been compiled. */
const defaultWarmUpSeconds = { scratch: 20, running: 5 } as const;

export function addBench(program: Command, { terminal, clock, end }: CommandShell): void {
  const command = program
    .command('bench')
    .description('measure the commit latency and throughput of a scratch cluster, or of your own')
    .addOption(
      new Option('--threads <number,...>', 'number of sessions of each load')
        .argParser((text) => [...new Set(text.split(',').map(numberFrom(1, sessionsMax)))])
        .default([1, 16, 64], '1,16,64'),
    )
    .option('--seconds <number>', 'length of each load', numberFrom(1, secondsMax), 10)
    .option(
      '--warm-up <seconds>',
      `length of the load before them (default: ${defaultWarmUpSeconds.scratch}, or ${defaultWarmUpSeconds.running} with --cluster)`,
      numberFrom(0, secondsMax),
    )
    .option('--json', 'print the result as JSON', false);
  targetOptions(command)
    .option(
      '--admin <host:port>',
      'admin port that reports the stages of a commit (default: 7105 for 7101, and so on)',
      adminAddress,
    )
    .option('--admin-user <name>', 'administrator account for that port', 'administrator')
    .option(
      '--admin-password-file <file>',
      "file with its password (not needed on that node's host)",
    )
    .action(async (given: BenchArguments) => {
      const target = await sqlTargetOf(given, command);
      if (target === null && (given.admin ?? given.adminPasswordFile) !== undefined)
        command.error('error: --admin and --admin-password-file need --cluster');
      await untilStopped(clock, async (signal) => {
        try {
          const result = await bench(given, target, { terminal: standardError, clock, signal });
          terminal.line(
            given.json ? benchJson(result) : renderBench(result, { colours: terminal.hasColours }),
          );
        } catch (thrown) {
          if (!signal.aborted) throw thrown;
          standardError.line('The benchmark was interrupted.');
          end(exitInterrupted);
        }
      });
    });
}

function bench(
  given: BenchArguments,
  target: SqlTarget | null,
  shell: BenchShell,
): Promise<BenchResult> {
  const warmUpSeconds =
    given.warmUp ?? defaultWarmUpSeconds[target === null ? 'scratch' : 'running'];
  const plan = { threads: given.threads, seconds: given.seconds, warmUpSeconds };
  return target === null
    ? benchScratchCluster(scratchOptionsOf(given), plan, shell)
    : benchRunningCluster({ target, admin: adminOf(given, target) }, plan, shell);
}

function adminOf(given: BenchArguments, target: SqlTarget): AdminAddress | null {
  const address = given.admin ?? usualAdminAddress(target);
  if (address === null) return null;
  const admin = { ...address, ...(target.authority !== null && { authority: target.authority }) };
  if (given.adminPasswordFile === undefined) return admin;
  const password = readExactPassword(resolve(given.adminPasswordFile));
  return { ...admin, authorization: basicAuthorization(given.adminUser, password) };
}

/**
 * `binraft init` and `up` pair port 7101 with 7105. For a port such as 3306, nothing is guessed.
 */
function usualAdminAddress({ addresses: [first] }: SqlTarget): AdminAddress | null {
  return first !== undefined && first.port % 100 === 1 ? { ...first, port: first.port + 4 } : null;
}
