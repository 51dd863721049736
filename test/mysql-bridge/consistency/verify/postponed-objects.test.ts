import { expect, test } from 'vitest';
import { keptChanging } from '../../../../mysql-bridge/consistency/compare/changed-since.ts';
import type { CheckReport } from '../../../../mysql-bridge/consistency/compare/check-report.ts';
import { scopeOf } from '../../../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import { PostponedObjects } from '../../../../mysql-bridge/consistency/verify/postponed-objects.ts';
import {
  mergeRuns,
  type StatementRun,
} from '../../../../mysql-bridge/consistency/verify/statement-log.ts';

function statement(index: number, text: string): StatementRun {
  const scope = scopeOf({ schema: 'shop', text, hasUndecoded: false, isCut: false });
  return { first: index, last: index, count: 1, scope, effects: [], hasDecision: false, seenMs: 0 };
}

/** A round at this second, which cannot compare shop.copy for this reason if it includes it. */
function round(postponed: PostponedObjects, second: number, reason: string | null): boolean {
  const nowMs = 1000 * second;
  const text = second === 0 ? 'CREATE TABLE copy (id INT)' : 'ALTER TABLE other CHANGE c c INT';
  const due = postponed.dueAt(nowMs);
  const resumed = [...due, statement(10 + second, text)];
  const isTried = second === 0 || due.length > 0;
  const notCompared = isTried && reason !== null ? [{ name: 'shop.copy', node: null, reason }] : [];
  const statements = mergeRuns(resumed) ?? expect.unreachable();
  const report = { differences: [], notCompared } as unknown as CheckReport;
  postponed.update(report, { after: 9 + second, statements, resumed, later: [], nowMs });
  return isTried;
}

test.for([
  [keptChanging, 1000, false],
  ['Lock wait timeout exceeded', 9, true],
] as const)(
  'an object stays unverified through all later rounds: %s',
  ([reason, tries, isLasting]) => {
    const postponed = new PostponedObjects();

    const tried = Array.from({ length: 1000 }, (_, second) => round(postponed, second, reason));

    expect(tried.filter(Boolean)).toHaveLength(tries);
    expect(postponed.after).toBe(9);
    expect(postponed.open).toEqual([{ name: 'shop.copy', reason, isLasting }]);
    expect(postponed.findings(1_000_000)).toMatchObject([
      { text: expect.stringContaining(reason) },
    ]);
    round(postponed, 2000, null);
    expect([postponed.after, postponed.open]).toEqual([null, []]);
  },
);
