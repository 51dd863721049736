import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import type { CaseRunner, Ending, Verdict } from './case-runner.ts';
import type { Find } from './finds.ts';
import { type CaseFamily, caseFamilies } from './generator/cases.ts';
import { at, type Step } from './generator/choices.ts';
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
  /** Default: the ending of the case. */
  readonly ending?: Ending;
}

function parametersOf({ seed, number }: CaseId): { seed: number; numRuns: number } {
  // Neighbouring seeds of fast-check start with similar values.
  return { seed: crc32(`${seed}/${number}`) | 0, numRuns: 1 };
}

export function familyOf({ number }: CaseId): CaseFamily {
  return at(caseFamilies, number);
}

/** An ending takes as long as several cases. The period is prime, so all families get them. */
const endingPeriod = 31;
const endings: Readonly<Record<number, Ending>> = { 9: 'kill', 19: 'restore' };

export function endingOf({ number }: CaseId): Ending {
  return endings[number % endingPeriod] ?? 'none';
}

export async function runCase(runner: CaseRunner, id: CaseId): Promise<Verdict> {
  const [steps = []] = await fc.sample(familyOf(id).cases, parametersOf(id));
  return runner.check(steps, endingOf(id));
}

function stepsOf(statements: readonly Statement[]): readonly Step[] {
  return statements.map((statement) => () => [statement]);
}

/** Most finds show without the ending of their case, and then shrink much faster. */
async function neededEnding(
  runner: CaseRunner,
  { id, find, statements }: Counterexample,
): Promise<Ending> {
  if (endingOf(id) === 'none') return 'none';
  const { finds } = await runner.checkOnce(stepsOf(statements), new Map());
  return finds.some(({ kind }) => kind === find.kind) ? 'none' : endingOf(id);
}

/** Returns the best that it has when the time is up. */
export async function shrink(
  runner: CaseRunner,
  found: Counterexample,
  limitMs: number,
): Promise<Counterexample> {
  const deadline = performance.now() + limitMs;
  const known = new Map<string, Verdict>();
  const ending = limitMs > 0 ? await neededEnding(runner, found) : endingOf(found.id);
  let best: Counterexample = { ...found, ending };
  let isOriginal = true;
  const holds = fc.property(familyOf(found.id).cases, async (steps) => {
    if (isOriginal) {
      isOriginal = false;
      return false;
    }
    if (performance.now() > deadline) return true;
    const { statements, finds } = await runner.checkOnce(steps, known, ending);
    const find = finds.find(({ kind }) => kind === found.find.kind);
    if (find !== undefined) best = { ...best, find, statements };
    return find === undefined;
  });
  const plugins = [() => ({ onAllRunsComplete: throwUnlessFalse })];
  await fc.assert(holds, { ...parametersOf(found.id), noDefaultPlugins: true, plugins });
  return best;
}

/** A property that is being shrunk is expected to be false, but not to throw. */
function throwUnlessFalse({ errorInstance }: { readonly errorInstance: unknown }): void {
  if (errorInstance instanceof Error && !errorInstance.message.includes('returning false'))
    throw errorInstance;
}

/**
 * Shrinks the case against a stock replica, and runs the result on the cluster. Returns null unless
 * both have a finding, which may be of another kind than that of the whole case.
 */
export async function shrinkOnStock(
  { stock, cluster }: { readonly stock: CaseRunner; readonly cluster: CaseRunner },
  id: CaseId,
  limitMs: number,
): Promise<Counterexample | null> {
  const whole = await runCase(stock, id);
  const [onStock] = whole.finds;
  if (onStock === undefined) return null;
  const { statements } = await shrink(
    stock,
    { id, find: onStock, statements: whole.statements },
    limitMs,
  );
  const [find] = (await cluster.check(stepsOf(statements))).finds;
  return find === undefined ? null : { id, find, statements, ending: 'none' };
}

export function renderCounterexample(found: Counterexample): string {
  const { id, find, statements, ending = endingOf(id) } = found;
  return [
    `Case ${id.number} of seed ${id.seed} (${familyOf(id).name}): ${find.kind}`,
    '',
    ...statements.map((statement) => `    ${renderStatement(statement)}`),
    ...(ending === 'none' ? [] : [`    -- the case ends with a ${ending}`]),
    '',
    ...find.details.map((line) => `  ${line}`),
  ].join('\n');
}
