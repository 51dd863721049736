import { resolve } from 'node:path';
import type { Command } from 'commander';
import { configFileOf, findConfigFile, usualConfigFiles } from '../../node/config/own-node.ts';
import { runDoctor } from '../doctor/doctor.ts';
import { admitNewcomer } from '../init/admit-newcomer.ts';
import { runInit, runInitInto } from '../init/init.ts';
import { runInvite } from '../init/invite.ts';
import { runJoin } from '../init/join.ts';
import { invitationPort } from '../setup/host-settings.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { wholeNumber } from './options/numbers.ts';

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

export function addHosts(program: Command, { terminal, clock }: CommandShell): void {
  const withConfigOption = (command: Command): Command =>
    command.option('--config <file>', 'where to write node.yaml', 'node.yaml');
  withConfigOption(
    program
      .command('init')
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
      return runInitInto({ directory: resolve(into), hosts, hasWitness, memoryMiB }, terminal);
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
    .argument('[nodes...]', 'nodes to invite (default: all members that are not running)')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--host <host>', 'address of a new node, which is added to the cluster when it starts')
    .option('--witness', 'make the new node a witness: it votes, but runs no MySQL', false)
    .option('--replica', 'make the new node a read replica, which does not vote or lead', false)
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

export function addDoctor(program: Command, { terminal, clock, end }: CommandShell): void {
  program
    .command('doctor')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .action(async (options: { readonly config?: string }) => {
      const file = options.config === undefined ? findConfigFile() : resolve(options.config);
      end(await runDoctor(file, { terminal, clock }));
    });
}
