import type { TableName } from '../../formats/sql/table-sql.ts';
import type { ObjectKind } from './core/definition-text.ts';

/** Something that is not the same on all nodes; seen twice, at two places of the log. */
export interface CheckDifference {
  readonly kind: ObjectKind;
  /** `shop.orders`, or the name of a schema or an account. */
  readonly name: string;
  /** The parts of a table's name, which may contain dots. Release 0.2.0 does not send it. */
  readonly table?: TableName;
  readonly what: 'definition' | 'rows';
  /**
   * The first range of keys that differs, for people; null for definitions, and tables that have no
   * key.
   */
  readonly keys: string | null;
  /**
   * `followers-odd`: these followers differ from the primary and from most nodes, and are built
   * anew. `primary-odd`: it is the primary that does. `undecided`: most nodes agree on nothing.
   * Those two are left to a person.
   */
  readonly verdict: 'followers-odd' | 'primary-odd' | 'undecided';
  readonly odd: readonly string[];
  /** Log indexes at which it was seen; the same one twice if nothing was committed in between. */
  readonly seenAt: readonly number[];
  /** The first rows that differ, such as `the row with id = 5 is missing on n1`. */
  readonly rows?: readonly string[];
  /** After a statement: the rows are equal in all columns that it has not computed. */
  readonly isOnlyComputed?: boolean;
}

/** Not compared, and so not known to be equal. */
export interface NotCompared {
  /** Null: all. */
  readonly name: string | null;
  /** Null: no node in particular. */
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
  /** Those that were compared. */
  readonly nodes: readonly string[];
  readonly primary: string | null;
  /** The last place in the log at which they were. */
  readonly logIndex: number;
  readonly tables: readonly CheckedTable[];
  readonly differences: readonly CheckDifference[];
  readonly notCompared: readonly NotCompared[];
  /** Nodes that were told to build their server anew, and what became of that. */
  readonly rebuilds: readonly OrderedRebuild[];
  /** Replicas whose differing rows were replaced, and which were equal afterwards. */
  readonly repairs?: readonly RepairedNode[];
}

export interface RepairedNode {
  readonly node: string;
  readonly tables: readonly string[];
  readonly rows: number;
}

export interface OrderedRebuild {
  readonly node: string;
  /** Null: it does. */
  readonly refusal: string | null;
  /** Why replacing rows was not enough, if that was tried. */
  readonly copyReason?: string;
}

/** The same without its tables: what `GET /status` tells. */
export interface CheckSummary extends Omit<CheckReport, 'tables'> {
  readonly tableCount: number;
  readonly rowCount: number;
}

/** More is in the report of a `binraft check`. */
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
  /** Of the work, 0 to 1, as far as it can be estimated. */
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

/** What differs in an object, in words. */
export function detailOf({ what, keys, rows = [] }: CheckDifference): string {
  if (rows.length > 0) return rows.join('; ');
  if (what === 'definition') return 'its definition differs, or it is missing';
  return keys === null ? 'its rows differ, and it has no key to name them by' : `rows at ${keys}`;
}
