import type { Clock } from '../../../base/clock.ts';
import { nameOf, type TableName } from '../../formats/sql/table-sql.ts';
import { CompareError } from '../repair/compare-error.ts';
import { repairOutvoted } from '../row-repair/replica-repairs.ts';
import {
  type CheckDifference,
  type CheckedTable,
  type CheckProgress,
  type CheckReport,
  detailOf,
  type NotCompared,
  outcomeOf,
} from './check-report.ts';
import { type ComparedNode, faultOf, type Rewritten } from './compare-protocol.ts';
import { ComparedViews } from './compared-views.ts';
import {
  accountBatches,
  type ComparedName,
  contentWeightOf,
  type DefinedName,
  nameKey,
  namesPerRequest,
  type TableEstimate,
  weightOf,
} from './core/compared-name.ts';
import { allMentions, mentionTest } from './core/mentions.ts';
import type { StatementScope } from './core/statement-scope.ts';
import type { WantedName } from './core/wanted-names.ts';
import { type AlikeTable, compareDefinitions } from './definition-check.ts';
import type { LatePolicy } from './late-replicas.ts';
import { listNames } from './name-list.ts';
import type { Pacer } from './pacer.ts';
import { RowCheck, type RowCheckOptions, type RowPosition } from './row-check.ts';
import { checkRowsAndIndexes } from './table-check.ts';

/** Reading this many rows costs about as much as finding out whether they were rewritten. */
const smallTableRows = 10_000;

export interface CheckRunOptions {
  readonly nodes: readonly ComparedNode[];
  readonly clock: Clock;
  /** The objects to compare; empty for all. */
  readonly wanted: readonly WantedName[];
  /** In place of `wanted`: a part of what `listNames` has returned. */
  readonly names?: readonly ComparedName[];
  /**
   * Compares only what some statements have touched. Replicas are then compared with the primary,
   * and the caller decides who is right.
   */
  readonly scope?: StatementScope;
  /** The statements of `scope` come after this log index. */
  readonly statementsAfter?: number;
  /** They are many, so a small table is read without asking whether it was rewritten. */
  readonly isBacklog?: boolean;
  /** The columns that those statements have computed; null if they do not name the table. */
  readonly computedColumns?: (table: string) => readonly string[] | null;
  /** A background comparison yields to one that an operator has started. */
  readonly isBackground: boolean;
  /** See the request `begin`. */
  readonly isYielding?: boolean;
  readonly isUrgent?: () => boolean;
  /** Without it, a slow replica is waited for. */
  readonly late?: LatePolicy;
  /** The comparison is broken off once all of these nodes are left out. */
  readonly needsOneOf?: readonly string[];
  /** Without a pacer, the comparison never pauses. */
  readonly pacer?: Pacer;
  /** The rows of this table are known to be equal up to here. */
  readonly resume?: RowPosition | null;
  readonly signal: AbortSignal;
  onProgress(progress: CheckProgress): void;
  /** Called between two ranges, with the nodes that are left out. It may throw to end the run. */
  onPosition?(position: RowPosition, missing: readonly string[]): void;
}

/**
 * Compares all nodes, and returns the findings. The report also names what could not be compared.
 * Rejects only with the signal's reason.
 */
export async function runCheck(options: CheckRunOptions): Promise<CheckReport> {
  const { clock, scope, signal } = options;
  const startedAt = new Date(clock.wallMs()).toISOString();
  const { isYielding = options.isBackground && scope === undefined } = options;
  const views = new ComparedViews({ ...options, isYielding, isPrimaryRight: scope !== undefined });
  const run = new CheckRun(options, views);
  const { found } = run;
  try {
    await run.compareAll();
  } catch (thrown) {
    signal.throwIfAborted();
    if (!(thrown instanceof CompareError)) throw thrown;
    found.notCompared.push({ name: null, node: null, reason: thrown.message });
  } finally {
    await views.close();
  }
  for (const [node, reason] of views.missing) found.notCompared.push({ name: null, node, reason });
  if (isFullCheck(options) && outcomeOf(found) === 'equal') await views.announceEqual();
  if (scope === undefined) await reportDisputes(found.differences, views);
  const repaired =
    scope === undefined
      ? await repairOutvoted(found.differences, { ...options, kept: views.kept })
      : { rebuilds: [] };
  return {
    outcome: outcomeOf(found),
    startedAt,
    endedAt: new Date(clock.wallMs()).toISOString(),
    nodes: views.present.map(({ id }) => id),
    primary: views.primary === '' ? null : views.primary,
    logIndex: views.index,
    ...found,
    ...repaired,
  };
}

/** The primary keeps these on disk, and does not hand over until they are decided. */
async function reportDisputes(
  differences: readonly CheckDifference[],
  { present, primary }: ComparedViews,
): Promise<void> {
  const disputes = differences
    .filter(({ verdict }) => verdict !== 'followers-odd')
    .map((difference) => {
      const others = present.map(({ id }) => id).filter((id) => id !== primary);
      const isMajority = (id: string): boolean => !difference.odd.includes(id);
      const odd = difference.verdict === 'primary-odd' ? others.filter(isMajority) : others;
      return { name: difference.name, detail: detailOf(difference), odd };
    });
  const node = present.find(({ id }) => id === primary);
  if (node && disputes.length > 0) await faultOf(node.ask('disputed', { disputes }));
}

function isFullCheck({ wanted, names, scope }: CheckRunOptions): boolean {
  return wanted.length === 0 && names === undefined && scope === undefined;
}

class CheckRun {
  readonly found = {
    tables: [] as CheckedTable[],
    differences: [] as CheckDifference[],
    notCompared: [] as NotCompared[],
  };
  readonly #options: CheckRunOptions;
  readonly #views: ComparedViews;
  readonly #isComparedWhole: (table: string) => boolean;
  readonly #mayBeRewritten: (table: string) => boolean;
  /** The progress, in the unit of `weightOf`. */
  readonly #work = { done: 0, total: 1, shown: 0 };

  constructor(options: CheckRunOptions, views: ComparedViews) {
    this.#options = options;
    this.#views = views;
    this.#isComparedWhole = mentionTest(options.scope?.allRows ?? allMentions);
    this.#mayBeRewritten = mentionTest(options.scope?.rows ?? allMentions);
  }

  async compareAll(): Promise<void> {
    const { wanted, scope, onProgress } = this.#options;
    onProgress({ share: 0, doing: 'the list of tables' });
    let { names } = this.#options;
    if (names === undefined) {
      const listed = await listNames(this.#views, wanted, {
        mentions: scope?.definitions,
        updatesInventory: this.#options.isBacklog || isFullCheck(this.#options),
      });
      this.found.notCompared.push(...listed.unknown);
      ({ names } = listed);
    }
    this.#work.total = Math.max(1, weightOf(names));
    for (let first = 0; first < names.length; first += namesPerRequest)
      await this.#compareSome(names.slice(first, first + namesPerRequest));
    // A statement may name nothing that exists. The report still says who was asked, and when.
    if (names.length === 0) await this.#views.ensure();
  }

  async #compareSome(names: readonly ComparedName[]): Promise<void> {
    const doneBefore = this.#work.done;
    for (const batch of accountBatches(names.flatMap(({ accounts = [] }) => accounts)))
      await this.#compareDefinitions(batch, 'accounts');
    const objects = names.filter(({ schema }) => schema !== '');
    const alike = await this.#compareDefinitions(objects, 'definitions');
    const tables = new Map(alike.map((table) => [nameKey(table), table]));
    // The list of what statements have touched has no estimates.
    const estimates = names.map((one) => ({
      ...one,
      rows: one.rows || (tables.get(nameKey(one))?.rows ?? 0),
    }));
    this.#work.total += weightOf(estimates) - weightOf(names);
    for (const estimate of estimates) {
      const table = tables.get(nameKey(estimate));
      if (table === undefined) continue;
      await this.#compareTable(table, estimate);
      this.#work.done += weightOf([estimate]);
    }
    this.#work.done = doneBefore + weightOf(estimates);
  }

  async #compareDefinitions(
    names: readonly DefinedName[],
    doing: string,
  ): Promise<readonly AlikeTable[]> {
    if (names.length === 0) return [];
    const { isBacklog, signal } = this.#options;
    const statementsAfter = isBacklog ? undefined : this.#options.statementsAfter;
    await this.#pause(doing, 0);
    const views = this.#views;
    const definitions = await compareDefinitions({ views, names, statementsAfter, signal });
    this.found.notCompared.push(...definitions.notCompared);
    for (const difference of definitions.differences) await this.#add(difference, difference.table);
    return definitions.tables;
  }

  async #compareTable(table: AlikeTable, estimate: TableEstimate): Promise<void> {
    const name = nameOf(table);
    const partitions = await this.#partitionsToRead(table);
    if (partitions?.length === 0) return;
    const { clock, resume, scope, onPosition } = this.#options;
    const options: RowCheckOptions = {
      clock,
      views: this.#views,
      table: { schema: table.schema, name: table.name, ...(partitions && { partitions }) },
      isThorough: scope !== undefined,
      resume: resume?.table === name ? resume : null,
      pause: async (position, done) => {
        if (position !== null) onPosition?.(position, [...this.#views.missing.keys()]);
        await this.#pause(name, contentWeightOf(estimate, done));
      },
    };
    const { rows, difference, reason } = await (this.#isComparedWhole(name)
      ? checkRowsAndIndexes(options)
      : new RowCheck(options).run());
    if (difference !== null) await this.#add(difference, table);
    if (reason !== null) this.found.notCompared.push({ name, node: null, reason });
    const result = difference === null ? (reason === null ? 'equal' : 'not compared') : 'differs';
    this.found.tables.push({ name, rows, result });
  }

  /** Null stands for the whole table. */
  async #partitionsToRead(table: AlikeTable): Promise<readonly string[] | null> {
    if (this.#isComparedWhole(nameOf(table))) return null;
    if (!this.#mayBeRewritten(nameOf(table))) return [];
    const rewritten = await this.#rewrittenOf(table);
    if (rewritten === 'all') return null;
    return (await this.#isSampleEqual(table)) ? rewritten : null;
  }

  async #rewrittenOf(table: AlikeTable): Promise<Rewritten> {
    const { isBacklog, statementsAfter, signal } = this.#options;
    if (!isBacklog || table.rows <= smallTableRows) return table.rewritten;
    const request = { views: this.#views, names: [table], statementsAfter, signal };
    return (await compareDefinitions(request)).tables[0]?.rewritten ?? 'all';
  }

  /** A column that was added without a rewrite has one default for all rows, so a few show it. */
  async #isSampleEqual({ schema, name }: TableName): Promise<boolean> {
    const table = { schema, name };
    const columns = this.#options.computedColumns?.(nameOf(table)) ?? [];
    await this.#pause(nameOf(table), 0);
    const answers = await this.#views
      .withRetries(() => this.#views.askAll('sample', { table, columns }), 3)
      .catch((thrown: unknown) => {
        if (thrown instanceof CompareError) return [];
        throw thrown;
      });
    return new Set(answers.map(({ answer }) => answer.text)).size === 1;
  }

  /** A table that differs is compared again without the columns that statements have computed. */
  async #add(difference: CheckDifference, table: TableName | undefined): Promise<void> {
    const at = this.found.differences.push(difference) - 1;
    const ignoredColumns = table && this.#options.computedColumns?.(difference.name);
    if (table === undefined || !ignoredColumns || difference.index?.isComputed === false) return;
    const { schema, name } = table;
    const { objects } = await this.#views.withRetries(() =>
      this.#views.askPrimary('objects', { wanted: [{ schema, name }] }),
    );
    if (objects.every(({ kind }) => kind !== 'table')) return;
    const rest = await new RowCheck({
      clock: this.#options.clock,
      views: this.#views,
      table: { schema, name, ignoredColumns },
      isThorough: false,
      resume: null,
      pause: () => this.#pause(difference.name, 0),
    }).run();
    if (rest.difference === null && rest.reason === null)
      this.found.differences[at] = { ...difference, isOnlyComputed: true };
  }

  async #pause(doing: string, rows: number): Promise<void> {
    const { signal, onProgress, pacer, needsOneOf } = this.#options;
    signal.throwIfAborted();
    if (needsOneOf?.every((id) => this.#views.missing.has(id)))
      throw new CompareError('moment', `${needsOneOf.join(', ')} could not take part`);
    this.#work.shown = Math.max(this.#work.shown, this.#work.done + rows);
    onProgress({ share: Math.min(0.99, this.#work.shown / this.#work.total), doing });
    await pacer?.pause(this.#views);
  }
}
