import { crc32 } from 'node:zlib';
import fc from 'fast-check';
import type { Find } from './finds.ts';
import { cases } from './generator/cases.ts';
import type { Oracle, Verdict } from './oracle.ts';
import { renderStatement, type Statement } from './statement.ts';

/** A seed and a number always give the same steps, whatever cases ran before. */
export interface CaseId {
  readonly seed: number;
  readonly number: number;
}

/** A find with the fewest statements that still show it. */
export interface Counterexample {
  readonly id: CaseId;
  readonly find: Find;
  readonly statements: readonly Statement[];
}

function parametersOf({ seed, number }: CaseId): { seed: number; numRuns: number } {
  // Neighbouring seeds of fast-check start with similar values.
  return { seed: crc32(`${seed}/${number}`) | 0, numRuns: 1 };
}

export function runCase(oracle: Oracle, id: CaseId): Promise<Verdict> {
  const [steps = []] = fc.sample(cases, parametersOf(id));
  return oracle.judge(steps);
}

/** Returns the best that it has when the time is up. */
export async function shrink(
  oracle: Oracle,
  found: Counterexample,
  limitMs: number,
): Promise<Counterexample> {
  const deadline = performance.now() + limitMs;
  const known = new Map<string, Verdict>();
  let best = found;
  let isOriginal = true;
  const holds = fc.asyncProperty(cases, async (steps) => {
    if (isOriginal) {
      isOriginal = false;
      return false;
    }
    if (performance.now() > deadline) return true;
    const { statements, finds } = await oracle.judgeOnce(steps, known);
    const find = finds.find(({ kind }) => kind === found.find.kind);
    if (find !== undefined) best = { id: found.id, find, statements };
    return find === undefined;
  });
  const { errorInstance } = await fc.check(holds, parametersOf(found.id));
  if (errorInstance instanceof Error && !errorInstance.message.includes('returning false'))
    throw errorInstance;
  return best;
}

export function renderCounterexample({ id, find, statements }: Counterexample): string {
  return [
    `Case ${id.number} of seed ${id.seed}: ${find.kind}`,
    '',
    ...statements.map((statement) => `    ${renderStatement(statement)}`),
    '',
    ...find.details.map((line) => `  ${line}`),
  ].join('\n');
}

/** The nodes' reasons, with the DDL, account statements and settings of the case. */
export function renderReseeds(id: CaseId, { statements, reseeds }: Verdict): string {
  const candidates = statements.filter(({ sql }) =>
    /\b(?:CREATE|ALTER|RENAME|OPTIMIZE|GRANT|REVOKE)\b|(?<!\w )SET /.test(sql),
  );
  return [
    `Case ${id.number} of seed ${id.seed}: the cluster reseeded a replica, which is no find`,
    '',
    ...candidates.map((statement) => `    ${renderStatement(statement)}`),
    '',
    ...reseeds.map((line) => `  ${line}`),
  ].join('\n');
}
