import type { HistoryValue, Operation, Outcome } from '../../../../cli/check-history/history.ts';
import type { Consistency } from '../../../../cli/check-history/list-append/consistency.ts';
import { createListAppendModel } from '../../../../cli/check-history/list-append/list-append-model.ts';
import type { Anomaly, CheckLimits, Verdict } from '../../../../cli/check-history/verdict.ts';

export const unlimited: CheckLimits = {
  memoryBytesMax: Number.MAX_SAFE_INTEGER,
  stepsMax: Number.MAX_SAFE_INTEGER,
};

/** A transaction in short: `ax1` appends 1 to x, `rx1,2` reads x as [1 2], `ry` reads y as nil. */
export interface TransactionSketch {
  readonly steps: string;
  readonly outcome?: Outcome;
  /** The call and the end. By default all transactions overlap, and an `info` never ends. */
  readonly from?: number;
  readonly to?: number;
}

/** Transactions that all overlap, so that real time tells nothing. */
export function concurrent(...sketches: readonly (string | TransactionSketch)[]): Operation[] {
  return sketches.map((one, index) =>
    operationOf(typeof one === 'string' ? { steps: one } : one, index, sketches.length),
  );
}

/** Transactions that run one at a time. */
export function inTurn(...sketches: readonly (string | TransactionSketch)[]): Operation[] {
  return sketches.map((one, index) => {
    const { steps, outcome = 'ok' } = typeof one === 'string' ? { steps: one } : one;
    return operationOf(
      { steps, outcome, from: index * 2, to: index * 2 + 1 },
      index,
      sketches.length,
    );
  });
}

function operationOf(sketches: TransactionSketch, index: number, count: number): Operation {
  const { steps, outcome = 'ok', from = index } = sketches;
  const to = sketches.to ?? (outcome === 'info' ? Number.POSITIVE_INFINITY : count + index);
  const parsed = steps.split(' ').filter(Boolean).map(stepOf);
  const asked = parsed.map(([f, key, value]): HistoryValue => [f, key, f === 'r' ? null : value]);
  return {
    index,
    process: index,
    f: 'txn',
    input: asked,
    output: outcome === 'ok' ? parsed : null,
    outcome,
    callAt: from,
    endAt: to,
    callNanos: null,
    endNanos: null,
    callLine: from + 1,
    endLine: Number.isFinite(to) ? to + 1 : null,
  };
}

function stepOf(text: string): readonly [string, string, HistoryValue] {
  const [, f, key = '', rest = ''] = /^([ar])([a-z])([\d,]*)$/.exec(text) ?? [];
  if (f === 'a') return ['append', key, Number(rest)];
  if (f === 'r') return ['r', key, rest === '' ? null : rest.split(',').map(Number)];
  throw new Error(`no step: ${text}`);
}

export function check(operations: readonly Operation[], consistency: Consistency): Verdict {
  return createListAppendModel({ consistency }).check(operations, unlimited);
}

/** The names of the anomalies found, worst first. */
export function namesOf(operations: readonly Operation[], consistency: Consistency): string[] {
  const verdict = check(operations, consistency);
  return verdict.kind === 'invalid' ? verdict.anomalies.map(({ name }) => name) : [];
}

export function anomalyOf(
  operations: readonly Operation[],
  consistency: Consistency,
  name: string,
): Anomaly {
  const verdict = check(operations, consistency);
  const found =
    verdict.kind === 'invalid' ? verdict.anomalies.find((one) => one.name === name) : undefined;
  if (found === undefined) throw new Error(`${name} was not found: ${JSON.stringify(verdict)}`);
  return found;
}
