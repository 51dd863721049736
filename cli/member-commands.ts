import { resolve } from 'node:path';
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { isHost, readAddress } from '../base/host.ts';
import type { MemberRequest } from '../cluster/member-change.ts';
import { summarize } from '../cluster/status/cluster-summary.ts';
import { configFileOf, usualConfigFiles } from '../node/config/own-node.ts';
import type { MemberAddress } from '../raft/core/membership.ts';
import { fetchCluster } from '../tools/client/admin-client.ts';
import { defaultBasePort, localPorts } from '../tools/local/local-cluster.ts';
import type { MemberShell } from '../tools/members/change-members.ts';
import { runAdd, runRemove, runReplace } from '../tools/members/change-members.ts';
import { upgradePlan } from '../tools/members/upgrade-plan.ts';
import type { AskingArguments } from './asking.ts';
import { askedAddress, asking } from './asking.ts';
import type { ServerArguments } from './backup-commands.ts';
import { restoreShell, withServer } from './backup-commands.ts';
import { portNumber } from './numbers.ts';
import { untilStopped } from './until-stopped.ts';

type AddArguments = AskingArguments & { readonly host?: MemberAddress };

/** The commands by which nodes come and go. */
export function addMemberCommands(program: Command, shell: MemberShell): void {
  const withHost = (command: Command): Command =>
    asking(command).option(
      '--host <host[:port]>',
      'where a node with a new name runs, and its Raft port',
      raftAddress,
    );
  const placed = ({ host }: AddArguments): Pick<MemberRequest, 'address'> =>
    host ? { address: host } : {};
  asking(
    program
      .command('remove')
      .description('take a node out of the cluster, if the others can go on without it')
      .argument('<node>', 'which one; it may be dead'),
  ).action((node: string, options: AskingArguments) =>
    runRemove(askedAddress(options), node, shell),
  );
  withHost(
    program
      .command('add')
      .description('make a node a member, and wait until it has all data and votes')
      .argument('<node>', 'its name: a new one, or one that was removed'),
  ).action((node: string, options: AddArguments) =>
    runAdd(askedAddress(options), { node, ...placed(options) }, shell),
  );
  withHost(
    program
      .command('replace')
      .description('add a node, then remove another one')
      .argument('<old>', 'the one that goes; it may be dead')
      .argument('<new>', 'the one that comes'),
  ).action((old: string, node: string, options: AddArguments) =>
    runReplace(askedAddress(options), { old, node, ...placed(options) }, shell),
  );
  asking(
    program
      .command('upgrade')
      .description('say in which order to upgrade MySQL, and until when one can go back'),
  )
    .requiredOption('--plan', 'change nothing')
    .action(async (options: AskingArguments) => {
      const cluster = await fetchCluster(askedAddress(options));
      shell.terminal.line(upgradePlan(cluster, summarize(cluster, shell.clock.wallMs())));
    });
  addRecover(program, shell);
  addRescue(program, shell);
}

interface RecoverArguments extends ServerArguments {
  readonly plan: boolean;
  readonly apply?: string;
  readonly into?: string;
  readonly config?: string;
}

function addRecover(program: Command, shell: MemberShell): void {
  withServer(program.command('recover'))
    .description('make a new cluster from the nodes that are left, when most are lost for good')
    .argument('<folders...>', 'their data folders')
    .option('--plan', 'say which is newest and what may be lost, and change nothing', false)
    .option('--apply <plan>', 'carry that plan out')
    .option('--into <folder>', 'a new one for `up`, or that of the node.yaml of a new cluster')
    .option('--config <file>', 'a node.yaml of the old cluster (default: in or above a folder)')
    .action((folders: readonly string[], options: RecoverArguments, command: Command) => {
      const { apply: plan, into, port } = options;
      const apply =
        plan === undefined || into === undefined ? null : { plan, into: resolve(into), port };
      if (options.plan === (apply !== null))
        command.error('error: give --plan, or --apply and --into');
      const configFile = options.config === undefined ? null : resolve(options.config);
      return untilStopped(shell.clock, async (signal) =>
        (await import('../tools/restore/recover.ts')).runRecover(
          { folders: folders.map((folder) => resolve(folder)), configFile, apply },
          restoreShell(shell, options),
          signal,
        ),
      );
    });
}

function addRescue(program: Command, { terminal, clock }: MemberShell): void {
  program
    .command('rescue')
    .description('run the MySQL of this node alone, read-only, when most nodes are lost for good')
    .option('--config <file>', `its node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--port <number>', 'where it answers, on this host alone', portNumber, 7110)
    .action((options: { readonly config?: string; readonly port: number }, command: Command) => {
      const configFile = configFileOf(options.config, command);
      return untilStopped(clock, async (signal) =>
        (await import('../tools/restore/rescue.ts')).runRescue(
          { configFile, port: options.port },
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
