import { keptChanging } from '../compare/changed-since.ts';
import type { CheckReport } from '../compare/check-report.ts';
import { type Mentions, mentionTest, noMentions } from '../compare/core/mentions.ts';
import { mayHaveChanged, objectOf } from './changed-objects.ts';
import { effectsOn, isTouched, mentionsOf } from './statement-causes.ts';
import type { StatementRun } from './statement-log.ts';
import type { OpenObject, VerificationFinding } from './verification-status.ts';

/** After this many failed comparisons, an object is reported, and is tried only after pauses. */
const failuresMax = 3;
/** The pause doubles with each further failure. */
const pauseMsMin = 10_000;
const pauseMsMax = 600_000;
/** An object that keeps changing is reported after this long. */
const changingMsMax = 60_000;

interface Postponed extends Omit<OpenObject, 'isLasting'> {
  /** What the statements so far mean for this object alone. */
  readonly run: StatementRun;
  readonly failures: number;
  readonly dueMs: number;
}

interface EndedRound {
  readonly after: number;
  readonly statements: StatementRun;
  /** The runs that are merged into `statements`. */
  readonly resumed: readonly StatementRun[];
  /** The statements that came after the round began. */
  readonly later: readonly StatementRun[];
  readonly nowMs: number;
}

/**
 * The objects on which a round reached no verdict, usually because they were changed again. They
 * move to later rounds, so that they hold up no other object, and stay until they get a verdict.
 */
export class PostponedObjects {
  #objects: readonly Postponed[] = [];

  get runs(): readonly StatementRun[] {
    return this.#objects.map(({ run }) => run);
  }

  /** Those that could not be compared come first. */
  get open(): readonly OpenObject[] {
    return this.#objects
      .toSorted((left, right) => right.failures - left.failures)
      .map(({ name, reason, failures }) => ({ name, reason, isLasting: failures >= failuresMax }));
  }

  /** The log index before their oldest statement; null if no object is postponed. */
  get after(): number | null {
    if (this.#objects.length === 0) return null;
    return this.runs.reduce((oldest, { first }) => Math.min(oldest, first - 1), Infinity);
  }

  /** The statements that a round must include if it is planned now. */
  dueAt(nowMs: number): readonly StatementRun[] {
    return this.#objects.filter(({ dueMs }) => dueMs <= nowMs).map(({ run }) => run);
  }

  findings(nowMs: number): readonly VerificationFinding[] {
    return this.#objects
      .filter(({ failures, run }) => failures >= failuresMax || nowMs - run.seenMs >= changingMsMax)
      .map(({ name, reason }) => ({
        code: 'not-compared',
        text: `${name} could not be verified after a statement: ${reason}`,
      }));
  }

  /** Keeps the objects that a round has left open. */
  update({ differences, notCompared }: CheckReport, round: EndedRound): void {
    const { after, statements, later, nowMs } = round;
    const resumed = new Set(round.resumed);
    const changing = differences.filter((one) => mayHaveChanged(later, objectOf(one)));
    const open = [...changing.map(({ name }) => ({ name, reason: keptChanging })), ...notCompared];
    const known = new Map(this.#objects.map((object) => [object.name, object]));
    const objects = new Map([...known].filter(([, { run }]) => !resumed.has(run)));
    for (const { name, reason } of open) {
      if (name === null || !isTouched([statements], name)) continue;
      const earlier = known.get(name);
      const isChanging = reason === keptChanging || mayHaveChanged(later, { kind: 'rows', name });
      const failures = isChanging ? 0 : (earlier?.failures ?? 0) + 1;
      const { first = after + 1, seenMs = nowMs } = earlier?.run ?? {};
      const run = { ...narrowed(statements, name), first, seenMs };
      objects.set(name, { name, reason, run, failures, dueMs: nowMs + pauseAfter(failures) });
    }
    this.#objects = [...objects.values()];
  }
}

function pauseAfter(failures: number): number {
  if (failures < failuresMax) return 0;
  return Math.min(pauseMsMax, pauseMsMin * 2 ** (failures - failuresMax));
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
