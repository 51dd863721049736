import { type Check, simpleCheck } from '../../../cli/fault-test/checks/check.ts';
import type { CompletenessInput } from '../../../cli/fault-test/checks/completeness.ts';
import {
  confirmationCheck,
  countOk,
  percent,
  shortened,
} from '../../../cli/fault-test/checks/completeness.ts';
import type { EndedOperation } from '../../../cli/fault-test/checks/operation-times.ts';
import { firstAtLeast, secondsText } from '../../../cli/fault-test/checks/operation-times.ts';
import { type FaultWindow, faultWindows } from './fault-windows.ts';
import { isEnough, type Minima, type Rates, serviceMs, serviceWithinMs } from './minima.ts';

export interface VacuityInput extends CompletenessInput {
  /** The load ran from 0 to this time. */
  readonly stoppedMs: number;
  readonly minima: Minima;
}

/** A window with its mean rates. */
export interface RatedWindow extends FaultWindow, Rates {
  /** The time from the window's start until service had been sustained; null if it never was. */
  readonly servedAfterMs: number | null;
}

const serviceKinds = ['before', 'during', 'after'] as const;
const stepMs = 250;

/**
 * Checks that the run was meaningful: operations succeeded before, during and after faults, and
 * every fault took effect.
 */
export function vacuityChecks(
  input: VacuityInput,
  windows: readonly RatedWindow[] = ratedWindows(input),
): readonly Check[] {
  const hasFaults = input.schedule !== null;
  return [
    shareCheck(input),
    workloadCheck(input),
    calmCheck(input, windows),
    ...(hasFaults ? serviceKinds.map((kind) => serviceCheck(input, windows, kind)) : []),
    confirmationCheck(input, input.minima.faultShare),
  ];
}

/** Measures the rates in each window in which service is checked. */
export function ratedWindows({
  operations,
  faults,
  stoppedMs,
  minima,
}: Pick<VacuityInput, 'operations' | 'faults' | 'stoppedMs' | 'minima'>): readonly RatedWindow[] {
  // Client processes take a while to start.
  const startedMs = operations.reduce(
    (earliest, { endMs }) => Math.min(earliest, endMs),
    stoppedMs,
  );
  const all = okTimes(operations);
  const writes = okTimes(operations.filter(({ isWrite }) => isWrite));
  const ratesIn = (fromMs: number, toMs: number): Rates => ({
    okPerSecond: ratePerSecond(all, fromMs, toMs),
    writesPerSecond: ratePerSecond(writes, fromMs, toMs),
  });
  return faultWindows({ faults, startedMs, stoppedMs }).map((window) => {
    const { fromMs, toMs } = window;
    let servedMs = fromMs + serviceMs;
    while (servedMs <= toMs && !isEnough(ratesIn(servedMs - serviceMs, servedMs), minima.service)) {
      servedMs += stepMs;
    }
    const servedAfterMs = servedMs <= toMs ? servedMs - fromMs : null;
    return { ...window, ...ratesIn(fromMs, toMs), servedAfterMs };
  });
}

function shareCheck({ operations, minima }: VacuityInput): Check {
  const ok = countOk(operations);
  const share = operations.length === 0 ? 0 : ok / operations.length;
  const found = `${percent(share)} of ${operations.length} operations ended well`;
  return simpleCheck({
    group: 'non-vacuity',
    name: 'share of ok',
    summary: `${found}; needed: ${percent(minima.okShare)}`,
    violations: share >= minima.okShare ? [] : [`${found}, ${percent(minima.okShare)} are needed`],
    counts: { operations: operations.length, ok },
  });
}

/** Checks each workload separately, so that the others cannot hide a stalled one. */
function workloadCheck({ operations, stoppedMs, workloadRates, minima }: VacuityInput): Check {
  const byWorkload = Map.groupBy(operations, ({ workload }) => workload);
  const lastedSeconds = Math.max(1, stoppedMs) / 1000;
  const shares = [...workloadRates].map(([workload, asked]) => {
    const ok = countOk(byWorkload.get(workload) ?? []);
    return { workload, ok, share: ok / lastedSeconds / asked };
  });
  const [lowest] = shares.toSorted((one, other) => one.share - other.share);
  const needed = `${percent(minima.workloadShare)} of the rate each was asked for`;
  return simpleCheck({
    group: 'non-vacuity',
    name: 'each workload',
    summary:
      lowest === undefined
        ? 'no workload'
        : `at least ${percent(lowest.share)} (${lowest.workload}); needed: ${needed}`,
    violations:
      lowest === undefined
        ? ['there was no workload']
        : shares
            .filter(({ share }) => share < minima.workloadShare)
            .map(
              ({ workload, ok, share }) =>
                `${ok} operations of ${workload} ended well, ${percent(share)} of what was asked for; ${needed} is needed`,
            ),
  });
}

function calmCheck({ minima }: VacuityInput, all: readonly RatedWindow[]): Check {
  const windows = all.filter(({ kind }) => kind === 'calm');
  return simpleCheck({
    group: 'non-vacuity',
    name: 'rate in calm',
    summary: `${windows.map((one) => `${ratesText(one)} ${one.what}`).join(', ')}; needed: ${ratesText(minima.calm)}`,
    violations: windows.flatMap((one) => tooLittle(one, minima.calm)),
  });
}

function tooLittle(window: RatedWindow, needed: Rates): readonly string[] {
  const { what, fromMs, toMs } = window;
  if (toMs - fromMs < serviceMs) {
    return [`only ${secondsText(toMs - fromMs)} ${what}: too short for a rate`];
  }
  if (isEnough(window, needed)) return [];
  return [`${ratesText(window)} ${what}; needed: ${ratesText(needed)}`];
}

/**
 * Service is required before each fault, or the fault would disturb nothing. It must resume after
 * the fault, and during it if a majority stays intact. The check reports how long that took.
 */
function serviceCheck(
  { minima, schedule }: VacuityInput,
  all: readonly RatedWindow[],
  kind: 'before' | 'during' | 'after',
): Check {
  const windows = all.filter((window) => window.kind === kind);
  const needed = `${ratesText(minima.service)} for ${secondsText(serviceMs)} on end, within ${secondsText(serviceWithinMs)}`;
  const violations = windows.flatMap(({ what, servedAfterMs, ...rates }) =>
    servedAfterMs !== null && servedAfterMs - serviceMs <= serviceWithinMs
      ? []
      : [`no service ${what}: ${ratesText(rates)}; needed: ${needed}`],
  );
  // Not every fault leaves a majority intact.
  if (windows.length === 0 && kind !== 'during' && schedule?.planned !== 0) {
    violations.push(`there was no time ${kind} a fault`);
  }
  const longestMs = Math.max(0, ...windows.map(({ servedAfterMs }) => servedAfterMs ?? 0));
  return simpleCheck({
    group: 'non-vacuity',
    name: `service ${kind} faults`,
    summary: `${windows.length} times, seen after ${secondsText(longestMs)} at most; needed: ${needed}`,
    violations: shortened(violations),
  });
}

function ratesText({ okPerSecond, writesPerSecond }: Rates): string {
  return `${okPerSecond.toFixed(1)} ops/s (${writesPerSecond.toFixed(1)} writes)`;
}

/** The end times of the successful operations, in ascending order. */
function okTimes(operations: readonly EndedOperation[]): readonly number[] {
  return operations
    .filter(({ outcome }) => outcome === 'ok')
    .map(({ endMs }) => endMs)
    .sort((one, other) => one - other);
}

/** The number of times per second that lie in the interval. */
function ratePerSecond(ascending: readonly number[], fromMs: number, toMs: number): number {
  const count = firstAtLeast(ascending, toMs) - firstAtLeast(ascending, fromMs);
  return (count * 1000) / Math.max(1, toMs - fromMs);
}
