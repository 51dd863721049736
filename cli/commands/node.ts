import type { Command } from 'commander';
import { readNodeConfig } from '../../node/config/config.ts';
import { configFileOf, usualConfigFiles } from '../../node/config/own-node.ts';
import { checkConfig } from '../node/check-config.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { operatorTerminal } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';

export function addNode(program: Command, { terminal, clock }: CommandShell): void {
  program
    .command('node')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--check', 'validate node.yaml and the files it names, then exit', false)
    .action(
      async (options: { readonly config?: string; readonly check: boolean }, command: Command) => {
        const configFile = configFileOf(options.config, command);
        if (options.check) return checkConfig(configFile, terminal);
        // `--check` and `--help` need not wait until a whole node is loaded.
        const { runNode } = await import('../node/run-node.ts');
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
