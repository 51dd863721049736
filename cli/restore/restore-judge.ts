import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { SnapshotLabel } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { Terminal } from '../text/terminal.ts';
import type { DoubtKind } from './doubt-kinds.ts';
import { optionDoubts, type RestoreDoubt, refuseDoubts } from './doubts.ts';
import { readDoubts, recordDoubts } from './restore-directory.ts';
import type { OptionSources } from './restore-options.ts';
import { isSameTable } from './table-swap.ts';

export interface JudgedSource {
  readonly options: OptionSources;
  /** What is known against the data if the restore begins from this snapshot. */
  readonly doubtsFrom?: (start: SnapshotLabel | null) => readonly RestoreDoubt[];
  /** The options that were changed between this snapshot and the restore point. */
  readonly optionsChangedAfter?: (start: SnapshotLabel | null) => readonly string[];
  /** The values of `--accept`. */
  readonly accepted?: readonly DoubtKind[];
  /** If only these tables are used, doubts about other tables do not count. */
  readonly usedTables?: readonly TableName[];
}

/** Collects the doubts about one restore. Its judgements throw RESTORE_REFUSED. */
export class RestoreJudge {
  readonly #source: JudgedSource;
  readonly #directory: string;
  readonly #terminal: Terminal;
  readonly #found: Map<string, RestoreDoubt>;
  readonly #judged = new Set<string>();

  /** The directory must have been claimed. */
  constructor(source: JudgedSource, directory: string, terminal: Terminal) {
    this.#source = source;
    this.#directory = directory;
    this.#terminal = terminal;
    this.#found = new Map(readDoubts(directory).map((doubt) => [doubt.text, doubt]));
  }

  /** Keeps it in the directory, because a later run does not repeat the work that has found it. */
  readonly onDoubt = (doubt: RestoreDoubt): void => {
    if (this.#found.has(doubt.text)) return;
    this.#found.set(doubt.text, doubt);
    recordDoubts(this.#directory, [...this.#found.values()]);
  };

  judge(start: SnapshotLabel | null, more: readonly RestoreDoubt[] = []): void {
    const { accepted, usedTables, doubtsFrom } = this.#source;
    const isUsed = ({ table }: RestoreDoubt): boolean =>
      table === undefined || (usedTables?.some((used) => isSameTable(used, table)) ?? true);
    const fresh = [...(doubtsFrom?.(start) ?? []), ...this.#found.values(), ...more].filter(
      (doubt) => isUsed(doubt) && !this.#judged.has(doubt.text),
    );
    refuseDoubts(fresh, accepted, this.#terminal);
    for (const { text } of fresh) this.#judged.add(text);
  }

  /** Only the restored tables show whether uncertain options matter. */
  async judgeRestored(start: SnapshotLabel | null, ask: SqlAsk): Promise<void> {
    const { options, optionsChangedAfter } = this.#source;
    const isUnknown = options.known === null && Object.keys(options.given).length === 0;
    const uncertain = isUnknown ? null : (optionsChangedAfter?.(start) ?? []);
    this.judge(start, await optionDoubts(ask, uncertain));
  }
}
