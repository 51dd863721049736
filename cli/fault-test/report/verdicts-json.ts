import { plain } from '../../check-history/report/json-report.ts';
import type { CheckedRun } from '../checks/check-run.ts';
import { verdictOf } from '../checks/verdict.ts';
import { summaryOf } from './summary.ts';

/** The verdicts for a program. Times are milliseconds since the origin of the histories. */
export function verdictsJson(run: CheckedRun, about: object, more: object = {}): string {
  const checks = run.checks.map(({ anomalies, ...check }) => ({
    ...check,
    anomalies: anomalies.map(({ name, explanation, operations, steps }) => ({
      name,
      explanation,
      steps,
      operations: operations.map(({ process, f, outcome, input, output, callNanos, endNanos }) => ({
        process,
        f,
        outcome,
        input: plain(input),
        output: plain(output),
        callNanos,
        endNanos,
      })),
    })),
  }));
  const { faults, failovers } = run;
  return `${JSON.stringify({ about, ...verdictOf(run), summary: summaryOf(run), checks, faults, failovers, ...more }, null, 2)}\n`;
}
