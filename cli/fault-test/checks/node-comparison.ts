import { messageOf } from '../../../base/errors.ts';
import type { CheckReport } from '../../../mysql-bridge/consistency/compare/check-report.ts';
import { requestCheck } from '../../check/request-check.ts';
import { type Check, simpleCheck } from './check.ts';

/** Runs `binraft check`, which compares the tables, definitions and accounts of all nodes. */
export async function checkComparison(admin: {
  readonly host: string;
  readonly port: number;
  readonly authorization: string;
}): Promise<Check> {
  try {
    return comparisonCheck(await requestCheck(admin, [], () => undefined));
  } catch (thrown) {
    return named('no answer', [messageOf(thrown)]);
  }
}

/** An object that was not compared counts as a violation, because it may differ. */
export function comparisonCheck(report: CheckReport): Check {
  const rows = report.tables.reduce((sum, table) => sum + table.rows, 0);
  const summary = `${report.tables.length} tables with ${rows} rows on ${report.nodes.join(', ')}`;
  const violations = [
    ...report.differences.map(
      ({ kind, name, what, odd, keys }) =>
        `${kind} ${name} differs in its ${what}${odd.length === 0 ? '' : ` on ${odd.join(', ')}`}${keys === null ? '' : `, keys ${keys}`}`,
    ),
    ...report.notCompared.map(
      ({ name, node, reason }) =>
        `not compared: ${[name, node].filter((part) => part !== null).join(' on ')}: ${reason}`,
    ),
  ];
  if (report.outcome !== 'equal' && violations.length === 0) violations.push(report.outcome);
  return named(summary, violations);
}

function named(summary: string, violations: readonly string[]): Check {
  return simpleCheck({ group: 'convergence', name: 'binraft check', summary, violations });
}
