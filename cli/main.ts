#!/usr/bin/env node

import { resolve } from 'node:path';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { SystemClock } from '../base/clock.ts';
import { codeOf, messageOf, OperationalError } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { modelNames } from '../history/models/registry.ts';
import { historyFormats } from '../history/parse/read-history.ts';
import { environment, readNodeConfig } from '../node/config/config.ts';
import { configFileOf, findConfigFile, usualConfigFiles } from '../node/config/own-node.ts';
import { readExactPassword } from '../node/config/secret-files.ts';
import { packageVersion } from '../node/version.ts';
import { admitNewcomer } from '../tools/hosts/admit-newcomer.ts';
import { runDoctor } from '../tools/hosts/doctor.ts';
import { invitationPort } from '../tools/hosts/host-settings.ts';
import { runInit, runInitInto } from '../tools/hosts/init.ts';
import { runInvite } from '../tools/hosts/invite.ts';
import { runJoin } from '../tools/hosts/join.ts';
import { locateMySql, terminalLogger } from '../tools/install/locate-mysql.ts';
import { defaultBasePort } from '../tools/local/local-cluster.ts';
import { runUp } from '../tools/local/up.ts';
import { createTerminal, type Terminal } from '../tools/text/terminal.ts';
import { runStatus, runTransfer } from './admin-commands.ts';
import { type AskingArguments, askedAddress, asking } from './asking.ts';
import { addBackup, addRestore } from './backup-commands.ts';
import { type CheckArguments, runCheckNodes } from './check.ts';
import { checkConfig } from './check-config.ts';
import { type CheckHistoryArguments, runCheckHistory } from './check-history.ts';
import { type ImportArguments, importCommand } from './import-command.ts';
import { defaultLatencySeconds, type LatencyArguments, runLatency } from './latency.ts';
import { addMemberCommands } from './member-commands.ts';
import { wholeNumber } from './numbers.ts';
import { runRequireTls } from './require-tls.ts';
import { runSessions } from './sessions.ts';
import { runSnapshot } from './snapshot.ts';
import { untilStopped } from './until-stopped.ts';

/** Exit statuses of the command line itself; those of `FatalReason` start at 10. */
const exitFailed = 1;
const exitUsage = 2;
const lingerMs = 1000;

const clock = new SystemClock();
const terminal = createTerminal(process.stdout, { noColor: environment.noColor });

process.exitCode = await main(process.argv);
// Everything is closed, and the process ends by itself. What did not close is no reason to stay:
// this timer keeps no process, it ends one.
setTimeout(() => process.exit(), lingerMs).unref();

async function main(argv: readonly string[]): Promise<number> {
  const program = new Command('binraft')
    .description('Unmodified MySQL whose binlog lives in a Raft log.')
    .version(packageVersion)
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
  addSessions(program);
  addLatency(program);
  addTransfer(program);
  addMemberCommands(program, { terminal, clock });
  addSnapshot(program);
  addRequireTls(program);
  addCheck(program, end);
  addCheckHistory(program, end);
  addImport(program);
  addBackup(program, { terminal, clock, end });
  addRestore(program, { terminal, clock });
  try {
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
    .option('--nodes <number>', 'nodes: 3, 5, 7, or 1 (default: as found, else 3)', wholeNumber)
    .option('--data-dir <folder>', 'where everything is kept', './data')
    .option('--mysqld <path>', 'mysqld to run (default: BINRAFT_MYSQLD, PATH, or fetched)')
    .option(
      '--app-password <password>',
      'password of the account app (default: as found, else random)',
    )
    .addOption(
      new Option('--app-password-file <file>', 'the same, from the first line of a file').conflicts(
        'appPassword',
      ),
    )
    .option(
      '--base-port <port>',
      'node i uses this plus i times 100, plus 1 to 9',
      wholeNumber,
      defaultBasePort,
    )
    .addOption(
      new Option('--reads <mode>', 'how reads on the read-write port are confirmed')
        .choices(['read-index', 'lease'])
        .default('read-index'),
    )
    .option(
      '--tick-ms <ms>',
      'length of a Raft tick: a leader is missed after 20 to 40 of them (default: 25)',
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

/** In a file it is in no process list and in no shell history. */
function givenAppPassword({ appPassword, appPasswordFile }: UpArguments): string | null {
  if (appPasswordFile !== undefined) return readExactPassword(resolve(appPasswordFile));
  return appPassword ?? null;
}

function addNode(program: Command): void {
  program
    .command('node')
    .description('run the node of this host, in the foreground')
    .option('--config <file>', `its node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--check', 'only judge that file and the files it names, and start nothing', false)
    .action(
      async (options: { readonly config?: string; readonly check: boolean }, command: Command) => {
        const configFile = configFileOf(options.config, command);
        if (options.check) return checkConfig(configFile, terminal);
        // Other commands need not wait until a whole node is loaded.
        const { runNode } = await import('./run-node.ts');
        return untilStopped(clock, (signal) =>
          runNode(
            { config: readNodeConfig(configFile), configFile, clock, terminal: onlooker() },
            signal,
          ),
        );
      },
    );
}

interface InitArguments {
  readonly config: string;
  readonly into?: string;
  readonly witness: boolean;
}

interface InviteArguments {
  readonly config?: string;
  readonly host?: string;
  readonly witness: boolean;
}

function addHosts(program: Command): void {
  const withPlace = (command: Command): Command =>
    command.option('--config <file>', 'the node.yaml to write', 'node.yaml');
  withPlace(
    program
      .command('init')
      .description('make a cluster with a node on each of these hosts, and invite the others')
      .argument('<hosts...>', 'addresses or names of 1, 3, 5 or 7; this host is the first')
      .option('--witness', 'the last host only votes and keeps the log, without MySQL', false)
      .option('--into <folder>', 'only write the files of all hosts there, a folder for each'),
  ).action((hosts: readonly string[], options: InitArguments) => {
    const { config, into, witness: hasWitness } = options;
    if (into !== undefined)
      return runInitInto({ folder: resolve(into), hosts, hasWitness }, terminal);
    return untilStopped(clock, (signal) =>
      runInit({ configFile: resolve(config), hosts, hasWitness }, { terminal, clock }, signal),
    );
  });
  withPlace(
    program
      .command('join')
      .description('get the files of the node of this host')
      .argument('<text>', 'what `binraft init` or `binraft invite` has printed on another host')
      .option('--node <node>', 'which member this host is (default: the one with its address)'),
  ).action((text: string, options: { readonly config: string; readonly node?: string }) => {
    const { config, node = null } = options;
    return runJoin({ configFile: resolve(config), text, node }, { terminal, clock });
  });
  program
    .command('invite')
    .description('let other hosts of this cluster join, from the host of a node')
    .argument('[nodes...]', 'whom (default: all others)')
    .option('--config <file>', `the node.yaml here (default: ${usualConfigFiles.join(', or ')})`)
    .option('--host <host>', 'of a machine that is to be added under a new name')
    .option('--witness', 'that one only votes and keeps the log, without MySQL', false)
    .action(async (names: readonly string[], options: InviteArguments, command: Command) => {
      const { host, witness: isWitness } = options;
      if (host === undefined ? isWitness : names.length !== 1)
        command.error(
          'error: a new member has one name and a host, as in: invite n4 --host 10.0.0.4',
        );
      const newcomer = host === undefined ? {} : { newcomer: { host, isWitness } };
      const configFile = configFileOf(options.config, command);
      const shell = { terminal, clock };
      await untilStopped(clock, async (signal) => {
        await runInvite({ configFile, names, ...newcomer, port: invitationPort }, shell, signal);
        const [node = ''] = names;
        if (host !== undefined && !signal.aborted)
          await admitNewcomer(configFile, { node, host }, { ...shell, signal });
      });
    });
}

function addDoctor(program: Command, end: (exitStatus: number) => void): void {
  program
    .command('doctor')
    .description('look at this host and its way to the others, change nothing, say what to do')
    .option('--config <file>', `its node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .action(async (options: { readonly config?: string }) => {
      const file = options.config === undefined ? findConfigFile() : resolve(options.config);
      end(await runDoctor(file, { terminal, clock }));
    });
}

/** Standard output is for the log, and a person reads the other one. */
function onlooker(): Terminal | null {
  if (process.stderr.isTTY !== true) return null;
  return createTerminal(process.stderr, { noColor: environment.noColor });
}

function addStatus(program: Command, end: (exitStatus: number) => void): void {
  asking(
    program
      .command('status')
      .description('say whether writes are possible, show every node, and explain what is wrong'),
  )
    .option('--json', 'print everything there is to know, as JSON', false)
    .action(async (options: AskingArguments & { readonly json: boolean }) =>
      end(await runStatus({ ...options, admin: askedAddress(options) }, { terminal, clock })),
    );
}

function addLatency(program: Command): void {
  asking(
    program
      .command('latency')
      .description('show where the time of commits goes: counts, medians and tails per stage'),
  )
    .option(
      '--seconds <number>',
      'watch for so long; 0 shows everything since each node began',
      watchSeconds,
      defaultLatencySeconds,
    )
    .option('--json', 'print the histograms as JSON', false)
    .action((options: AskingArguments & LatencyArguments) =>
      runLatency({ ...options, admin: askedAddress(options) }, { terminal, clock }),
    );
}

function addSessions(program: Command): void {
  asking(
    program
      .command('sessions')
      .description('list the sessions on every node, with the address of each client'),
  )
    .option('--json', 'print them as JSON', false)
    .action((options: AskingArguments & { readonly json: boolean }) =>
      runSessions({ ...options, admin: askedAddress(options) }, terminal),
    );
}

function addTransfer(program: Command): void {
  asking(
    program
      .command('transfer')
      .description('hand leadership to another node, losing nothing')
      .argument('[node]', 'the node that shall lead (default: the best follower)'),
  ).action((node: string | undefined, options: AskingArguments) =>
    runTransfer(askedAddress(options), node ?? null, terminal),
  );
}

function addSnapshot(program: Command): void {
  asking(
    program
      .command('snapshot')
      .description('copy the MySQL of a replica, at a place of the log, to its own disk')
      .argument('[node]', 'whose (default: the node that is asked, or another with a replica)'),
  ).action((node: string | undefined, options: AskingArguments) =>
    runSnapshot(askedAddress(options), node ?? null, { terminal, clock }),
  );
}

function addRequireTls(program: Command): void {
  asking(
    program
      .command('require-tls')
      .description('end links between nodes without TLS for ever, after an upgrade of all nodes'),
  ).action((options: AskingArguments) => runRequireTls(askedAddress(options), terminal));
}

/** As of `check-history`: 1 says that nodes differ, and nothing else. */
function addCheck(program: Command, end: (exitStatus: number) => void): void {
  asking(
    program
      .command('check')
      .description('compare the data of all nodes: 0 equal, 1 they differ, 2 could not compare')
      .argument('[tables...]', 'schema.table, or a schema (default: everything, accounts too)'),
  )
    .option('--json', 'print what was found as JSON', false)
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
    .description('judge a Jepsen-style history: 0 valid, 1 not valid, 2 unreadable or undecided')
    .argument('<file>', 'operations as EDN, a JSON array, or JSON lines')
    .addOption(
      new Option('--model <model>', 'what it is a history of (default: guessed)').choices(
        modelNames,
      ),
    )
    .option('--consistency <level>', 'for list-append and set-full (default: the strictest)')
    .addOption(
      new Option('--format <format>', 'how it is written (default: guessed)').choices(
        historyFormats,
      ),
    )
    .option('--initial <value>', 'value of a register before the first write (default: nil)')
    .option('--total <number>', 'what the accounts of a bank hold (default: as first read)')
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
      .description('bring schemas and accounts from a MySQL or MariaDB server, or from a dump')
      .argument('<from>', 'USER@HOST:PORT, USER@/SOCKET, or the file or folder of a dump')
      .argument('[schemas...]', 'those to bring (default: all, and accounts)'),
  )
    .option('--from-password-file <file>', 'with the password there (default: asked for)')
    .option('--check', 'only look, and write nothing', false)
    .option('--force', 'bring the rest when something cannot come', false)
    .option('--follow', 'go on with later changes, until the old server takes no more', false)
    .option('--mysqld <path>', 'server whose client programs read (default: as of up)')
    .action(
      (from: string, schemas: readonly string[], options: AskingArguments & ImportArguments) => {
        const mysqld = options.mysqld ?? environment.mysqld ?? '';
        const findMySql = (): ReturnType<typeof locateMySql> =>
          locateMySql(mysqld, { logger: terminalLogger(terminal), terminal });
        const passwordFile = options.passwordFile ?? environment.passwordFile ?? '';
        return importCommand(
          { ...options, admin: askedAddress(options), passwordFile, from, schemas },
          { terminal, clock, findMySql },
        );
      },
    );
}

function report(thrown: unknown): number {
  if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? 0 : exitUsage;
  const complaints: Terminal = createTerminal(process.stderr, { noColor: environment.noColor });
  if (thrown instanceof OperationalError) {
    complaints.line(`binraft: ${thrown.code}: ${thrown.message}`);
    return thrown instanceof FatalError ? thrown.exitStatus : exitFailed;
  }
  const trace = thrown instanceof Error ? (thrown.stack ?? thrown.message) : messageOf(thrown);
  complaints.line(
    `binraft: INTERNAL${codeOf(thrown) === undefined ? '' : ` ${codeOf(thrown)}`}: ${trace}`,
  );
  return exitFailed;
}

/** A timer of Node takes no more than 24 days, and a person less. */
function watchSeconds(text: string): number {
  const seconds = wholeNumber(text);
  if (seconds > 3600) throw new InvalidArgumentError('at most 3600, an hour');
  return seconds;
}
