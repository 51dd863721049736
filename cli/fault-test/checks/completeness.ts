import type { Check } from './check.ts';
import { simpleCheck } from './check.ts';
import type { SeenFault } from './faults.ts';
import type { EndedOperation } from './operation-times.ts';
import { secondsText } from './operation-times.ts';

// A run without operations or without faults would pass every other check (HAZARDS C11).

/** How many faults the plan had, and how many of them were left out because the time was over. */
export interface FaultSchedule {
  readonly planned: number;
  readonly leftOut: number;
}

export interface CompletenessInput {
  readonly operations: readonly EndedOperation[];
  readonly faults: readonly SeenFault[];
  /** Null if the run was not meant to cause faults. */
  readonly schedule: FaultSchedule | null;
  /** The rate that was requested of each workload. */
  readonly workloadRates: ReadonlyMap<string, number>;
}

const shownMax = 10;

/** Every workload had a successful operation, and `faultShare` of the planned faults happened. */
export function completenessChecks(input: CompletenessInput, faultShare = 1): readonly Check[] {
  const byWorkload = Map.groupBy(input.operations, ({ workload }) => workload);
  const names = [...input.workloadRates.keys()];
  const idle = names.filter((name) => countOk(byWorkload.get(name) ?? []) === 0);
  return [
    simpleCheck({
      group: 'non-vacuity',
      name: 'each workload',
      summary: `${names.length - idle.length} of ${names.length} had successful operations`,
      violations: idle.map((name) => `no operation of ${name} succeeded`),
    }),
    ...(input.schedule === null ? [] : [confirmationCheck(input, faultShare)]),
  ];
}

export function confirmationCheck(
  { faults, schedule }: CompletenessInput,
  faultShare: number,
): Check {
  const violations = faults.flatMap((fault) => {
    const label = `${fault.name} at ${secondsText(fault.beginMs)}`;
    return [
      ...fault.unconfirmed.map((reason) => `${label}: ${reason}`),
      ...(fault.endMs === null ? [`${label} was not seen to end`] : []),
    ];
  });
  violations.unshift(...missingFaults(faults.length, schedule, faultShare));
  const leftOut = schedule?.leftOut ?? 0;
  const late = leftOut === 0 ? '' : `; ${leftOut} more were left out, as the time was over`;
  return simpleCheck({
    group: 'non-vacuity',
    name: 'faults confirmed',
    summary:
      faults.length === 0
        ? 'no fault'
        : `${faults.filter(isConfirmed).length} of ${faults.length} faults were seen to take effect and to end${late}`,
    violations: shortened(violations),
    counts: { faults: faults.length },
  });
}

function missingFaults(
  happened: number,
  schedule: FaultSchedule | null,
  faultShare: number,
): readonly string[] {
  if (schedule === null) return [];
  const { planned, leftOut } = schedule;
  if (planned === 0) return ['faults were asked for, and the plan had none'];
  if (happened !== planned - leftOut) {
    return [`${happened} faults happened of ${planned - leftOut} for which there was time`];
  }
  if (happened >= planned * faultShare) return [];
  return [
    `there was time for ${happened} of ${planned} faults in the plan; needed: ${percent(faultShare)}`,
  ];
}

function isConfirmed({ unconfirmed, endMs }: SeenFault): boolean {
  return unconfirmed.length === 0 && endMs !== null;
}

export function countOk(operations: readonly EndedOperation[]): number {
  return operations.reduce((sum, { outcome }) => sum + Number(outcome === 'ok'), 0);
}

export function shortened(violations: readonly string[]): readonly string[] {
  if (violations.length <= shownMax) return violations;
  return [...violations.slice(0, shownMax), `and ${violations.length - shownMax} more`];
}

export function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
