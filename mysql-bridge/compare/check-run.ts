import type { Clock } from '../../base/clock.ts';
import {
  type CheckDifference,
  type CheckedTable,
  type CheckProgress,
  type CheckReport,
  type NotCompared,
  type OrderedRebuild,
  oddFollower,
  outcomeOf,
} from './check-report.ts';
import { type ComparedNode, CompareError } from './compare-protocol.ts';
import { ComparedViews } from './compared-views.ts';
import { mentionTest, noMentions, wordsOf } from './core/mentions.ts';
import type { StatementScope } from './core/statement-scope.ts';
import type { TableName } from './core/table-sql.ts';
import type { WantedName } from './core/wanted-names.ts';
import { compareDefinitions } from './definition-check.ts';
import { RowCheck } from './row-check.ts';

export interface CheckRunOptions {
  readonly nodes: readonly ComparedNode[];
  readonly clock: Clock;
  /** Empty: everything. */
  readonly wanted: readonly WantedName[];
  /**
   * Compares only what some statements have touched. Replicas are then compared with the primary,
   * and the caller decides who is right.
   */
  readonly scope?: StatementScope;
  /** A table that differs is compared again without these columns, unless this returns null. */
  readonly computedColumns?: (table: string) => readonly string[] | null;
  /** Gives way to a comparison that a person asked for. */
  readonly isBackground: boolean;
  /** Part of the time that may be spent on it, up to 1. */
  readonly share: number;
  readonly signal: AbortSignal;
  onProgress(progress: CheckProgress): void;
}

/** Work in one piece, before a rest that is as long as `share` demands. */
const workMsMax = 300;
/** Each rest costs new views, and after a migration hundreds of small tables may be waiting. */
const scopedWorkMsMax = 3000;

/**
 * Compares all nodes, and answers with what was found. What cannot be compared is named in the
 * report; rejects only with the signal's reason.
 */
export async function runCheck(options: CheckRunOptions): Promise<CheckReport> {
  const { clock, nodes, scope, signal } = options;
  const startedAt = new Date(clock.wallMs()).toISOString();
  const views = new ComparedViews({ ...options, isPrimaryRight: scope !== undefined });
  const found: Findings = { tables: [], differences: [], notCompared: [] };
  try {
    await compareAll(options, views, found);
  } catch (thrown) {
    signal.throwIfAborted();
    if (!(thrown instanceof CompareError)) throw thrown;
    found.notCompared.push({ name: null, node: null, reason: thrown.message });
  } finally {
    await views.close();
  }
  for (const [node, reason] of views.missing) found.notCompared.push({ name: null, node, reason });
  const present = views.present.map(({ id }) => id);
  return {
    outcome: outcomeOf(found),
    startedAt,
    endedAt: new Date(clock.wallMs()).toISOString(),
    nodes: nodes.map(({ id }) => id).filter((id) => present.includes(id)),
    primary: views.primary === '' ? null : views.primary,
    logIndex: views.index,
    ...found,
    rebuilds: scope === undefined ? await rebuildOdd(nodes, found.differences) : [],
  };
}

/** Tells the node itself: it knows whether it has done so before, and waits for its turn. */
async function rebuildOdd(
  nodes: readonly ComparedNode[],
  differences: readonly CheckDifference[],
): Promise<readonly OrderedRebuild[]> {
  const odd = oddFollower(differences);
  const node = nodes.find(({ id }) => id === odd?.node);
  if (odd === null || node === undefined) return [];
  try {
    await node.ask('rebuild', { names: odd.names });
    return [{ node: node.id, refusal: null }];
  } catch (thrown) {
    if (!(thrown instanceof CompareError)) throw thrown;
    return [{ node: node.id, refusal: thrown.message }];
  }
}

interface Findings {
  readonly tables: CheckedTable[];
  readonly differences: CheckDifference[];
  readonly notCompared: NotCompared[];
}

async function compareAll(
  options: CheckRunOptions,
  views: ComparedViews,
  found: Findings,
): Promise<void> {
  const { wanted, scope, signal, onProgress } = options;
  onProgress({ share: 0, doing: 'definitions' });
  await views.renew();
  const definitions = await compareDefinitions({
    views,
    wanted,
    mentions: scope?.definitions,
    signal,
  });
  found.differences.push(...definitions.differences);
  found.notCompared.push(...definitions.notCompared);
  const hasRows = scope === undefined ? () => true : mentionTest(scope.rows);
  const tables = definitions.tables.filter((table) => hasRows(nameOf(table)));
  const rowsMax = tables.reduce((sum, { rows }) => sum + Math.max(1, rows), 0);
  let rowsDone = 0;
  const rest = restBetween(options, views);
  for (const table of tables) {
    const name = nameOf(table);
    const check = new RowCheck({
      views,
      table,
      clock: options.clock,
      isThorough: scope !== undefined,
      pause: async (rowsOfIt) => {
        signal.throwIfAborted();
        const done = rowsDone + Math.min(rowsOfIt, table.rows);
        onProgress({ share: Math.min(0.99, done / rowsMax), doing: name });
        await rest();
      },
    });
    const { rows, difference, reason } = await check.run();
    rowsDone += Math.max(1, table.rows);
    if (difference !== null) found.differences.push(difference);
    if (reason !== null) found.notCompared.push({ name, node: null, reason });
    const result = difference === null ? (reason === null ? 'equal' : 'not compared') : 'differs';
    found.tables.push({ name, rows, result });
  }
  for (const [at, difference] of found.differences.entries()) {
    if (await isOnlyComputed(difference, options, views))
      found.differences[at] = { ...difference, isOnlyComputed: true };
  }
}

async function isOnlyComputed(
  { kind, name }: CheckDifference,
  options: CheckRunOptions,
  views: ComparedViews,
): Promise<boolean> {
  const ignoredColumns = kind === 'table' ? options.computedColumns?.(name) : null;
  if (!ignoredColumns) return false;
  await views.ensure();
  const mentions = { ...noMentions, words: wordsOf(name) };
  const { objects } = await views.askPrimary('objects', { wanted: [], mentions });
  const found = objects.find((object) => object.kind === kind && nameOf(object) === name);
  if (found === undefined) return false;
  const table = { schema: found.schema, name: found.name, ignoredColumns };
  const pause = restBetween(options, views);
  const check = new RowCheck({ views, table, clock: options.clock, isThorough: false, pause });
  const { difference, reason } = await check.run();
  return difference === null && reason === null;
}

/** No view stays open over a rest. */
function restBetween(options: CheckRunOptions, views: ComparedViews): () => Promise<void> {
  const { clock, share, signal } = options;
  const pieceMs = options.scope === undefined ? workMsMax : scopedWorkMsMax;
  let begunMs = clock.monotonicMs();
  return async () => {
    const workedMs = clock.monotonicMs() - begunMs;
    if (share >= 1 || workedMs < pieceMs) return;
    await views.close();
    await clock.delay(workedMs * (1 / share - 1), { signal });
    begunMs = clock.monotonicMs();
  };
}

export function nameOf({ schema, name }: TableName): string {
  return name === '' ? schema : schema === '' ? name : `${schema}.${name}`;
}
