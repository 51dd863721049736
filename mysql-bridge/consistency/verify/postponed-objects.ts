import type { CheckReport } from '../compare/check-report.ts';
import { type Mentions, mentionTest, noMentions } from '../compare/core/mentions.ts';
import { effectsOn, isTouched, mayLookDifferent, mentionsOf } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';
import type { VerificationFinding } from './verification-status.ts';

/** An unchanged object is reported to the operator after this many failed comparisons. */
const attemptsMax = 3;

interface Postponed {
  /** What the statements so far mean for this object alone. */
  readonly run: StatementRun;
  readonly attempts: number;
}

/**
 * The objects on which a round reached no verdict, usually because they were changed again. They
 * move to the next round, so that they hold up no other object.
 */
export class PostponedObjects {
  #objects: ReadonlyMap<string, Postponed> = new Map();

  get runs(): readonly StatementRun[] {
    return [...this.#objects.values()].map(({ run }) => run);
  }

  /** The log index before their oldest statement; null if no object is postponed. */
  get after(): number | null {
    if (this.#objects.size === 0) return null;
    return this.runs.reduce((oldest, { first }) => Math.min(oldest, first - 1), Infinity);
  }

  /** Keeps the objects that a round has left open. Returns findings for those it gives up. */
  update(
    { differences, notCompared }: CheckReport,
    round: { readonly after: number; readonly statements: StatementRun },
    later: readonly StatementRun[],
  ): readonly VerificationFinding[] {
    const changing = differences.filter(({ name }) => mayLookDifferent(later, name));
    const open = [...changing.map(({ name }) => ({ name, reason: '' })), ...notCompared];
    const objects = new Map<string, Postponed>();
    const findings: VerificationFinding[] = [];
    for (const { name, reason } of open) {
      if (name === null || !isTouched([round.statements], name)) continue;
      const earlier = this.#objects.get(name);
      const attempts = (earlier?.attempts ?? 0) + (isTouched(later, name) ? 0 : 1);
      if (attempts < attemptsMax) {
        const first = earlier?.run.first ?? round.after + 1;
        objects.set(name, { attempts, run: { ...narrowed(round.statements, name), first } });
      } else {
        const text = `${name} could not be verified after a statement: ${reason}`;
        findings.push({ code: 'not-compared', text });
      }
    }
    this.#objects = objects;
    return findings;
  }
}

function narrowed(run: StatementRun, name: string): StatementRun {
  const definitions = mentionsOf([name]);
  const within = (some: Mentions): Mentions => (mentionTest(some)(name) ? definitions : noMentions);
  const [rows, allRows] = [within(run.scope.rows), within(run.scope.allRows)];
  const table = name.slice(name.indexOf('.') + 1).toLowerCase();
  const columns = new Set(effectsOn(run, name).map(({ column }) => column));
  const effects = [...columns].map((column) => ({ table, column }));
  return {
    ...run,
    count: 1,
    hasDecision: false,
    scope: { definitions, rows, allRows, renames: noMentions },
    effects,
  };
}
