import type { RowRange, TableName } from '../../formats/sql/table-sql.ts';
import type { ObjectKind } from './core/definition-text.ts';

/** Where a comparison of all rows of a table has found differences. */
export interface FoundRanges {
  /** See the answer to `nextKey`. */
  readonly keyTypes: string;
  /** In the order of the key. All rows before the first one are equal. */
  readonly ranges: readonly RowRange[];
  /** All other rows are equal too. */
  readonly isComplete: boolean;
}

/** A symbol keeps the keys of rows out of reports and logs. */
export const foundRanges: unique symbol = Symbol('found ranges');

/** An object that differs between nodes. It was seen twice, in two sets of read views. */
export interface CheckDifference {
  readonly kind: ObjectKind;
  /** `shop.orders`, or the name of a schema or an account. */
  readonly name: string;
  /** The parts of a table's name, which may contain dots. */
  readonly table?: TableName;
  readonly what: 'definition' | 'rows' | 'index';
  readonly index?: IndexDifference;
  /** The first differing key range, as text; null for definitions and for tables without a key. */
  readonly keys: string | null;
  /**
   * Which nodes have diverged ("odd"); `odd` lists them.
   * - `followers-odd`: followers differ from the primary and the majority, and are repaired.
   * - `primary-odd`: the primary differs from the majority. An operator decides.
   * - `undecided`: there is no majority. An operator decides.
   */
  readonly verdict: 'followers-odd' | 'primary-odd' | 'undecided';
  /** The diverged nodes, which the names of the verdicts call "odd". */
  readonly odd: readonly string[];
  /** Log indexes at which it was seen; the same one twice if nothing was committed in between. */
  readonly seenAt: readonly number[];
  /** The first rows that differ, such as `the row with id = 5 is missing on n1`. */
  readonly rows?: readonly string[];
  /** For a definition: see `readDependencies`. */
  readonly dependencies?: readonly TableName[];
  /** After a statement: the rows are equal in all columns that it has not computed. */
  readonly isOnlyComputed?: boolean;
  /** Saves the repair that follows from reading the same rows again. */
  readonly [foundRanges]?: FoundRanges;
}

/** A secondary index that differs, although the rows of its table are equal. */
export interface IndexDifference {
  readonly name: string;
  /** It is on an expression or a virtual column, so applying the log again may not cure it. */
  readonly isComputed: boolean;
  /** The primary finds the rows that replicas miss, so it is right even against a majority. */
  readonly isPrimaryIntact: boolean;
}

/** An object or node that was not compared, and so is not known to be equal. */
export interface NotCompared {
  /** The object; null for all objects. */
  readonly name: string | null;
  /** The node; null if the reason is not specific to one. */
  readonly node: string | null;
  readonly reason: string;
}

export interface CheckedTable {
  readonly name: string;
  readonly rows: number;
  readonly result: 'equal' | 'differs' | 'not compared';
}

/** What a comparison of nodes found. */
export interface CheckReport {
  readonly outcome: 'equal' | 'differ' | 'not-compared';
  /** Wall clock, ISO 8601. */
  readonly startedAt: string;
  readonly endedAt: string;
  /** The nodes that were compared. */
  readonly nodes: readonly string[];
  readonly primary: string | null;
  /** The log index of the last read views. */
  readonly logIndex: number;
  readonly tables: readonly CheckedTable[];
  readonly differences: readonly CheckDifference[];
  readonly notCompared: readonly NotCompared[];
  /** The nodes that were asked to rebuild their server, and their replies. */
  readonly rebuilds: readonly RequestedRebuild[];
  /** Replicas whose differing rows were replaced, and which were equal afterwards. */
  readonly repairs?: readonly RepairedNode[];
}

export interface RepairedNode {
  readonly node: string;
  readonly tables: readonly string[];
  readonly rows: number;
}

export interface RequestedRebuild {
  readonly node: string;
  /** Why the node refused; null if it accepted. */
  readonly refusal: string | null;
  /** Why replacing rows was not enough, if that was tried. */
  readonly copyReason?: string;
}

/** The report without its list of tables, for `GET /status`. */
export interface CheckSummary extends Omit<CheckReport, 'tables'> {
  readonly tableCount: number;
  readonly rowCount: number;
}

/** The limit for a summary. `binraft check` reports all findings. */
const findingsMax = 20;

export function summaryOf({ tables, ...report }: CheckReport): CheckSummary {
  return {
    ...report,
    differences: report.differences.slice(0, findingsMax),
    notCompared: firstNotCompared(report.notCompared),
    tableCount: tables.length,
    rowCount: tables.reduce((sum, { rows }) => sum + rows, 0),
  };
}

/** An absent node is never cut off the list, or the comparison would count as complete. */
function firstNotCompared(all: readonly NotCompared[]): readonly NotCompared[] {
  const rank = ({ name }: NotCompared): number => (name === null ? 0 : 1);
  return all.toSorted((left, right) => rank(left) - rank(right)).slice(0, findingsMax);
}

/** The summary of two comparisons of different objects. */
export function joinSummaries(earlier: CheckSummary, later: CheckSummary): CheckSummary {
  const joined = <Item>(read: (summary: CheckSummary) => readonly Item[]): readonly Item[] => {
    const items = [...read(earlier), ...read(later)];
    return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
  };
  const differences = joined((one) => one.differences).slice(0, findingsMax);
  const notCompared = firstNotCompared(joined((one) => one.notCompared));
  return {
    ...later,
    outcome: outcomeOf({ differences, notCompared }),
    startedAt: earlier.startedAt,
    differences,
    notCompared,
    rebuilds: joined((one) => one.rebuilds).slice(0, findingsMax),
    repairs: joined((one) => one.repairs ?? []).slice(0, findingsMax),
    tableCount: earlier.tableCount + later.tableCount,
    rowCount: earlier.rowCount + later.rowCount,
  };
}

export interface CheckProgress {
  /** The estimated fraction of the work that is done, from 0 to 1. */
  readonly share: number;
  readonly doing: string;
}

/** Differences are certain, whatever else could not be compared. */
export function outcomeOf(
  report: Pick<CheckReport, 'differences' | 'notCompared'>,
): CheckReport['outcome'] {
  if (report.differences.length > 0) return 'differ';
  return report.notCompared.length > 0 ? 'not-compared' : 'equal';
}

/** Whether the comparison ended before it had tried every object. */
export function isBrokenOff({ notCompared }: Pick<CheckReport, 'notCompared'>): boolean {
  return notCompared.some(({ name, node }) => name === null && node === null);
}

/** Whether every object was tried on every node. */
export function isComplete({ notCompared }: Pick<CheckReport, 'notCompared'>): boolean {
  return notCompared.every(({ name }) => name !== null);
}

/** Describes how an object differs. */
export function detailOf({ what, index, keys, rows = [] }: CheckDifference): string {
  if (index) return `its rows are equal, but its index ${index.name} has other entries`;
  if (rows.length > 0) return rows.join('; ');
  if (what === 'definition') return 'its definition differs, or it is missing';
  return keys === null ? 'its rows differ, and it has no key to name them by' : `rows at ${keys}`;
}
