import type { SourceEdit } from '../../support/planted-source.ts';

/** One rule taken out of the feed. The simulation has no rows, so real servers must notice. */
export interface ReplayMutation {
  readonly id: string;
  readonly edit: SourceEdit;
  /** A pattern for the names of tests in `replay-*.test.ts`, of which one must fail. */
  readonly tests: string;
}

function edit(file: string, find: string, replace: string): SourceEdit {
  return { file: `mysql-bridge/replication/replay/${file}`, find, replace };
}

export const replayMutations: readonly ReplayMutation[] = [
  {
    id: 'cascades-run-twice',
    edit: edit('built-events.ts', 'flags | RowsFlag.noForeignKeyChecks', 'flags'),
    tests: 'is stored literally too',
  },
  {
    id: 'stale-rows-as-logged',
    edit: edit('row-rewriter.ts', 'fate = logged.take(event, row)', 'logged.take(event, row)'),
    tests: 'ON DELETE CASCADE, when the trigger',
  },
  {
    id: 'unchecked-delete-as-cascade',
    edit: edit('row-rewriter.ts', 'lost.mayHaveReached(table, values)', 'true'),
    tests: 'without foreign key checks',
  },
  {
    id: 'dropped-row-not-compared',
    edit: edit('fed-transaction.ts', 'conditions: guessed.conditions', 'conditions: []'),
    tests: 'only a row that was left out',
  },
  {
    id: 'retry-not-compared',
    edit: edit('fed-transaction.ts', 'if (isCareful) guessed.addRows(rows, 0, rows.count);', ''),
    tests: 'is retried in order',
  },
  {
    id: 'keyless-rows-unordered',
    edit: edit('row-order.ts', '!isUnordered(head) || rows.count === 1', 'true'),
    tests: 'unique values are shifted',
  },
  {
    id: 'sql-delete-may-miss',
    edit: edit('delete-by-sql.ts', "'ROW_COUNT() <> 1'", "'FALSE'"),
    tests: 'really lacks',
  },
  {
    id: 'settings-not-probed',
    edit: edit('settings/settings-finder.ts', '!(await batch.fits(sample, settings))', 'false'),
    tests: 'in the second write',
  },
  {
    id: 'logged-value-not-stored',
    edit: edit('row-writer.ts', '!computed?.storable.length', 'computed'),
    tests: 'the name that the primary stored',
  },
  {
    id: 'large-row-not-probed',
    edit: edit('settings/settings-finder.ts', 'Math.max(batchBytesMax, largest)', 'batchBytesMax'),
    tests: 'a large row gets the value',
  },
  {
    id: 'look-alike-stays-first',
    edit: edit('row-writer.ts', 'takeFirstPlaceSql(table, values)', '[]'),
    tests: 'differ only in their place',
  },
  {
    id: 'offset-in-text-ignored',
    edit: edit('settings/settings-probe.ts', '|| offset.test(sample)', ''),
    tests: 'a text with an offset',
  },
  {
    id: 'tried-locale-stays',
    edit: edit('settings/sample-batch.ts', 'SET lc_time_names = DEFAULT', 'DO 0'),
    tests: 'the locale that was tried',
  },
  {
    id: 'zone-of-another-session',
    edit: edit('settings/zone-hints.ts', 'size >= sessionsMin', 'size >= 1'),
    tests: 'as on a stock replica',
  },
  {
    id: 'primary-not-asked',
    edit: edit('settings/index-zones.ts', 'askPrimary === undefined', 'true'),
    tests: 'entries of the primary',
  },
  {
    id: 'old-entry-stays',
    edit: edit('settings/index-zones.ts', 'await this.#askOwn(about(0, likely))', 'null'),
    tests: 'entries of the primary',
  },
];
