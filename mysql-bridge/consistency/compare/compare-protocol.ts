import type { RowFormat } from '../../formats/sql/row-text.ts';
import type { Key, RowRange, TableName } from '../../formats/sql/table-sql.ts';
import type { KeptTables } from '../../replication/replay/decisions/kept-data.ts';
import type { ZoneQuestion } from '../../replication/replay/settings/index-lookups.ts';
import { CompareError, type CompareFaultKind } from '../repair/compare-error.ts';
import type { ReseedRequest } from '../repair/core/repair-types.ts';
import type { Dispute, OpenObject, VerificationStatus } from '../verify/verification-status.ts';
import type { ChosenRows } from './chosen-rows.ts';
import type { DefinedName, TableEstimate } from './core/compared-name.ts';
import type { ObjectKind } from './core/definition-text.ts';
import type { DefinitionDigests } from './core/match-definitions.ts';
import type { Mentions } from './core/mentions.ts';
import type { WantedName } from './core/wanted-names.ts';

// The requests that the coordinator of a comparison sends to each node, itself included. Other
// nodes receive them over HTTP.

/**
 * How digests and checksums are computed. Nodes with different methods would find differences in
 * equal data, so they refuse to be compared.
 */
export const compareMethod = 2;

/**
 * Identifies the requests that a node supports. Version 0.7.0 has revision 5, and lacks libraries
 * and `kept`.
 */
export const compareRevision = 6;
export const librariesRevision = 6;
const revisionMin = 5;

/** Whether the node that gave this answer computes what this program does. */
export function isComparable({ method, revision }: CompareAnswers['begin']): boolean {
  return method === compareMethod && revision >= revisionMin;
}

/** Always `currentRowFormat`. Only version 0.7.0 reads it, and uses format 1 without it. */
interface ViewFormat {
  readonly rowFormat: RowFormat;
}

/** A server's `gtid_executed`, and a log index up to which it includes every transaction. */
export interface LogPoint {
  readonly gtids: string;
  readonly index: number;
}

export interface ListedObject extends DefinedName, Partial<TableEstimate> {
  readonly kind: ObjectKind;
  /** When a table was last written, on a wall clock; 0 if the server does not know. */
  readonly writtenMs?: number;
}

/** An object with its name in a report, such as `shop.orders` or `anna@%`. */
export interface NamedObject {
  /** `rows` stands for the rows and indexes of a table, and `table` for its definition. */
  readonly kind: ObjectKind | 'rows';
  readonly name: string;
  /** See `readDependencies`. Without them, a definition may depend on anything. */
  readonly dependencies?: readonly TableName[] | undefined;
}

/** The part of a table that was rewritten: all, or the named partitions, which may be none. */
export type Rewritten = 'all' | readonly string[];

export interface ObjectDigest
  extends ListedObject,
    DefinitionDigests,
    Pick<NamedObject, 'dependencies'> {
  /** Why the definition could not be read. */
  readonly reason?: string;
  /** What the server has rewritten of a table since `statementsAfter`; absent if unknown. */
  readonly rewritten?: Rewritten;
}

/** One way to read a secondary index; see `index-sql.ts`. */
export interface IndexRead {
  readonly index: string;
  readonly method: 'scan' | 'lookup';
  /** The index is on an expression or a virtual column. */
  readonly isComputed: boolean;
}

/** A table whose rows are compared. */
export interface ComparedTable extends TableName {
  /** Leaves out these lower-case columns, and all generated ones. */
  readonly ignoredColumns?: readonly string[];
  /** Reads only these partitions. */
  readonly partitions?: readonly string[];
  /** Reads this index in place of the rows. */
  readonly through?: IndexRead;
}

/** Some rows of a table, as SQL. */
export interface RowPage {
  /** The columns that are not generated. */
  readonly columns: readonly string[];
  /** Such as `(1, NULL)`. Empty at the end of the range. */
  readonly rows: readonly string[];
}

/** One step of a [row repair](../row-repair/DESIGN.md) on the replica that is repaired. */
export type RowRepairStep =
  | {
      readonly step: 'begin';
      readonly primary: string;
      /** What the primary had executed in the view that the rows come from. */
      readonly gtids: string;
      /** See `ViewFormat`. */
      readonly rowFormat: RowFormat;
      readonly tables: readonly TableName[];
      /** The names of the tables whose difference has no known cause. */
      readonly unexplained: readonly string[];
    }
  | { readonly step: 'delete'; readonly table: TableName; readonly range: RowRange }
  | { readonly step: 'insert'; readonly table: TableName; readonly page: RowPage }
  /** The range must now have this checksum. */
  | {
      readonly step: 'verify';
      readonly table: TableName;
      readonly range: RowRange;
      readonly checksum: string;
    }
  | { readonly step: 'commit' };

/** A page in the files of a table, which has one file for each partition. */
export interface PagePosition {
  readonly file: number;
  readonly page: number;
}

/** A node's state at the start of a comparison. What arises later is not settled by the result. */
export interface CheckTicket {
  /** When its server last changed its role, on its wall clock. */
  readonly stateSinceMs: number;
  readonly doubtId: number;
  readonly differsIn: readonly string[];
}

/** The response to each request, by the request's name. */
export interface CompareAnswers {
  /**
   * Starts or restarts a comparison. A follower responds once it has applied what was committed.
   */
  readonly begin: {
    readonly role: 'primary' | 'replica';
    readonly method: number;
    readonly revision: number;
    /** Version 0.7.0 omits this and `kept`. */
    readonly serverUuid?: string;
    readonly ticket?: CheckTicket | undefined;
    /** The nodes whose data, as far as this one knows, no majority may overrule. */
    readonly kept?: readonly string[];
  };
  /** A number that changes while the node works on another request of this comparison. */
  readonly progress: { readonly work: number };
  /** Pauses a follower's feed until `join` or a timeout. Returns the GTIDs fed so far. */
  readonly hold: { readonly gtids: string };
  /** Opens the primary's read view, once it has executed everything that the followers were fed. */
  readonly lead: LogPoint;
  /** Makes a follower apply the log up to the primary's point, and open its read view there. */
  readonly join: Record<string, never>;
  /** Opens a read view on a single follower, at what is committed now. */
  readonly view: LogPoint;
  readonly objects: { readonly objects: readonly ObjectDigest[] };
  /** Those of some objects that statements may have changed while they were read. */
  readonly changed: { readonly objects: readonly NamedObject[] };
  /**
   * The end of the next range. `key` is null if fewer rows are left, or the table has no usable
   * key.
   */
  readonly nextKey: {
    readonly key: Key | null;
    readonly columns: readonly string[];
    /** Describes the key columns. If it changes, the order of the keys may have changed too. */
    readonly keyTypes: string;
  };
  readonly hash: { readonly rows: number; readonly text: string };
  readonly indexes: { readonly reads: readonly IndexRead[] };
  /** Verifies the checksums of some pages in a table's files. Without `next`, none are left. */
  readonly pages: { readonly next?: PagePosition; readonly damage?: string };
  /** Waits briefly until the transactions that are now writing to a table have ended. */
  readonly awaitWriters: Record<string, never>;
  /** The checksum of a few rows. */
  readonly sample: CompareAnswers['hash'];
  readonly rows: RowPage;
  readonly chosenRows: { readonly text: string };
  /** To the primary, outside any comparison: a time zone that gives its entries for some rows. */
  readonly entryZone: { readonly zone: string | null };
  /** `rows` is how many the repair has deleted or inserted so far, whichever is more. */
  readonly repair: { readonly rows: number };
  readonly end: Record<string, never>;
  /** Asks a node that differs from the primary and the majority to rebuild its server. */
  readonly rebuild: Record<string, never>;
  /** From the primary: this replica equals it in all that some statements have touched. */
  readonly verified: Record<string, never>;
  /** To all nodes: an operator's check has found all data equal. */
  readonly checked: Record<string, never>;
  /**
   * Changes the list of objects in which a replica is known to differ. While it has any, it leaves
   * leadership to equal nodes, and the primary compares and repairs them.
   */
  readonly differs: Record<string, never>;
  /** To the primary: a check has found differences that no majority decides in its favour. */
  readonly disputed: Record<string, never>;
  /**
   * From a primary that wants to hand over: the replica waits briefly until it has applied the log,
   * and compares its guesses without pauses.
   */
  readonly prepare: { readonly isApplied: boolean; readonly verification: VerificationStatus };
  /** From the primary: a statement left this replica different, and it must take a copy. */
  readonly reseed: Record<string, never>;
  /** To the primary: a replica has refused a transaction, so the primary flushes its redo log. */
  readonly flush: Record<string, never>;
  /** To the primary, which logs it for the consumers of changes: an operator keeps its rows. */
  readonly kept: Record<string, never>;
  /** To all nodes: how far the background check is. */
  readonly record: Record<string, never>;
}

interface CompareArguments {
  readonly begin: {
    readonly isBackground: boolean;
    readonly method: number;
    /** Every sender asks for `progress` while it waits. Without this, 0.7.0 limits each read. */
    readonly isPolling: true;
    /** Any other comparison may take this node while this one waits for a slower node. */
    readonly isYielding?: boolean;
    /** A switchover waits for this comparison, so one that yields gives way at once. */
    readonly isUrgent?: boolean;
    /**
     * The primary whose verification this is. It runs one round at a time, so an earlier one has
     * ended, although its `end` may have been lost.
     */
    readonly verifier?: string | undefined;
  };
  readonly progress: Record<string, never>;
  readonly hold: Record<string, never>;
  /**
   * `behind` has the GTID sets that the followers were fed. The primary's view comes after them.
   */
  readonly lead: ViewFormat & { readonly behind: readonly string[] };
  readonly join: LogPoint &
    ViewFormat & {
      /** The feed stays paused until this comparison ends or restarts. */
      readonly isPinned?: boolean;
    };
  readonly view: ViewFormat;
  readonly objects: {
    readonly wanted: readonly WantedName[];
    readonly mentions?: Mentions | undefined;
    /** No definition is read, and every `digest` is null. */
    readonly isListOnly?: boolean;
    /** Libraries are left out unless every compared node lists them. */
    readonly hasLibraries?: boolean;
    /** Statements are verified without `statementsAfter`, so the node notes all new tablespaces. */
    readonly updatesInventory?: boolean | undefined;
    /** Asks which tables were rewritten after this log index. */
    readonly statementsAfter?: number | undefined;
  };
  /** The statements are those after this log index. */
  readonly changed: { readonly after: number; readonly objects: readonly NamedObject[] };
  readonly nextKey: {
    readonly table: ComparedTable;
    readonly after: Key | null;
    /** The `keyTypes` that `after` belongs to. If the table has others, no key is returned. */
    readonly keyTypes?: string;
    readonly rows: number;
  };
  readonly hash: {
    readonly table: ComparedTable;
    readonly range: RowRange;
    /** Reads the entries that an index has now, committed or not, instead of the view's. */
    readonly isLatest?: boolean;
  };
  readonly awaitWriters: { readonly table: TableName };
  readonly pages: { readonly table: TableName; readonly from: PagePosition };
  /** `rows` is the size of the table. */
  readonly indexes: { readonly table: TableName; readonly rows: number };
  /** `columns` were added or converted, and are given in lower case. */
  readonly sample: { readonly table: TableName; readonly columns: readonly string[] };
  /** The next rows of a range, after `offset` of them. */
  readonly rows: { readonly table: TableName; readonly range: RowRange; readonly offset: number };
  readonly repair: RowRepairStep;
  readonly chosenRows: ChosenRows;
  /** The rows are those of the transaction at the log index. */
  readonly entryZone: ZoneQuestion & { readonly index: number };
  readonly end: Record<string, never>;
  /** `names` are the objects that differ. */
  readonly rebuild: { readonly names: readonly string[] };
  /** The statements are those after one log index, up to another. */
  readonly verified: {
    readonly primary: string;
    readonly after: number;
    readonly upTo: number;
    /** The tables of the replica's careful retries up to this log index were compared too. */
    readonly retriedUpTo?: number;
    /** All data was compared after the replica's doubt with this id arose. */
    readonly doubtId?: number;
    /** The primary has taken over the disputes that the replica found as an earlier primary. */
    readonly hasDisputes?: boolean;
    /** The objects that are not found equal yet, and the log index before their statements. */
    readonly open?: { readonly objects: readonly OpenObject[]; readonly after: number | null };
  };
  readonly disputed: { readonly disputes: readonly Omit<Dispute, 'ruling'>[] };
  readonly prepare: { readonly index: number };
  /** The check began at the log index `upTo`. */
  readonly checked: { readonly upTo: number; readonly ticket: CheckTicket };
  readonly differs: {
    readonly add: readonly string[];
    readonly remove: readonly string[];
    /** Nothing explains the difference, so the replica refuses if a repair has not cured it. */
    readonly isUnexplained?: boolean;
  };
  readonly reseed: ReseedRequest;
  readonly flush: Record<string, never>;
  readonly kept: { readonly tables: KeptTables };
  /** See `CheckRecord`. The receiver validates it. */
  readonly record: { readonly record: unknown };
}

export type CompareName = keyof CompareAnswers;

export type CompareRequest<Name extends CompareName = CompareName> = {
  readonly [Each in Name]: {
    readonly name: Each;
    /** The id of the comparison. */
    readonly session: string;
    readonly with: CompareArguments[Each];
  };
}[Name];

/** The wire format of a response. */
export type CompareReply =
  | { readonly answer: CompareAnswers[CompareName] }
  | { readonly fault: { readonly kind: CompareFaultKind; readonly message: string } };

/** A node that takes part in a comparison. Requests reject with CompareError. */
export interface ComparedNode {
  readonly id: string;
  /** With `stop`, the answer is awaited until that aborts, and has no other time limit. */
  ask<Name extends CompareName>(
    name: Name,
    details: CompareRequest<Name>['with'],
    stop?: AbortSignal,
  ): Promise<CompareAnswers[Name]>;
}

/** Identifies an object in a map. */
export function objectKey({ kind, schema, name }: ListedObject): string {
  return JSON.stringify([kind, schema, name]);
}

/** Returns the CompareError of a failed request, or null if the request succeeded. */
export async function faultOf(request: Promise<unknown>): Promise<CompareError | null> {
  try {
    await request;
    return null;
  } catch (thrown) {
    if (thrown instanceof CompareError) return thrown;
    throw thrown;
  }
}
