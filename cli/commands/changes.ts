import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Clock } from '../../base/clock.ts';
import { readAddress } from '../../base/host.ts';
import type { ConsumerRequest } from '../../node/changes/change-stream.ts';
import { environment } from '../../node/config/environment.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';
import type { PortSearch } from '../changes/find-ports.ts';
import type { CommandShell } from '../shell/command-shell.ts';
import { jsonOutput, standardError } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';

interface ChangesArguments extends AskingArguments {
  readonly after?: string;
  readonly copy: boolean;
  readonly cursorFile?: string;
  readonly exec?: string;
  readonly name?: string;
  readonly exit: boolean;
  readonly nodes?: PortSearch['nodes'];
  readonly format: 'binraft' | 'debezium';
  readonly withSchema?: true;
  readonly withKeys?: true;
  readonly keepGoing?: true;
}

/** `binraft changes`. */
export function addChanges(program: Command, { clock }: CommandShell): void {
  const command = program
    .command('changes')
    .argument('[tables...]', 'schema.table, or a schema (default: all tables)')
    .option('--after <cursor>', 'continue after this cursor (default: start now)', notEmpty)
    .option('--copy', 'without a cursor, begin with all rows that the tables have', false)
    .option('--cursor-file <file>', 'keep the cursor in this file, and continue from it', notEmpty)
    .option('--exec <command>', 'run this for each batch of events; status 0 confirms it', notEmpty)
    .option('--name <name>', 'make the nodes keep the log for this consumer while it is offline')
    .option('--exit', 'exit after everything that is committed now', false)
    .option('--nodes <host:port,...>', 'binlog ports to read (default: ask --admin)', addresses)
    .addOption(
      new Option('--format <format>', 'the format of events')
        .choices(['binraft', 'debezium'])
        .default('binraft'),
    )
    .option('--with-schema', 'debezium: add the Kafka Connect schema to each event')
    .option('--with-keys', 'debezium: begin each line with the key and a tab')
    .option('--keep-going', 'only warn when changes are missing, as after a cascade on MySQL 8');
  withAdminOptions(command).action((tables: readonly string[], options: ChangesArguments) => {
    const { format, withSchema, withKeys } = options;
    if (format !== 'debezium' && (withSchema || withKeys))
      command.error('error: --with-schema and --with-keys need --format debezium');
    return run(tables, options, clock);
  });
}

async function run(
  tables: readonly string[],
  options: ChangesArguments,
  clock: Clock,
): Promise<void> {
  // Other commands need not load the decoder.
  const { printChanges } = await import('../changes/print-changes.ts');
  const { user, passwordFile = environment.passwordFile, cursorFile } = options;
  const request = {
    tables,
    cursor: options.after ?? '',
    wantsCopy: options.copy,
    name: options.name ?? '',
    endsWhenCaughtUp: options.exit,
    keepsGoing: options.keepGoing === true,
    debezium: options.format === 'debezium' ? debeziumOptions(options) : undefined,
    cursorFile: cursorFile === undefined ? null : resolve(cursorFile),
    command: options.exec,
    admin: askedAddress(options),
    nodes: options.nodes ?? [],
    account: passwordFile ? { user, password: readExactPassword(resolve(passwordFile)) } : null,
  };
  await untilStopped(clock, (signal) =>
    printChanges(request, { output: jsonOutput, notices: standardError, clock, signal }),
  );
}

function debeziumOptions({ withKeys, withSchema }: ChangesArguments): ConsumerRequest['debezium'] {
  return {
    layout: withKeys ? 'key-value' : 'value',
    hasSchema: withSchema === true,
  };
}

/** An unset shell variable must not make the stream start now, and skip changes. */
function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('it is empty');
  return text;
}

function addresses(text: string): PortSearch['nodes'] {
  return text.split(',').map((one) => {
    const { host = null, port = 0 } = readAddress(one.trim()) ?? {};
    if (port < 1 || port > 65_535)
      throw new InvalidArgumentError('HOST:PORT is needed, several separated by commas');
    return { host: host ?? '127.0.0.1', port };
  });
}
