import type { Clock } from '../../../base/clock.ts';
import { grantSchema, grantTables } from '../../formats/sql/grant-tables.ts';
import { currentRowFormat as rowFormat } from '../../formats/sql/row-text.ts';
import { nameOf } from '../../formats/sql/table-sql.ts';
import { changedSince } from '../compare/changed-since.ts';
import {
  type CheckDifference,
  type CheckProgress,
  foundRanges,
  type RepairedNode,
} from '../compare/check-report.ts';
import type { ComparedNode, RowRepairStep } from '../compare/compare-protocol.ts';
import { ComparedViews } from '../compare/compared-views.ts';
import type { LatePolicy } from '../compare/late-replicas.ts';
import { CompareError } from '../repair/compare-error.ts';
import {
  type DifferingRange,
  type DifferingTable,
  DisputedError,
  RangeFinder,
} from './differing-ranges.ts';

export interface RowRepairOptions {
  readonly nodes: readonly ComparedNode[];
  /** The members that have a server, whether or not they are among `nodes`. */
  readonly serverCount: number;
  readonly replicas: readonly string[];
  readonly tables: readonly DifferingTable[];
  /** The node that `isPrimaryRight` is about. The repair ends if another one becomes primary. */
  readonly primary?: string;
  readonly isBackground: boolean;
  readonly late?: LatePolicy;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  onProgress(progress: CheckProgress): void;
}

export type RowRepairResult =
  /** The replaced rows were found equal afterwards, and the accounts at the commit. */
  | { readonly kind: 'repaired'; readonly repairs: readonly RepairedNode[] }
  /** The primary's data is right, and only a copy of all data can bring it to the replicas. */
  | { readonly kind: 'needs-copy'; readonly reason: string }
  /** It is not known now whose data is right. */
  | { readonly kind: 'kept'; readonly reason: string };

const attemptsMax = 3;

/**
 * The tables of these differences; null if there are none, or one is not in rows. The rows of an
 * account have each server's own timestamps, so no majority can confirm them.
 */
export function rowTablesOf(
  differences: readonly CheckDifference[],
  isPrimaryRight: (name: string) => boolean,
): readonly DifferingTable[] | null {
  const tables = differences.flatMap(({ what, table, name, [foundRanges]: found }) =>
    what === 'rows' && table ? { ...table, found, isPrimaryRight: isPrimaryRight(name) } : [],
  );
  const accounts = differences.flatMap(({ kind, name }) =>
    kind === 'account' && isPrimaryRight(name) ? name : [],
  );
  if (differences.length === 0 || tables.length + accounts.length < differences.length) return null;
  if (accounts.length === 0) return tables;
  const grants = { schema: grantSchema, isPrimaryRight: true, accounts };
  return [...tables, ...grantTables.keys().map((name) => ({ ...grants, name }))];
}

/** Gives replicas the primary's rows where they differ. Rejects only with the signal's reason. */
export async function repairRows(options: RowRepairOptions): Promise<RowRepairResult> {
  const views = new ComparedViews({ ...options, isPrimaryRight: false });
  try {
    return { kind: 'repaired', repairs: await new RowRepair(options, views).run() };
  } catch (thrown) {
    options.signal.throwIfAborted();
    if (!(thrown instanceof CompareError || thrown instanceof DisputedError)) throw thrown;
    const isLasting = thrown instanceof CompareError && thrown.kind === 'never';
    // Views that cannot be opened say nothing about the tables.
    const needsCopy = isLasting && views.gtids !== null;
    return { kind: needsCopy ? 'needs-copy' : 'kept', reason: thrown.message };
  } finally {
    await views.close();
  }
}

class RowRepair {
  readonly #options: RowRepairOptions;
  readonly #views: ComparedViews;
  readonly #finder: RangeFinder;

  constructor(options: RowRepairOptions, views: ComparedViews) {
    this.#options = options;
    this.#views = views;
    this.#finder = new RangeFinder({
      ...options,
      views,
      onRange: (table) => this.#goOn(`the repair of ${nameOf(table)}`),
    });
  }

  async run(): Promise<readonly RepairedNode[]> {
    const { replicas, tables } = this.#options;
    await this.#views.ensure();
    const ranges = await this.#finder.find(tables);
    const repairs: RepairedNode[] = [];
    for (const node of replicas) {
      const own = ranges.filter(({ odd }) => odd.includes(node));
      const names = [...new Set(own.flatMap(({ table }) => table.accounts ?? nameOf(table)))];
      repairs.push({ node, tables: names, rows: await this.#repair(node, own) });
    }
    if (ranges.length === 0) return repairs;
    await this.#views.renew();
    // Any later statement gives the rows of an account other timestamps again.
    for (const { table, range } of ranges.filter((one) => one.table.accounts === undefined)) {
      this.#goOn(`the repair of ${nameOf(table)}`);
      const { odd } = await this.#views.withRetries(() => this.#finder.confirm(table, range));
      if (odd.length > 0)
        throw new CompareError('never', `${nameOf(table)} differs again after its repair`);
    }
    return repairs;
  }

  /** An attempt whose outcome is unknown is safe to repeat, because the next one compares first. */
  async #repair(node: string, ranges: readonly DifferingRange[]): Promise<number> {
    for (let attempt = 1; ; attempt += 1) {
      await this.#views.renew(node);
      const rows = await this.#confirmed(node, ranges)
        .then((confirmed) => this.#replace(node, confirmed))
        .catch(transientFault);
      if (!(rows instanceof CompareError)) return rows;
      if (attempt < attemptsMax) continue;
      // Only a failure among healthy nodes is a reason for a copy.
      await this.#views.renew();
      await this.#confirmed(node, ranges);
      throw new CompareError('never', rows.message, { cause: rows });
    }
  }

  /** The ranges in which the node differs in the open views. */
  async #confirmed(
    node: string,
    ranges: readonly DifferingRange[],
  ): Promise<readonly DifferingRange[]> {
    const confirmed: DifferingRange[] = [];
    for (const { table, range } of ranges) {
      this.#goOn(`the repair of ${nameOf(table)}`);
      confirmed.push(await this.#finder.confirm(table, range));
    }
    return confirmed.filter(({ odd }) => odd.includes(node));
  }

  /** All deletions come first, because a wrong row may hold the unique value of a right one. */
  async #replace(node: string, ranges: readonly DifferingRange[]): Promise<number> {
    if (ranges.length === 0) return 0;
    const views = this.#views;
    const send = async (step: RowRepairStep): Promise<number> => {
      this.#goOn(`the repair of ${node}`);
      return (await views.askNode(node, 'repair', step)).rows;
    };
    const tables = [...new Set(ranges.map(({ table }) => table))];
    const unexplained = tables.filter(({ isPrimaryRight }) => !isPrimaryRight).map(nameOf);
    const { primary, gtids } = views;
    await send({ step: 'begin', primary, gtids: gtids ?? '', rowFormat, tables, unexplained });
    for (const { table, range } of ranges) {
      await send({ step: 'delete', table, range });
      // The primary closes a view that nobody asks about.
      await views.askPrimary('progress', {});
    }
    for (const { table, range, checksum } of ranges) {
      for (let offset = 0; ;) {
        const page = await views.askPrimary('rows', { table, range, offset });
        if (page.rows.length === 0) break;
        await send({ step: 'insert', table, page });
        offset += page.rows.length;
      }
      await send({ step: 'verify', table, range, checksum });
    }
    await this.#expectUnchanged(tables);
    return await send({ step: 'commit' });
  }

  /** After a statement, the primary may have read another table under the same name. */
  async #expectUnchanged(tables: readonly DifferingTable[]): Promise<void> {
    const objects = tables
      .filter(({ accounts }) => accounts === undefined)
      .map((table) => ({ kind: 'rows', name: nameOf(table) }) as const);
    const changed = objects.find(await changedSince(this.#views, this.#views.index, objects));
    if (changed) throw new DisputedError(`a statement changed ${changed.name} during its repair`);
  }

  #goOn(doing: string): void {
    const { primary = this.#views.primary, signal, onProgress } = this.#options;
    signal.throwIfAborted();
    if (primary !== this.#views.primary)
      throw new DisputedError(`${primary} is no longer the primary`);
    onProgress({ share: 0.99, doing });
  }
}

function transientFault(thrown: unknown): CompareError {
  if (thrown instanceof CompareError && thrown.kind !== 'never') return thrown;
  throw thrown;
}
