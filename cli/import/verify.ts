import { counted } from '../../base/counted.ts';
import { ClusterSchemas } from './cluster-schemas.ts';
import { compareSnapshots, definitionFinder } from './compare/compare-snapshots.ts';
import { declaredDifference } from './core/declared-facts.ts';
import type { FindingList } from './core/findings.ts';
import type { ImportPlanner } from './core/planner.ts';
import { objectLabel } from './core/statement-target.ts';
import { ImportError } from './errors.ts';
import type { ImportContext, ImportPlan } from './import-plan.ts';
import { openClusterSnapshot, type Snapshot } from './snapshot/open-snapshot.ts';

// After loading, the cluster is compared with the source. Differences become findings, and the
// functions return lines that say what was verified.

const attemptsMax = 5;

/** The objects that could not be imported, and those that the cluster had before the import. */
export function uncomparedObjects(
  { schemas }: ImportPlan,
  findings: FindingList,
): ReadonlySet<string> {
  return new Set([
    ...findings.all.flatMap(({ kind, what }) => (kind === 'missing' ? what : [])),
    ...schemas.flatMap(({ name: schema, before }) =>
      (before ?? []).map(({ kind, name }) => objectLabel(kind, schema, name)),
    ),
  ]);
}

/** `rows` has the number of rows in the INSERT statements of each table. */
export async function compareWithDump(
  {
    planner,
    rows,
  }: { readonly planner: ImportPlanner; readonly rows: ReadonlyMap<string, number> },
  plan: ImportPlan,
  context: ImportContext,
): Promise<readonly string[]> {
  const { survey, findings } = planner;
  const skipped = uncomparedObjects(plan, findings);
  const found = await new ClusterSchemas(context.session).countRows(namesOf(plan));
  // A server with lower_case_table_names stores names in lower case.
  const folded = new Map([...found].map(([what, count]) => [what.toLowerCase(), count]));
  for (const what of survey.objects.difference(skipped)) {
    const count = found.get(what) ?? folded.get(what.toLowerCase());
    const expected = rows.get(what) ?? 0;
    if (count === undefined) findings.refuse(what, 'is in the dump, but not in the cluster');
    else if (count !== expected)
      findings.refuse(what, `has ${count} rows in the cluster, and ${expected} in the dump`);
  }
  const findCopy = await withClusterSnapshot(plan, context, definitionFinder);
  for (const [what, declared] of survey.declared) {
    const copy = findCopy(what);
    const why = copy && declaredDifference(declared, copy);
    // CREATE DATABASE IF NOT EXISTS leaves a schema as the user has prepared it.
    if (why) findings.add({ kind: copy.kind === 'schema' ? 'note' : 'missing', what, why });
  }
  return [
    `the cluster has the dump's ${counted(survey.objects.size, 'object')}, and each table has the dump's number of rows`,
    "tables and columns have the dump's character sets and collations",
  ];
}

export interface CopiedSnapshot {
  readonly source: Snapshot;
  readonly findings: FindingList;
  /** The labels of the tables that the source has written to since the snapshot began. */
  writtenTables(): Promise<readonly string[]>;
}

/** Compares the cluster with the snapshot that was copied. */
export async function compareWithServer(
  { source, findings, writtenTables }: CopiedSnapshot,
  plan: ImportPlan,
  context: ImportContext,
): Promise<readonly string[]> {
  const skipped = uncomparedObjects(plan, findings);
  const onProgress = (share: number, rows: number): void =>
    context.terminal.progress('comparing', share, `  ${counted(rows, 'row')}`);
  const { differences, undecided, evidence } = await withClusterSnapshot(plan, context, (cluster) =>
    compareSnapshots({ source, cluster, skipped, onProgress }),
  );
  for (const difference of differences) findings.add(difference);
  for (const what of undecided)
    findings.refuse(
      what,
      'altered during the import, so it was not compared; pause schema changes',
    );
  for (const what of await writtenTables())
    findings.note(what, 'changed at the source during the import; --follow brings such changes');
  return evidence;
}

/** A failover ends a snapshot. The import has stopped writing, so a new one has the same rows. */
async function withClusterSnapshot<Result>(
  plan: ImportPlan,
  { target, session }: ImportContext,
  act: (cluster: Snapshot) => Result | Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      using cluster = await openClusterSnapshot(target, namesOf(plan));
      return await act(cluster);
    } catch (thrown) {
      const isInterrupted = thrown instanceof ImportError && thrown.code === 'IMPORT_INTERRUPTED';
      if (!isInterrupted || attempt === attemptsMax) throw thrown;
      // This session waits until the cluster has a primary again.
      await session.run('DO 0');
    }
  }
}

function namesOf({ schemas }: ImportPlan): readonly string[] {
  return schemas.map(({ name }) => name);
}
