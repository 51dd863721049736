import { nameOf, type TableName } from '../../../formats/sql/table-sql.ts';
import {
  type ComparedName,
  compareNames,
  contentWeightOf,
  nameKey,
  namesPerRequest,
} from './compared-name.ts';

// The order in which the background check takes the objects. A position in it stays small with any
// number of tables, and stays valid when tables come and go.

export interface PassOrder {
  /** These come first. All others follow in the order of their names. */
  readonly first: readonly TableName[];
  /** The number of finished objects in `first`. */
  readonly firstDone: number;
  /** The last of the others that is done. */
  readonly after: TableName | null;
}

const firstMax = 200;
/** A batch is repeated after a restart. A larger table is a batch of its own, and is continued. */
const batchRowsMax = 100_000;

/** Begins with what the last pass has left `open`, and then with the most recently written. */
export function beginOrder(names: readonly ComparedName[], open: readonly string[]): PassOrder {
  const urgency = (one: ComparedName): number =>
    open.includes(nameOf(one)) ? Number.MAX_SAFE_INTEGER : one.writtenMs;
  const first = names
    .filter((one) => urgency(one) > 0)
    .toSorted((left, right) => urgency(right) - urgency(left))
    .slice(0, firstMax)
    .map(({ schema, name }) => ({ schema, name }));
  return { first, firstDone: 0, after: null };
}

/** What is left to compare of `names`, which are sorted. */
export function remainingNames(
  { first, firstDone, after }: PassOrder,
  names: readonly ComparedName[],
): readonly ComparedName[] {
  const byKey = new Map(names.map((one) => [nameKey(one), one]));
  const early = new Set(first.map(nameKey));
  return [
    ...first.slice(firstDone).flatMap((one) => byKey.get(nameKey(one)) ?? []),
    ...names.filter(
      (one) => !early.has(nameKey(one)) && (after === null || compareNames(one, after) > 0),
    ),
  ];
}

/** The names at the front of `remaining` that are compared together. */
export function nextBatch(remaining: readonly ComparedName[]): readonly ComparedName[] {
  let rows = 0;
  const candidates = remaining.slice(0, namesPerRequest);
  const end = candidates.findIndex((one) => {
    rows += contentWeightOf(one);
    return rows > batchRowsMax;
  });
  return end === -1 ? candidates : candidates.slice(0, Math.max(1, end));
}

/** The order once everything up to this name is done. */
export function orderAfter(order: PassOrder, { schema, name }: TableName): PassOrder {
  const at = order.first.findIndex((one) => one.schema === schema && one.name === name);
  if (at !== -1) return { ...order, firstDone: at + 1 };
  return { ...order, firstDone: order.first.length, after: { schema, name } };
}
