import type { SeenFault } from '../../../cli/fault-test/checks/faults.ts';
import { serviceMs } from './minima.ts';

// Computes the time windows of a run in which availability is checked. Times are in milliseconds
// since the run's origin.

export type WindowKind = 'calm' | 'before' | 'during' | 'after';

export interface FaultWindow {
  readonly kind: WindowKind;
  /** A description for the report. */
  readonly what: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface WindowInput {
  readonly faults: readonly SeenFault[];
  /** The load ran from `startedMs` to `stoppedMs`. */
  readonly startedMs: number;
  readonly stoppedMs: number;
}

/** The time for an election, a promotion and the reconnection of clients. */
const failoverMs = 15_000;
/**
 * A fault waits for both service and a leader. On a busy machine an election may come between the
 * two, so the window before a fault is long.
 */
const beforeMs = 20_000;

/**
 * Calm windows lie before the first fault and after the last. Each fault has a window just before
 * it, one during it if a majority stays intact, and one after it that lasts until the next fault.
 * Overlapping faults share their windows before and after. So do faults that were planned to
 * overlap, if the gap between them is too short to measure service.
 */
export function faultWindows({
  faults,
  startedMs,
  stoppedMs,
}: WindowInput): readonly FaultWindow[] {
  const firstMs = Math.min(stoppedMs, ...faults.map(({ beginMs }) => beginMs));
  const calm = { kind: 'calm', fromMs: startedMs, toMs: firstMs } as const;
  if (faults.length === 0) return [{ ...calm, what: 'without a fault' }];
  const lastMs = Math.max(...faults.map((fault) => endOf(fault, stoppedMs)));
  // In a short run, the last failover gets at most half of the remaining time.
  const recoveredMs = lastMs + Math.min(failoverMs, (stoppedMs - lastMs) / 2);
  return [
    { ...calm, what: 'before the first fault' },
    ...faults.flatMap((fault) => windowsOf(fault, { faults, startedMs, stoppedMs })),
    { kind: 'calm', what: 'after the last fault', fromMs: recoveredMs, toMs: stoppedMs },
  ];
}

function windowsOf(fault: SeenFault, input: WindowInput): readonly FaultWindow[] {
  const { faults, startedMs, stoppedMs } = input;
  const { beginMs } = fault;
  const endMs = endOf(fault, stoppedMs);
  const others = faults.filter((other) => other !== fault);
  const isBesideBegin = others.some(
    (other) => other.beginMs <= beginMs && endOf(other, stoppedMs) + serviceMs > beginMs,
  );
  const isBesideEnd = others.some(
    (other) => other.beginMs < endMs + serviceMs && endOf(other, stoppedMs) > endMs,
  );
  const label = `${fault.name} at ${(beginMs / 1000).toFixed(1)} s`;
  const nextMs = Math.min(stoppedMs, ...others.map((o) => o.beginMs).filter((at) => at > endMs));
  const windows: FaultWindow[] = [];
  const ends = others.map((other) => endOf(other, stoppedMs)).filter((at) => at <= beginMs);
  const beforeFromMs = Math.max(startedMs, beginMs - beforeMs, ...ends);
  if (!isBesideBegin) {
    windows.push({ kind: 'before', what: `before ${label}`, fromMs: beforeFromMs, toMs: beginMs });
  }
  if (fault.isMajorityWhole) {
    windows.push({ kind: 'during', what: `during ${label}`, fromMs: beginMs, toMs: endMs });
  }
  if (!isBesideEnd) {
    windows.push({ kind: 'after', what: `after ${label}`, fromMs: endMs, toMs: nextMs });
  }
  return windows;
}

function endOf({ endMs }: SeenFault, stoppedMs: number): number {
  return endMs ?? stoppedMs;
}
