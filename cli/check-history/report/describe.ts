import type { HistoryValue, Operation } from '../history.ts';
import { formatValue, isArray } from '../values.ts';

/** A short text for an operation: `read → 3`, `write 3`, `txn [[append 1 2]]`. */
export function describe(operation: Operation, charactersMax: number = 100): string {
  const { f, input, output, outcome } = operation;
  const half = Math.max(10, charactersMax);
  const asked = isEmpty(input) ? f : `${f} ${formatValue(input, half)}`;
  if (outcome !== 'ok' || isEmpty(output) || sameText(input, output)) {
    return f === 'read' && outcome === 'ok' ? `${asked} → ${formatValue(output, half)}` : asked;
  }
  // A transaction's output repeats its input, with the reads filled in.
  const isRepeated = isArray(input) && isArray(output) && input.length === output.length;
  return `${isRepeated ? f : asked} → ${formatValue(output, half)}`;
}

/** The line numbers of an operation's call and end. */
export function lines({ callLine, endLine }: Operation): string {
  return endLine === null ? `${callLine}–` : `${callLine}–${endLine}`;
}

function isEmpty(value: HistoryValue): boolean {
  return value === null;
}

function sameText(one: HistoryValue, other: HistoryValue): boolean {
  return formatValue(one, 500) === formatValue(other, 500);
}
