import { escape as quote } from 'mysql2/promise';
import { counted } from '../../../base/counted.ts';
import { definitionDifference } from '../core/definition-facts.ts';
import { FindingList, type ImportFinding } from '../core/findings.ts';
import { type DetailedDefinition, labelOf } from '../core/stored-definition.ts';
import type { Snapshot } from '../snapshot/open-snapshot.ts';
import { TableChangedError, unlockDefinitions } from '../snapshot/table-ranges.ts';
import { asProxied } from '../through-proxy.ts';
import { compareRows } from './compare-rows.ts';

export interface SnapshotPair {
  readonly source: Snapshot;
  readonly cluster: Snapshot;
  /** The objects that are not compared, by labels such as `table shop.orders`. */
  readonly skipped?: ReadonlySet<string>;
  /** The row counts of tables found equal. Those in it are not read, and further ones are added. */
  readonly equalRows?: Map<string, number>;
  /** The share is an estimate, and stays below 1. */
  readonly onProgress?: (share: number, rows: number) => void;
  readonly signal?: AbortSignal;
}

export interface SnapshotComparison {
  readonly differences: readonly ImportFinding[];
  /** The tables that were altered after the snapshots began. New snapshots can compare them. */
  readonly undecided: readonly string[];
  /** What was found equal, as lines for the user. */
  readonly evidence: readonly string[];
  readonly rows: number;
}

type DefinitionPair = readonly [source: DetailedDefinition, copy: DetailedDefinition];

/** Compares definitions and values. Rejects with an ImportError if a connection is lost. */
export async function compareSnapshots(pair: SnapshotPair): Promise<SnapshotComparison> {
  const { source, cluster, skipped, equalRows, onProgress, signal } = pair;
  const findings = new FindingList();
  const objects = source.definitions.filter((one) => !skipped?.has(labelOf(one)));
  const equal = equalDefinitions(pair, findings);
  const estimate = await estimatedRows(source);
  const undecided: string[] = [];
  const untyped = new Set<string>();
  let rows = 0;
  const hasEqualRows = async ([table, copy]: DefinitionPair): Promise<boolean> => {
    const before = rows;
    rows += equalRows?.get(labelOf(table)) ?? 0;
    if (equalRows?.has(labelOf(table))) return true;
    const sides = [
      { ...source, table },
      { ...cluster, table: copy },
    ] as const;
    for await (const range of compareRows(...sides)) {
      signal?.throwIfAborted();
      rows += range.rows;
      onProgress?.(Math.min(0.99, rows / estimate), rows);
      if (!range.hasAllTypes) untyped.add(labelOf(table));
      if (range.difference === null) continue;
      findings.refuse(labelOf(table), range.difference + engineRemark(table));
      return false;
    }
    if (!untyped.has(labelOf(table))) equalRows?.set(labelOf(table), rows - before);
    return true;
  };
  let equalTables = 0;
  for (const tables of equal.filter(([{ kind }]) => kind === 'table')) {
    try {
      if (await hasEqualRows(tables)) equalTables += 1;
    } catch (thrown) {
      if (!(thrown instanceof TableChangedError)) throw thrown;
      undecided.push(labelOf(tables[0]));
    } finally {
      await Promise.all([unlockDefinitions(source.session), unlockDefinitions(cluster.session)]);
    }
  }
  const tableCount = objects.filter(({ kind }) => kind === 'table').length;
  const evidence = [
    `the definitions of ${equal.length} of ${counted(objects.length, 'object')} equal those at the source`,
    `the checksums of ${equalTables} of ${counted(tableCount, 'table')} equal those at the source`,
    ...[...untyped].map(
      (what) =>
        `in ${what}, the source cannot report the types of all JSON values, so some were copied and compared as text`,
    ),
  ];
  return { differences: findings.all, undecided, evidence, rows };
}

function equalDefinitions(
  { source, cluster, skipped }: SnapshotPair,
  findings: FindingList,
): readonly DefinitionPair[] {
  const findCopy = definitionFinder(cluster);
  const unmatched = new Set(cluster.definitions);
  const equal: DefinitionPair[] = [];
  for (const definition of source.definitions) {
    const what = labelOf(definition);
    const copy = findCopy(what);
    if (copy !== undefined) unmatched.delete(copy);
    if (skipped?.has(what)) continue;
    const { isMariaDb } = source.session;
    const difference =
      copy &&
      definitionDifference(definition, copy, isMariaDb) &&
      definitionDifference(asProxied(definition), copy, isMariaDb);
    if (copy !== undefined && difference === null) equal.push([definition, copy]);
    else findings.refuse(what, difference ?? 'exists at the source, but not in the cluster');
  }
  for (const what of [...unmatched].map(labelOf))
    if (!skipped?.has(what)) findings.refuse(what, 'exists in the cluster, but not at the source');
  return equal;
}

/** Finds objects by label. A server with `lower_case_table_names` stores names in lower case. */
export function definitionFinder({
  definitions,
}: Snapshot): (what: string) => DetailedDefinition | undefined {
  const exact = new Map(definitions.map((one) => [labelOf(one), one]));
  const folded = new Map(definitions.map((one) => [labelOf(one).toLowerCase(), one]));
  return (what) => exact.get(what) ?? folded.get(what.toLowerCase());
}

async function estimatedRows({ session, schemas }: Snapshot): Promise<number> {
  const [row] = await session.ask(
    `SELECT SUM(table_rows) AS total FROM information_schema.tables WHERE table_schema IN (${quote(['', ...schemas])})`,
  );
  await unlockDefinitions(session);
  return Math.max(1, Number(row?.['total'] ?? 0));
}

function engineRemark({ properties: { engine } }: DetailedDefinition): string {
  if (engine === 'InnoDB') return '';
  return `; ${engine} has no snapshots, so stop writing to the table, or convert it to InnoDB at the source`;
}
