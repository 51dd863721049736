import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { queueStandardStreams } from '../../base/queued-output.ts';
import { environment } from '../../node/config/environment.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';
import { locateMySql, terminalLogger } from '../find-mysql/locate-mysql.ts';
import { defaultBasePort } from '../setup/local-cluster.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { runUp } from '../up/up.ts';
import { wholeNumber } from './options/numbers.ts';

export function addUp(program: Command, { terminal, clock }: CommandShell): void {
  program
    .command('up')
    .option(
      '--nodes <number>',
      'number of nodes: 1, 3, 5 or 7 (default: as before, or 3)',
      wholeNumber,
    )
    .option('--data-dir <directory>', 'directory for the data of all nodes', './data')
    .option(
      '--mysqld <path>',
      'MySQL server to run (default: BINRAFT_MYSQLD, an installed one, or a download)',
    )
    .option(
      '--app-password <password>',
      'password of the account app (default: as before, or random)',
    )
    .addOption(
      new Option(
        '--app-password-file <file>',
        'read that password from the first line of a file',
      ).conflicts('appPassword'),
    )
    .option(
      '--base-port <port>',
      'node 1 uses the ports from this + 101, node 2 from this + 201, and so on',
      wholeNumber,
      defaultBasePort,
    )
    .addOption(
      new Option('--reads <mode>', 'how the read-write port checks that its node still leads')
        .choices(['read-index', 'lease'])
        .default('read-index'),
    )
    .option(
      '--tick-ms <ms>',
      'length of a Raft tick; the election timeout is 20 to 40 ticks (default: 25)',
      wholeNumber,
    )
    .action((options: UpArguments) => {
      // A paused terminal must not keep this process from restarting a node.
      queueStandardStreams(clock);
      return untilStopped(clock, (signal) =>
        runUp(upOptions(options, { terminal, clock }), signal),
      );
    });
}

interface UpArguments {
  readonly nodes?: number;
  readonly dataDir: string;
  readonly mysqld?: string;
  readonly appPassword?: string;
  readonly appPasswordFile?: string;
  readonly basePort: number;
  readonly reads: 'read-index' | 'lease';
  readonly tickMs?: number;
}

function upOptions(
  options: UpArguments,
  { terminal, clock }: Omit<CommandShell, 'end'>,
): Parameters<typeof runUp>[0] {
  const mysqld = options.mysqld ?? environment.mysqld ?? '';
  return {
    directory: resolve(options.dataDir),
    nodeCount: options.nodes ?? null,
    appPassword: givenAppPassword(options),
    basePort: options.basePort,
    mysqld,
    reads: options.reads,
    tickMs: options.tickMs ?? null,
    clock,
    terminal,
    findMySql: () => locateMySql(mysqld, { logger: terminalLogger(terminal), terminal }),
  };
}

/** A password in a file shows in no process list and in no shell history. */
function givenAppPassword({ appPassword, appPasswordFile }: UpArguments): string | null {
  if (appPasswordFile !== undefined) return readExactPassword(resolve(appPasswordFile));
  return appPassword ?? null;
}
