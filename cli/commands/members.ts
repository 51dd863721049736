import { resolve } from 'node:path';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { isHost, readAddress } from '../../base/host.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { MemberRequest } from '../../node/cluster/member-change.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { configFileOf, usualConfigFiles } from '../../node/config/own-node.ts';
import type { MemberAddress } from '../../raft/core/membership.ts';
import { fetchCluster } from '../client/admin-client.ts';
import type { MemberShell } from '../members/change-members.ts';
import { runAdd, runReplace } from '../members/change-members.ts';
import { runDemote, runPromote } from '../members/change-vote.ts';
import { runRemove, runRemoveDry } from '../members/remove-member.ts';
import { defaultBasePort, localPorts } from '../setup/local-cluster.ts';
import { confirmAtTerminal } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { runFinishUpgrade } from '../upgrade/finish-upgrade.ts';
import { upgradePlan } from '../upgrade/upgrade-plan.ts';
import { type AcceptArguments, withAccept } from './options/accept-option.ts';
import type { AskingArguments } from './options/admin-options.ts';
import { askedAddress, withAdminOptions } from './options/admin-options.ts';
import type { ServerArguments } from './options/backup-arguments.ts';
import {
  type MySqlOptionArguments,
  restoreShell,
  withMySqlOptions,
  withServer,
} from './options/backup-arguments.ts';
import {
  type DecisionArguments,
  decisionsOf,
  withDecisions,
} from './options/decision-arguments.ts';
import { portNumber } from './options/numbers.ts';

type AddArguments = AskingArguments & { readonly host?: MemberAddress };

type RemoveArguments = AskingArguments & { readonly yes: boolean };

const yesText = 'do not ask before the number of nodes that may fail is reduced';

/** Adds the commands that change the membership, and those for upgrades and disaster recovery. */
export function addMemberCommands(program: Command, shell: MemberShell): void {
  const withHost = (command: Command): Command =>
    withAdminOptions(command).option(
      '--host <host[:port]>',
      'address and Raft port of a node with a new name',
      raftAddress,
    );
  const placed = ({ host }: AddArguments): Pick<MemberRequest, 'address'> =>
    host ? { address: host } : {};
  withAdminOptions(
    program
      .command('remove')
      .argument('<node>', 'the node to remove; it may be dead')
      .option(
        '--dry-run',
        'show what the cluster would survive without it; nothing is changed',
        false,
      )
      .option('--yes', yesText, false),
  ).action((node: string, options: RemoveArguments & { readonly dryRun: boolean }) =>
    (options.dryRun ? runRemoveDry : runRemove)(
      askedAddress(options),
      node,
      confirming(shell, options),
    ),
  );
  withHost(
    program
      .command('add')
      .argument('<node>', 'a new name, or the name of a removed node')
      .option('--replica', 'add it as a read replica, which does not vote or lead', false),
  ).action((node: string, options: AddArguments & { readonly replica: boolean }) =>
    runAdd(askedAddress(options), { node, isReplica: options.replica, ...placed(options) }, shell),
  );
  withHost(
    program
      .command('replace')
      .argument('<old>', 'the node to remove; it may be dead')
      .argument('<new>', 'the node to add; it must be running')
      .option('--yes', yesText, false),
  ).action((old: string, node: string, options: AddArguments & RemoveArguments) =>
    runReplace(
      askedAddress(options),
      { old, node, ...placed(options) },
      confirming(shell, options),
    ),
  );
  withAdminOptions(program.command('upgrade'))
    .option('--finish', 'confirm that all nodes run the same version of binraft')
    .option('--plan', 'show the order in which to upgrade MySQL; nothing is changed')
    .action(async (options: UpgradeArguments, command: Command) => {
      if (options.finish === options.plan) command.error('error: give either --finish or --plan');
      if (options.finish) return await runFinishUpgrade(askedAddress(options), shell.terminal);
      const cluster = await fetchCluster(askedAddress(options));
      shell.terminal.line(upgradePlan(cluster, summarize(cluster, shell.clock.wallMs())));
    });
  addVoteCommands(program, shell);
  addRecover(program, shell);
  addSalvage(program, shell);
  addRescue(program, shell);
}

function confirming(shell: MemberShell, { yes }: RemoveArguments): MemberShell {
  return yes ? shell : { ...shell, confirm: confirmAtTerminal };
}

function addVoteCommands(program: Command, shell: MemberShell): void {
  withAdminOptions(
    program.command('promote').argument('<node>', 'the read replica; it keeps its data'),
  ).action((node: string, options: AskingArguments) =>
    runPromote(askedAddress(options), node, shell),
  );
  withAdminOptions(
    program
      .command('demote')
      .argument('<node>', 'the voter; it keeps its data, and hands over first if it leads')
      .option('--yes', yesText, false),
  ).action((node: string, options: RemoveArguments) =>
    runDemote(askedAddress(options), node, confirming(shell, options)),
  );
}

interface UpgradeArguments extends AskingArguments {
  readonly finish?: true;
  readonly plan?: true;
}

interface RecoverArguments
  extends AcceptArguments,
    DecisionArguments,
    MySqlOptionArguments,
    ServerArguments {
  readonly plan: boolean;
  readonly apply?: string;
  readonly into?: string;
  readonly config?: string;
  readonly retireServing: boolean;
}

function addRecover(program: Command, shell: MemberShell): void {
  withMySqlOptions(withServer(withAccept(withDecisions(program.command('recover')))))
    .argument('<directories...>', 'data directories of the surviving nodes, all stopped')
    .option('--plan', 'show which node is newest and what may be lost; nothing is changed', false)
    .option(
      '--apply <plan>',
      'carry out the plan with this id, and permanently disable the old directories',
    )
    .option(
      '--into <directory>',
      "directory of the new cluster's node.yaml, or a new directory for `binraft up`",
    )
    .option(
      '--config <file>',
      'a node.yaml of the old cluster (default: in or above a data directory)',
    )
    .option(
      '--retire-serving',
      'shut down the old cluster permanently even if it has a leader',
      false,
    )
    .action((directories: readonly string[], options: RecoverArguments, command: Command) => {
      const { apply: plan, into, port } = options;
      const apply =
        plan === undefined || into === undefined ? null : { plan, into: resolve(into), port };
      if (options.plan === (apply !== null))
        command.error('error: give --plan, or --apply and --into');
      const configFile = options.config === undefined ? null : resolve(options.config);
      return untilStopped(shell.clock, async (signal) =>
        (await import('../recover/recover.ts')).runRecover(
          {
            directories: directories.map((path) => resolve(path)),
            configFile,
            mysqlOptions: options.mysqlOption ?? {},
            decisions: decisionsOf(options, command),
            accepted: options.accept ?? [],
            retiresServing: options.retireServing,
            apply,
          },
          restoreShell(shell, options),
          signal,
        ),
      );
    });
}

function addSalvage(program: Command, shell: MemberShell): void {
  program
    .command('salvage')
    .argument('<directory>', 'data directory of a stopped node of the old cluster')
    .requiredOption('--except <gtids>', '@@gtid_executed of the new cluster', gtidSet)
    .requiredOption('--into <file>', 'the binlog file to create')
    .action(
      async (
        directory: string,
        { except, into }: { readonly except: GtidSet; readonly into: string },
      ) =>
        (await import('../recover/salvage.ts')).runSalvage(
          { directory: resolve(directory), except, into: resolve(into) },
          shell,
        ),
    );
}

/** In batch mode, the `mysql` client prints the line breaks of a GTID set as `\n`. */
function gtidSet(text: string): GtidSet {
  try {
    return GtidSet.parse(text.replaceAll('\\n', ''));
  } catch {
    throw new InvalidArgumentError('a GTID set is needed, as SELECT @@gtid_executed returns it');
  }
}

interface RescueArguments extends AcceptArguments {
  readonly config?: string;
  readonly port: number;
}

function addRescue(program: Command, { terminal, clock }: MemberShell): void {
  withAccept(program.command('rescue'))
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option(
      '--port <number>',
      'run that server on this loopback port and the next',
      portNumber,
      7110,
    )
    .action((options: RescueArguments, command: Command) => {
      const configFile = configFileOf(options.config, command);
      return untilStopped(clock, async (signal) =>
        (await import('../recover/rescue.ts')).runRescue(
          { configFile, port: options.port, accepted: options.accept ?? [] },
          { terminal, clock },
          signal,
        ),
      );
    });
}

function raftAddress(text: string): MemberAddress {
  const { host = null, port = 0 } = readAddress(text) ?? {
    host: text,
    port: localPorts(defaultBasePort, 1).raft,
  };
  if (host === null || !isHost(host)) throw new InvalidArgumentError('HOST or HOST:PORT is needed');
  return { host, port };
}
