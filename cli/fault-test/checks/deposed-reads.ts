import type { FaultEvent } from '../nemesis/site.ts';
import { type Check, simpleCheck } from './check.ts';

/** The reads that faults have sent to a deposed primary. There is no check if no fault did. */
export function checkDeposedReads(events: readonly FaultEvent[]): readonly Check[] {
  if (events.every(({ staleReads }) => staleReads === undefined)) return [];
  const violations = events.flatMap(({ fault, staleReads = 0 }) =>
    Array<string>(staleReads).fill(`in fault ${fault}, a read missed a write of the new primary`),
  );
  const check = simpleCheck({
    group: 'history',
    name: 'deposed primary',
    summary: `${violations.length} reads on a deposed primary returned old data`,
    violations,
  });
  const anomalies = violations.map((explanation) => ({
    name: 'stale-read',
    explanation,
    operations: [],
    steps: [],
  }));
  return [{ ...check, anomalies }];
}
