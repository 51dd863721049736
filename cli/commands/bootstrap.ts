import { randomUUID } from 'node:crypto';
import { type Command, InvalidArgumentError } from 'commander';
import { HttpClusterLink } from '../../node/admin/client/http-cluster-link.ts';
import { type BootstrapRequest, bootstrapSchema } from '../../node/cluster/declared/bootstrap.ts';
import { readDeclaration } from '../../node/config/config.ts';
import { accessOfHost } from '../../node/config/host-access.ts';
import { configFileOf, usualConfigFiles } from '../../node/config/own-node.ts';
import { runBootstrap } from '../bootstrap/bootstrap.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { timeParser } from './options/backup-arguments.ts';
import { wholeNumber } from './options/numbers.ts';

interface BootstrapArguments {
  readonly config?: string;
  readonly from?: string;
  readonly keyFile?: string;
  readonly toTime?: number;
  readonly timeout?: number;
}

export function addBootstrap(program: Command, { terminal, clock }: CommandShell): void {
  program
    .command('bootstrap')
    .option('--config <file>', `path of node.yaml (default: ${usualConfigFiles.join(', or ')})`)
    .option(
      '--from <target>',
      "start from this backup: a directory on the first member's host, or s3://BUCKET/PREFIX",
    )
    .option(
      '--key-file <file>',
      "decrypt the backup with this file on the first member's host",
      absolutePath,
    )
    .option(
      '--to-time <time>',
      "restore up to this time; without a zone it is this host's time",
      timeParser(clock),
    )
    .option('--timeout <seconds>', 'stop waiting after this time (default: no limit)', wholeNumber)
    .action(async (options: BootstrapArguments, command: Command) => {
      const request = requestOf(options, command);
      const configFile = configFileOf(options.config, command);
      const config = readDeclaration(configFile);
      await runBootstrap({
        clusterId: config.clusterId,
        readMembers: () => readDeclaration(configFile).members,
        request,
        timeoutMs: (options.timeout ?? Number.POSITIVE_INFINITY) * 1000,
        link: new HttpClusterLink(await accessOfHost(config), clock),
        terminal,
        clock,
      });
    });
}

function requestOf(
  { from, keyFile, toTime }: BootstrapArguments,
  command: Command,
): BootstrapRequest {
  if (from === undefined)
    return (keyFile ?? toTime) === undefined
      ? {}
      : command.error('error: --key-file and --to-time need --from');
  const backup = { attempt: randomUUID(), target: from, keyFile, toTimeMs: toTime };
  return (
    bootstrapSchema.safeParse({ backup }).data ??
    command.error('error: --from needs an absolute path, or s3://BUCKET/PREFIX')
  );
}

function absolutePath(text: string): string {
  if (!text.startsWith('/')) throw new InvalidArgumentError('an absolute path is needed');
  return text;
}
