#!/usr/bin/env node

import { resolve } from 'node:path';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { SystemClock } from '../base/clock.ts';
import { checkDeadlineScale } from '../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { modelNames } from '../history/models/registry.ts';
import { historyFormats } from '../history/parse/read-history.ts';
import { environment, readNodeConfig } from '../node/config/config.ts';
import { configFileOf, findConfigFile, usualConfigFiles } from '../node/config/own-node.ts';
import { readExactPassword } from '../node/config/secret-files.ts';
import { packageVersion } from '../node/version.ts';
import { runSnapshot } from '../tools/client/request-snapshot.ts';
import { admitNewcomer } from '../tools/hosts/admit-newcomer.ts';
import { runDoctor } from '../tools/hosts/doctor.ts';
import { invitationPort } from '../tools/hosts/host-settings.ts';
import { runInit, runInitInto } from '../tools/hosts/init.ts';
import { runInvite } from '../tools/hosts/invite.ts';
import { runJoin } from '../tools/hosts/join.ts';
import { locateMySql, terminalLogger } from '../tools/install/locate-mysql.ts';
import { defaultBasePort } from '../tools/local/local-cluster.ts';
import { runUp } from '../tools/local/up.ts';
import { runStatus, runTransfer } from './admin-commands.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import { addBackup } from './backup-commands.ts';
import { addChanges } from './changes-command.ts';
import { type CheckArguments, runCheckNodes } from './check.ts';
import { checkConfig } from './check-config.ts';
import { type CheckHistoryArguments, runCheckHistory } from './check-history.ts';
import { arrangeHelp } from './help.ts';
import { addHistory } from './history-command.ts';
import { type ImportArguments, importCommand } from './import-command.ts';
import { addInstallOnce } from './install-once-command.ts';
import { defaultLatencySeconds, type LatencyArguments, runLatency } from './latency.ts';
import { addMemberCommands } from './member-commands.ts';
import { wholeNumber } from './numbers.ts';
import { addRepair } from './repair-command.ts';
import { addReplay } from './replay-command.ts';
import { addReport } from './report-command.ts';
import { runRequireTls } from './require-tls.ts';
import { addRestart } from './restart.ts';
import { addRestore } from './restore-command.ts';
import { consumerId, runSessions } from './sessions.ts';
import { operatorTerminal, standardError, standardOutput as terminal } from './standard-streams.ts';
import { previewTransfer } from './transfer-preview.ts';
import { untilStopped } from './until-stopped.ts';

/** Exit statuses of the command line itself; those of `FatalReason` start at 10. */
const exitFailed = 1;
const exitUsage = 2;
const lingerMs = 1000;

const clock = new SystemClock();

process.exitCode = await main(process.argv);
// The process normally exits by itself here. This timer ends it if a handle was left open.
setTimeout(() => process.exit(), lingerMs).unref();

async function main(argv: readonly string[]): Promise<number> {
  const program = new Command('binraft')
    .description('Highly available, unmodified MySQL whose binlog lives in a Raft log.')
    .version(packageVersion)
    .configureOutput({
      writeOut: (text) => terminal.line(text.replace(/\n$/, '')),
      writeErr: (text) => standardError.line(text.replace(/\n$/, '')),
    })
    .exitOverride();
  addUp(program);
  addNode(program);
  let exitStatus = 0;
  const end = (status: number): void => {
    exitStatus = status;
  };
  addHosts(program);
  addDoctor(program, end);
  addStatus(program, end);
  addHistory(program, { terminal, clock });
  addReport(program, { terminal, clock });
  addSessions(program);
  addLatency(program);
  addTransfer(program);
  addMemberCommands(program, { terminal, clock });
  addSnapshot(program);
  addRestart(program, { terminal, clock });
  addRequireTls(program);
  addCheck(program, end);
  addRepair(program, terminal, end);
  addCheckHistory(program, end);
  addChanges(program, clock);
  addImport(program);
  addInstallOnce(program, terminal);
  addBackup(program, { terminal, clock, end });
  addReplay(program, { terminal, clock });
  addRestore(program, { terminal, clock });
  arrangeHelp(program);
  try {
    checkDeadlineScale();
    await program.parseAsync(argv);
    return exitStatus;
  } catch (thrown) {
    return report(thrown);
  }
}

function addUp(program: Command): void {
  program
    .command('up')
    .description('run a whole cluster on this machine, on loopback ports')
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
    .action((options: UpArguments) =>
      untilStopped(clock, (signal) => runUp(upOptions(options), signal)),
    );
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

function upOptions(options: UpArguments): Parameters<typeof runUp>[0] {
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

function addNode(program: Command): void {
  program
    .command('node')
    .description('run the node of this host, in the foreground')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--check', 'validate node.yaml and the files it names, then exit', false)
    .action(
      async (options: { readonly config?: string; readonly check: boolean }, command: Command) => {
        const configFile = configFileOf(options.config, command);
        if (options.check) return checkConfig(configFile, terminal);
        // Other commands need not wait until a whole node is loaded.
        const { runNode } = await import('../tools/node-process/run-node.ts');
        return untilStopped(clock, (signal, takeNextSignal) =>
          runNode(
            {
              takeNextSignal,
              config: readNodeConfig(configFile),
              configFile,
              checkConfig: () => checkConfig(configFile, { ...terminal, line: () => undefined }),
              clock,
              terminal: operatorTerminal(),
            },
            signal,
          ),
        );
      },
    );
}

interface InitArguments {
  readonly config: string;
  readonly into?: string;
  readonly memory?: number;
  readonly witness: boolean;
}

interface InviteArguments {
  readonly config?: string;
  readonly host?: string;
  readonly replica: boolean;
  readonly witness: boolean;
}

function addHosts(program: Command): void {
  const withConfigOption = (command: Command): Command =>
    command.option('--config <file>', 'where to write node.yaml', 'node.yaml');
  withConfigOption(
    program
      .command('init')
      .description('create a cluster on several hosts, and print a join token')
      .argument('<hosts...>', 'addresses or names of 1, 3, 5 or 7 hosts, this host first')
      .option('--witness', 'make the last host a witness: it votes, but runs no MySQL', false)
      .option(
        '--memory <MiB>',
        'size each node for this much memory (default: that of its host)',
        wholeNumber,
      )
      .option('--into <directory>', 'write the files of all hosts there instead of inviting them'),
  ).action((hosts: readonly string[], options: InitArguments) => {
    const { config, into, witness: hasWitness, memory: memoryMiB } = options;
    if (into !== undefined)
      return runInitInto({ folder: resolve(into), hosts, hasWitness, memoryMiB }, terminal);
    return untilStopped(clock, (signal) =>
      runInit(
        { configFile: resolve(config), hosts, hasWitness, memoryMiB },
        { terminal, clock },
        signal,
      ),
    );
  });
  withConfigOption(
    program
      .command('join')
      .description('fetch the configuration and secrets of this host with a join token')
      .argument('<token>', 'the join token that `binraft init` or `binraft invite` printed')
      .option(
        '--node <node>',
        'node to join as (default: the member with an address of this host)',
      ),
  ).action((text: string, options: { readonly config: string; readonly node?: string }) => {
    const { config, node = null } = options;
    return runJoin({ configFile: resolve(config), text, node }, { terminal, clock });
  });
  program
    .command('invite')
    .description('print a join token for a new or replaced host, and wait for it')
    .argument('[nodes...]', 'nodes to invite (default: all members that are not running)')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--host <host>', 'address of a new node, which is added to the cluster when it starts')
    .option('--witness', 'make the new node a witness: it votes, but runs no MySQL', false)
    .option('--replica', 'make the new node a read replica, which never votes or leads', false)
    .action(async (names: readonly string[], options: InviteArguments, command: Command) => {
      const { host, witness: isWitness, replica: isReplica } = options;
      if (isWitness && isReplica) command.error('error: give either --witness or --replica');
      if (host === undefined ? isWitness || isReplica : names.length !== 1)
        command.error(
          'error: a new node needs exactly one name and --host, as in: invite n4 --host 10.0.0.4',
        );
      const newcomer = host === undefined ? {} : { newcomer: { host, isWitness } };
      const configFile = configFileOf(options.config, command);
      const shell = { terminal, clock };
      await untilStopped(clock, async (signal) => {
        await runInvite({ configFile, names, ...newcomer, port: invitationPort }, shell, signal);
        const [node = ''] = names;
        if (host !== undefined && !signal.aborted)
          await admitNewcomer(configFile, { node, host, isReplica }, { ...shell, signal });
      });
    });
}

function addDoctor(program: Command, end: (exitStatus: number) => void): void {
  program
    .command('doctor')
    .description('check this host and its connections to the other nodes')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .action(async (options: { readonly config?: string }) => {
      const file = options.config === undefined ? findConfigFile() : resolve(options.config);
      end(await runDoctor(file, { terminal, clock }));
    });
}

function addStatus(program: Command, end: (exitStatus: number) => void): void {
  asking(
    program
      .command('status')
      .description('show whether writes are possible, every node, and any problems'),
  )
    .option('--json', 'print the full status as JSON', false)
    .action(async (options: AskingArguments & { readonly json: boolean }) =>
      end(await runStatus({ ...options, admin: askedAddress(options) }, { terminal, clock })),
    );
}

function addLatency(program: Command): void {
  asking(program.command('latency').description('show the latency of each stage of a commit'))
    .option(
      '--seconds <number>',
      'how long to measure; 0 shows all commits since each node started',
      watchSeconds,
      defaultLatencySeconds,
    )
    .option('--json', 'print the histograms as JSON', false)
    .action((options: AskingArguments & LatencyArguments) =>
      runLatency({ ...options, admin: askedAddress(options) }, { terminal, clock }),
    );
}

function addSessions(program: Command): void {
  asking(program.command('sessions').description('list the client sessions of all nodes'))
    .option('--json', 'print the sessions as JSON', false)
    .option('--end <id>', 'end a consumer of the binlog port or of gRPC, such as n2:17', consumerId)
    .action((options: AskingArguments & { readonly json: boolean }) =>
      runSessions({ ...options, admin: askedAddress(options) }, terminal),
    );
}

interface TransferArguments extends AskingArguments {
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

function addTransfer(program: Command): void {
  asking(
    program
      .command('transfer')
      .description('switch the primary over to another node (switchover)')
      .argument('[node]', 'the new primary (default: the best follower)')
      .option('--dry-run', 'list the sessions that would not move; nothing is changed')
      .addOption(new Option('--json', 'print the report as JSON').conflicts('dryRun')),
  ).action((node: string | undefined, options: TransferArguments) =>
    options.dryRun === true
      ? previewTransfer(askedAddress(options), terminal)
      : runTransfer(askedAddress(options), node ?? null, terminal, options),
  );
}

function addSnapshot(program: Command): void {
  asking(
    program
      .command('snapshot')
      .description('take a snapshot of a replica now')
      .argument(
        '[node]',
        'node to take it on (default: the node that is asked, or another replica)',
      ),
  ).action((node: string | undefined, options: AskingArguments) =>
    runSnapshot(askedAddress(options), node ?? null, { terminal, clock }),
  );
}

function addRequireTls(program: Command): void {
  asking(
    program
      .command('require-tls')
      .description('permanently require TLS between nodes, after an upgrade from 0.1.0a'),
  ).action((options: AskingArguments) => runRequireTls(askedAddress(options), terminal));
}

/** Exit status 1 means only that nodes differ: every failure of the command exits with 2. */
function addCheck(program: Command, end: (exitStatus: number) => void): void {
  asking(
    program
      .command('check')
      .summary('compare the data of all nodes')
      .description(
        'compare the data of all nodes; exit status 0: equal, 1: different, 2: could not compare',
      )
      .argument('[tables...]', 'schema.table, or a schema (default: all tables and accounts)'),
  )
    .option('--json', 'print the report as JSON', false)
    .action(async (tables: readonly string[], options: AskingArguments & CheckArguments) => {
      try {
        const admin = askedAddress(options);
        end(await runCheckNodes(tables, { ...options, admin }, terminal));
      } catch (thrown) {
        report(thrown);
        end(exitUsage);
      }
    });
}

/**
 * Exit status 1 says that the history is not valid, and nothing else: whatever goes wrong here ends
 * with 2.
 */
function addCheckHistory(program: Command, end: (exitStatus: number) => void): void {
  program
    .command('check-history')
    .summary('check a Jepsen-style history for consistency')
    .description(
      'check a Jepsen-style history; exit status 0: valid, 1: not valid, 2: unreadable or undecided',
    )
    .argument('<file>', 'operations as EDN, a JSON array, or JSON lines')
    .addOption(
      new Option('--model <model>', 'model to check against (default: detected)').choices(
        modelNames,
      ),
    )
    .option(
      '--consistency <level>',
      'level to check, for list-append and set-full (default: the strictest)',
    )
    .addOption(
      new Option('--format <format>', 'format of the file (default: detected)').choices(
        historyFormats,
      ),
    )
    .option('--initial <value>', 'value of a register before the first write (default: nil)')
    .option('--total <number>', 'sum of all accounts of a bank (default: as first read)')
    .option(
      '--steps <number>',
      'steps of a search before it gives up (default: 4e8, about a minute)',
    )
    .option('--html <file>', 'write a page with a timeline')
    .option('--json', 'print the verdict as JSON', false)
    .action(async (file: string, options: CheckHistoryArguments) => {
      try {
        end(await runCheckHistory(file, options, terminal));
      } catch (thrown) {
        report(thrown);
        end(exitUsage);
      }
    });
}

function addImport(program: Command): void {
  asking(
    program
      .command('import')
      .description('import SQL files, or the schemas and accounts of a MySQL or MariaDB server')
      .argument(
        '<from>',
        'a file, a directory, - for standard input, USER@HOST:PORT or USER@/SOCKET',
      )
      .argument('[more...]', 'more files, and the schemas to import (default: all)'),
  )
    .option('--from-password-file <file>', 'read the password of the source from this file')
    .option(
      '--default-character-set <name>',
      'encoding of files without SET NAMES (default: UTF-8)',
    )
    .option('--check', 'check the source and the cluster; nothing is changed', false)
    .option('--force', 'import the rest when something cannot be imported', false)
    .option('--follow', 'apply later changes too, until the source is read-only', false)
    .option('--mysqld <path>', 'read the source with the client programs of this MySQL')
    .action((from: string, more: readonly string[], options: AskingArguments & ImportArguments) => {
      const mysqld = options.mysqld ?? environment.mysqld ?? '';
      const findMySql = (): ReturnType<typeof locateMySql> =>
        locateMySql(mysqld, { logger: terminalLogger(terminal), terminal });
      const passwordFile = options.passwordFile ?? environment.passwordFile ?? '';
      return importCommand(
        { ...options, admin: askedAddress(options), passwordFile, from, more },
        { terminal, clock, findMySql },
      );
    });
}

function report(thrown: unknown): number {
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

/** Limited to an hour, far below the 24 days at which a timer of Node overflows. */
function watchSeconds(text: string): number {
  const seconds = wholeNumber(text);
  if (seconds > 3600) throw new InvalidArgumentError('at most 3600, an hour');
  return seconds;
}
