import { visibleLine } from '../../base/visible-text.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { nameOf, type TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { isUntrusted } from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { BackupIdentity } from '../../node/backup/manifests.ts';
import { settingsAt } from '../../node/backup/server-settings.ts';
import { sharedOptions } from '../../node/config/shared-options.ts';
import type { Terminal } from '../text/terminal.ts';
import type { DoubtKind } from './doubt-kinds.ts';
import type { MySqlOptions } from './restore-options.ts';

// A doubt is a finding by which restored data may be wrong, and which the command cannot settle.
// It is refused unless the user accepts its kind, because such data can still be the best there is.

export interface RestoreDoubt {
  readonly kind: DoubtKind;
  /** What was found, and what else the user can do. */
  readonly text: string;
  /** The only table that it concerns. */
  readonly table?: TableName | undefined;
}

/** Throws RESTORE_REFUSED unless all are accepted, and then prints them. */
export function refuseDoubts(
  doubts: readonly RestoreDoubt[],
  accepted: readonly DoubtKind[] | undefined,
  terminal: Terminal,
): void {
  const open = doubts.filter(({ kind }) => !accepted?.includes(kind));
  if (open.length > 0) {
    const lines = open.map(({ text }) => `  ${visibleLine(text)}`);
    const message = `the data may be wrong:\n${lines.join('\n')}\nTo take it as it is, repeat the command with${acceptOptions(open)}`;
    throw new BackupError('RESTORE_REFUSED', message);
  }
  for (const { text } of doubts) terminal.line(`Accepted: ${visibleLine(text)}`);
}

/** With a space before each option. */
export function acceptOptions(doubts: readonly RestoreDoubt[]): string {
  return [...new Set(doubts.map(({ kind }) => ` --accept ${kind}`))].join('');
}

/** What the backup itself knows against a restore from this snapshot. */
export function backupDoubts(
  { suspicions, proofFailure }: BackupIdentity,
  start: SnapshotLabel | null,
): readonly RestoreDoubt[] {
  const doubts: RestoreDoubt[] = [];
  if (start !== null && isUntrusted(start, suspicions)) {
    const text = `only a snapshot of ${start.takenBy} leads there, whose data was later found to differ.`;
    doubts.push({ kind: 'suspect-data', text });
  }
  // A proof also fails for reasons that say nothing about the data, such as a busy port.
  if (proofFailure?.includes(' differs from '))
    doubts.push({ kind: 'failed-proof', text: `the last proof failed: ${proofFailure}.` });
  return doubts;
}

/** The shared options that had another value than at `last` for a part of the replayed log. */
export function changedOptions(
  { serverSettings }: BackupIdentity,
  startIndex: number,
  last: number,
): readonly string[] {
  const sharedAt = (index: number): MySqlOptions =>
    sharedOptions(settingsAt(serverSettings, index)?.options ?? {});
  const used = sharedAt(last);
  const earlier = serverSettings
    .filter(({ firstIndex }) => startIndex + 1 < firstIndex && firstIndex <= last)
    .map(({ firstIndex }) => sharedAt(firstIndex - 1));
  const names = new Set([used, ...earlier].flatMap((options) => Object.keys(options)));
  return [...names].filter((name) => earlier.some((options) => options[name] !== used[name]));
}

/** The options with which a server computes values again, and the expressions that use each. */
const computingOptions: Readonly<Record<string, RegExp>> = {
  div_precision_increment: / \/ /,
  default_week_format: /\bweek\(/,
  block_encryption_mode: /\baes_/,
};
const fulltextOptions = /^(?:ft_|innodb_ft_|ngram_)/;

/** The restored tables whose values depend on these options. Null stands for all options. */
export async function optionDoubts(
  ask: SqlAsk,
  uncertain: readonly string[] | null,
): Promise<readonly RestoreDoubt[]> {
  if (uncertain?.length === 0) return [];
  const columns = 'TABLE_SCHEMA AS table_schema, TABLE_NAME AS name';
  const rows = [
    ...(await ask(`SELECT ${columns}, GENERATION_EXPRESSION AS expression
      FROM information_schema.COLUMNS WHERE GENERATION_EXPRESSION <> ''`)),
    ...(await ask(`SELECT ${columns}, EXPRESSION AS expression, INDEX_TYPE AS type
      FROM information_schema.STATISTICS WHERE EXPRESSION <> '' OR INDEX_TYPE = 'FULLTEXT'`)),
  ];
  const doubts = rows.flatMap((row): RestoreDoubt[] => {
    const table = { schema: textOf(row, 'table_schema'), name: textOf(row, 'name') };
    const used = (uncertain ?? [...Object.keys(computingOptions), 'innodb_ft_*']).filter((name) =>
      fulltextOptions.test(name)
        ? textOf(row, 'type') === 'FULLTEXT'
        : computingOptions[name]?.test(textOf(row, 'expression')),
    );
    if (used.length === 0) return [];
    const why =
      uncertain === null
        ? 'which is not recorded. If the cluster had set it, restore into a new directory with --mysql-option NAME=VALUE'
        : 'which was changed between the snapshot and the restore point';
    const text = `${nameOf(table)} has values that depend on ${used.join(' and ')}, ${why}.`;
    return [{ kind: 'uncertain-options', text, table }];
  });
  return [...new Map(doubts.map((doubt) => [doubt.text, doubt])).values()];
}
