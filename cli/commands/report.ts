import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { validateNodeConfig } from '../../node/config/config.ts';
import { adminAddressOf, findConfigFile, usualConfigFiles } from '../../node/config/own-node.ts';
import { writeBugReport } from '../report/write-report.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

interface ReportArguments extends AskingArguments {
  readonly config?: string;
  readonly output?: string;
}

export function addReport(
  program: Command,
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): void {
  withAdminOptions(program.command('report'))
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option('--output <file>', 'file to create (default: binraft-report-TIME.md)')
    .action((options: ReportArguments) => {
      const named = options.config === undefined ? null : resolve(options.config);
      const config = named === null ? null : validateNodeConfig(named).config;
      const admin = askedAddress({ ...(config && { admin: adminAddressOf(config) }), ...options });
      const time = new Date(shell.clock.wallMs()).toISOString().replaceAll(/[-:]|\.\d+/g, '');
      const output = options.output ?? `binraft-report-${time}.md`;
      return writeBugReport({ admin, configFile: named ?? findConfigFile(), output }, shell);
    });
}
