import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { environment } from '../../node/config/environment.ts';
import { tuneHeapForCopying } from '../../node/heap-growth.ts';
import type { StoreArguments } from '../client/open-store.ts';
import type { WantedRestorePoint } from '../restore/find-restore-point.ts';
import type { RestoreShell } from '../restore/restoration.ts';
import type { RestoreUse } from '../restore/run-restore.ts';
import { confirmAtTerminal } from '../shell/standard-streams.ts';
import { untilStopped } from '../shell/until-stopped.ts';
import { type AcceptArguments, withAccept } from './options/accept-option.ts';
import { type AskingArguments, askedAddress, withAdminOptions } from './options/admin-options.ts';
import type { MySqlOptionArguments, ServerArguments } from './options/backup-arguments.ts';
import {
  restoreShell,
  schemaOrTable,
  timeParser,
  withMySqlOptions,
  withServer,
  withTarget,
} from './options/backup-arguments.ts';
import {
  type DecisionArguments,
  decisionsOf,
  withDecisions,
} from './options/decision-arguments.ts';
import { openTarget } from './options/open-target.ts';

interface RestoreArguments
  extends MySqlOptionArguments,
    AcceptArguments,
    AskingArguments,
    DecisionArguments,
    ServerArguments,
    StoreArguments {
  readonly into?: string;
  readonly toTime?: number;
  readonly toGtid?: string;
  readonly beforeGtid?: string;
  readonly before?: string;
  readonly dryRun: boolean;
  readonly copyBack?: readonly TableName[];
  readonly yes: boolean;
  readonly exit: boolean;
  readonly cluster: boolean;
}

/** `binraft restore TARGET --into DIR`. */
export function addRestore(
  program: Command,
  shell: Pick<RestoreShell, 'clock' | 'terminal'>,
): void {
  const restorePoints = ['toTime', 'toGtid', 'beforeGtid', 'before'];
  const restorePointOption = (flags: string, description: string): Option => {
    const option = new Option(flags, description);
    return option.conflicts(restorePoints.filter((name) => name !== option.attributeName()));
  };
  const command = withTarget(program.command('restore'))
    .description(
      'restore a backup to a point in time (default: its end) on a separate MySQL server',
    )
    .option('--into <directory>', 'restore into this new directory')
    .addOption(
      restorePointOption(
        '--to-time <time>',
        "restore up to this time; without a zone it is this host's time",
      ).argParser(timeParser(shell.clock)),
    )
    .addOption(restorePointOption('--to-gtid <gtid>', 'stop just after this transaction'))
    .addOption(restorePointOption('--before-gtid <gtid>', 'stop just before this transaction'))
    .addOption(
      restorePointOption(
        '--before <statement>',
        "stop just before this statement, such as 'DROP TABLE shop.orders'",
      ),
    )
    .option('--dry-run', 'show where the restore would stop; nothing is changed', false)
    .addOption(
      new Option(
        '--copy-back <schema.table>',
        'replace this table in the cluster with the restored one (repeatable)',
      )
        .argParser(addTable)
        .conflicts('cluster'),
    )
    .option('--yes', 'let --copy-back undo later writes without asking', false)
    .option('--exit', 'exit after the restore instead of serving the data', false)
    .option('--cluster', 'restore as the first node of a new cluster', false);
  withAdminOptions(withMySqlOptions(withServer(withAccept(withDecisions(command))))).action(
    async (target: string, options: RestoreArguments) => {
      const request = {
        use: await useOf(options, command),
        point: restorePointOf(options),
        mysqlOptions: options.mysqlOption ?? {},
        decisions: decisionsOf(options, command),
        accepted: options.accept ?? [],
        port: options.port,
      };
      tuneHeapForCopying();
      const { runRestore } = await import('../restore/run-restore.ts');
      await untilStopped(shell.clock, async (signal) => {
        const store = await openTarget(target, options, { ...shell, signal });
        await runRestore({ ...request, store }, restoreShell(shell, options), signal);
      });
    },
  );
}

function addTable(text: string, before: readonly TableName[] | undefined): readonly TableName[] {
  const table = schemaOrTable(text);
  if (table.name === '') throw new InvalidArgumentError('name the schema too, as in shop.orders');
  return [...(before ?? []), table];
}

async function useOf(options: RestoreArguments, command: Command): Promise<RestoreUse> {
  if (options.dryRun) return { kind: 'dry-run' };
  if (options.into === undefined) command.error('error: give --into <directory>, or --dry-run');
  const into = resolve(options.into);
  if (options.cluster) return { kind: 'cluster', into };
  if (options.copyBack === undefined) return { kind: options.exit ? 'exit' : 'serve', into };
  const { findTarget } = await import('../import/target.ts');
  const passwordFile = options.passwordFile ?? environment.passwordFile ?? '';
  const target = await findTarget({
    admin: askedAddress(options),
    user: options.user,
    passwordFile,
  });
  const ask = (question: string): Promise<boolean> => confirmAtTerminal(question, false);
  const consent = options.yes ? 'given' : ask;
  const { laterLogOf } = await import('../backup/later-log.ts');
  return {
    kind: 'copy-back',
    into,
    tables: options.copyBack,
    target,
    consent,
    laterLog: (plan, shell) => laterLogOf(plan, target.admins ?? [], shell),
  };
}

function restorePointOf({
  toTime,
  toGtid,
  beforeGtid,
  before,
}: RestoreArguments): WantedRestorePoint {
  if (toTime !== undefined) return { kind: 'to-time', ms: toTime };
  if (toGtid !== undefined) return { kind: 'to-gtid', gtid: toGtid };
  if (beforeGtid !== undefined) return { kind: 'before-gtid', gtid: beforeGtid };
  return before === undefined ? { kind: 'end' } : { kind: 'before', statement: before };
}
