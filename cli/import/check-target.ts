import { storedName } from '../../mysql-bridge/formats/sql/table-names.ts';
import type { ClusterSchemas, SchemaObject } from './cluster-schemas.ts';
import type { SchemaUse } from './core/input-survey.ts';
import type { ImportPlanner } from './core/planner.ts';
import { objectLabel } from './core/statement-target.ts';
import { ImportError } from './errors.ts';
import type { ClaimedSchema, ImportRecord } from './import-record.ts';

/** A schema that the import may write to. */
export interface TargetSchema extends ClaimedSchema {
  /** True if it holds what an unfinished import has left. */
  readonly hasLeftovers: boolean;
}

interface TargetCheck {
  readonly planner: ImportPlanner;
  readonly cluster: ClusterSchemas;
  readonly record: ImportRecord;
  /** True under `lower_case_table_names`. */
  readonly ignoresCase: boolean;
}

/**
 * Compares what the input needs with what the cluster has. An import writes only to schemas without
 * rows, and replaces no object. That protects existing data, and makes a failed import removable.
 */
export async function checkTarget(check: TargetCheck): Promise<readonly TargetSchema[]> {
  const targets: TargetSchema[] = [];
  const taken: string[] = [];
  for (const [name, use] of check.planner.survey.schemas) {
    const objects = await check.cluster.objects(name);
    const leftover = objects === null ? null : await leftoverOf(name, check);
    const before = leftover === null ? objects : leftover.before;
    const target = { name, before, fingerprint: null, hasLeftovers: leftover !== null };
    if (await isTaken(target, use, check)) taken.push(name);
    checkNeeds(target, use, check);
    targets.push(target);
  }
  if (taken.length === 0) return targets;
  const message = `the cluster has tables or programs in ${taken.join(', ')}, and an import neither replaces them nor writes to a schema that has rows. Drop the schema, import another one, or give all files of a schema in one command`;
  throw new ImportError('IMPORT_TARGET_TAKEN', message);
}

/** Null unless an unfinished import has written to the schema, and nobody has used it since. */
async function leftoverOf(
  schema: string,
  { record, cluster }: TargetCheck,
): Promise<ClaimedSchema | null> {
  const claimed = record.schemas.find(({ name }) => name === schema);
  if (claimed === undefined) return null;
  if (claimed.fingerprint === null) return claimed;
  return claimed.fingerprint === (await cluster.fingerprint(schema, claimed.before))
    ? claimed
    : null;
}

async function isTaken(target: TargetSchema, use: SchemaUse, check: TargetCheck): Promise<boolean> {
  const tables = tablesOf(target.before);
  const defined = new Set([...use.defined].map((name) => folded(name, check)));
  if (tables.some(({ name }) => defined.has(folded(name, check)))) return true;
  const isDropped = ({ kind, name }: SchemaObject): boolean =>
    use.isDropped || use.droppedPrograms.has(`${kind} ${name.toLowerCase()}`);
  if (target.before?.some(isDropped)) return true;
  if (target.hasLeftovers) return false;
  for (const { kind, name } of tables)
    if (kind === 'table' && (await check.cluster.hasRows(target.name, name))) return true;
  return false;
}

function checkNeeds(
  { name: schema, before }: TargetSchema,
  use: SchemaUse,
  check: TargetCheck,
): void {
  const { findings } = check.planner;
  if (use.mustBeNew && before !== null)
    findings.refuse(
      `schema ${schema}`,
      'the input creates it, but it already exists; drop it first',
    );
  const existing = tablesOf(before).map(({ name }) => name);
  const known = new Set(existing.map((name) => folded(name, check)));
  for (const [name, location] of use.required) {
    const isOtherCase = [...use.defined].some(
      (one) => one !== name && folded(one, check) === folded(name, check),
    );
    if (known.has(folded(name, check)) || isOtherCase) continue;
    const why = 'the table does not exist at this point; give the file that creates it first';
    findings.refuse(`${objectLabel('table', schema, name)} (${location})`, why);
  }
}

function tablesOf(objects: readonly SchemaObject[] | null): readonly SchemaObject[] {
  return (objects ?? []).filter(({ kind }) => kind === 'table' || kind === 'view');
}

function folded(name: string, { ignoresCase }: TargetCheck): string {
  return storedName(name, ignoresCase);
}
