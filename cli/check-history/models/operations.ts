import { HistoryOperationError } from '../errors.ts';
import type { HistoryValue, Operation, Outcome } from '../history.ts';
import { formatValue, isArray } from '../values.ts';
import type { Anomaly } from '../verdict.ts';

/** Further anomalies of one kind are only counted. */
const anomaliesShownMax = 20;

/** Refuses operations that a model does not know, instead of calling their history valid. */
export function requireKnown(
  operations: readonly Operation[],
  model: string,
  known: readonly string[],
): void {
  const unknown = operations.find((operation) => !known.includes(operation.f));
  if (unknown === undefined) return;
  const names = known.map((name) => `"${name}"`).join(', ');
  throw new HistoryOperationError(unknown, `the model ${model} knows ${names} and no other`);
}

/** Returns the output of a successful read, which must be a collection. */
export function collectionRead(read: Operation): readonly HistoryValue[] {
  if (isArray(read.output)) return read.output;
  const seen = formatValue(read.output, 60);
  throw new HistoryOperationError(read, `a read of a set gives a collection, not ${seen}`);
}

/** How many operations there are, and how they ended. */
export function outcomeCounts(operations: readonly Operation[]): Map<string, number> {
  const count = (outcome: Outcome): number =>
    operations.reduce((sum, operation) => sum + (operation.outcome === outcome ? 1 : 0), 0);
  return new Map([
    ['operations', operations.length],
    ['ok', count('ok')],
    ['failed', count('fail')],
    ['unknown', count('info')],
  ]);
}

/** Counts anomalies by name, and keeps the first few of each for the report. */
export class AnomalyList {
  readonly #shown: Anomaly[] = [];
  readonly #counts = new Map<string, number>();

  add(name: string, explain: () => Omit<Anomaly, 'name' | 'steps'>): void {
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    if (count <= anomaliesShownMax) this.#shown.push({ name, steps: [], ...explain() });
  }

  get shown(): readonly Anomaly[] {
    return this.#shown;
  }

  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  get isEmpty(): boolean {
    return this.#shown.length === 0;
  }
}

/** `read of 3 by process 2 (line 17)`. */
export function mention(operation: Operation, value: HistoryValue = operation.input): string {
  return `${operation.f} ${formatValue(value, 60)} by process ${operation.process} (line ${operation.callLine})`;
}
