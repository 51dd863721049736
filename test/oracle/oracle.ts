import { isDeepStrictEqual } from 'node:util';
import type { TestClusterOptions } from '../support/binraft-cluster.ts';
import { type CaseRunner, crashVerdict, type Ending, type Verdict } from './case-runner.ts';
import { type ClusterRun, ClusterSide } from './cluster-side.ts';
import { type Comparison, compareWithPlain } from './comparison.ts';
import { ddlBeforeRefusal, isRejection } from './documented.ts';
import { type Find, firstOfEachKind, mayFollowDamage } from './finds.ts';
import type { Step } from './generator/choices.ts';
import { type Expectation, PlainSide, type Variation } from './plain-side.ts';
import { locales, type Statement } from './statement.ts';

/** An answer that the plain server gives once in ten runs is missed in 0.2 % of the cases. */
const repeatsMax = 60;

const sortVariations: readonly Variation[] = [{ sorts: 'all' }, { sorts: 'none' }];
const allVariations: readonly Variation[] = [
  ...sortVariations,
  ...Array.from({ length: repeatsMax }, (_, repeat) => ({
    reopensAt: (at: number) => at % repeatsMax === repeat,
  })),
];

const damagedIndex: Find = { kind: 'a plain MySQL damages its own index too', details: [] };
const cachedLocale: Find = {
  kind: "a plain MySQL's own result depends on the locale of the session that opened a table",
  details: [],
};

interface Effort {
  readonly ending: Ending;
  /** How the plain server runs the case again if the cluster differs from it. */
  readonly variations: readonly Variation[];
}

/** A cluster and a plain server, side by side. */
export class Oracle implements CaseRunner {
  readonly #options: TestClusterOptions;
  readonly #plain: PlainSide;
  #cluster: ClusterSide;
  /** Set after a find, which may have left the cluster unfit for another case. */
  #needsReset = false;

  private constructor(options: TestClusterOptions, plain: PlainSide, cluster: ClusterSide) {
    this.#options = options;
    this.#plain = plain;
    this.#cluster = cluster;
  }

  static async start(options: TestClusterOptions): Promise<Oracle> {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await ClusterSide.start(options));
    const plain = await PlainSide.start(await cluster.administratorGrants());
    stack.move();
    return new Oracle(options, plain, cluster);
  }

  /** Reports a difference from the plain server only if that server repeats its own answer. */
  async check(steps: readonly Step[], ending: Ending = 'none'): Promise<Verdict> {
    return await this.#judge(await this.#plain.run(steps), { ending, variations: allVariations });
  }

  async checkOnce(
    steps: readonly Step[],
    known: Map<string, Verdict>,
    ending: Ending = 'none',
  ): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    const key = JSON.stringify(expected.statements);
    const verdict =
      known.get(key) ?? (await this.#judge(expected, { ending, variations: sortVariations }));
    known.set(key, verdict);
    return verdict;
  }

  async #judge(expected: Expectation, effort: Effort): Promise<Verdict> {
    if (expected.contents === null) return crashVerdict(expected);
    const actual = await this.#runOnCluster(expected.statements, effort.ending);
    const executed = executedSteps(expected, actual);
    const first = actual.refusals.size === 0 ? expected : await this.#plain.run(executed);
    if (first.contents === null) return crashVerdict(first);
    const { comparison, limits } = await this.#compare(first, { actual, executed }, effort);
    const verdict: Verdict = {
      statements: expected.statements.slice(0, actual.answers.length),
      answers: actual.answers,
      isFullyCompared: comparison.isFullyCompared,
      finds: firstOfEachKind([...comparison.finds, ...actual.finds]),
      documented: firstOfEachKind([...actual.retries, ...limits]),
      refusals: firstOfEachKind([...actual.refusals.values(), ...actual.streamRefusals]),
    };
    if (!verdict.finds.some(mayFollowDamage)) return verdict;
    const checked = await this.#plain.run(executed, { checksIndexes: true });
    if (checked.hasDamage !== true && checked.contents !== null) return verdict;
    // What follows from the damage is not the cluster's fault. The steps before it must be right.
    const sound = stepsOf(expected).slice(0, checked.stepLengths.length - 1);
    const before = await this.#judge(await this.#plain.run(sound), effort);
    const others = verdict.finds.filter((find) => !mayFollowDamage(find));
    return {
      ...verdict,
      finds: firstOfEachKind([...before.finds, ...others]),
      documented: [...verdict.documented, damagedIndex],
    };
  }

  async #compare(
    first: Expectation,
    { actual, executed }: { readonly actual: ClusterRun; readonly executed: readonly Step[] },
    { variations }: Effort,
  ): Promise<{ readonly comparison: Comparison; readonly limits: readonly Find[] }> {
    const comparison = compareWithPlain(first, actual);
    if (comparison.finds.length === 0) return { comparison, limits: [] };
    if (await this.#dependsOnTableCache(first, executed))
      return { comparison: { finds: [], isFullyCompared: false }, limits: [cachedLocale] };
    for (const variation of variations) {
      const again = await this.#plain.run(executed, variation);
      const other = compareWithPlain(again, actual);
      if (again.contents !== null && other.finds.length === 0)
        return { comparison: other, limits: [] };
    }
    return { comparison, limits: [] };
  }

  /** DAYNAME and MONTHNAME in a definition keep the locale of the session that opened the table. */
  async #dependsOnTableCache(
    { statements }: Expectation,
    steps: readonly Step[],
  ): Promise<boolean> {
    const occurs = (text: RegExp): boolean => statements.some(({ sql }) => text.test(sql));
    if (!occurs(/TABLE .*(?:DAY|MONTH)NAME\(/s) || !occurs(/lc_time_names/)) return false;
    const results: unknown[] = [];
    for (const opensIn of locales) {
      const { answers, contents } = await this.#plain.run(steps, { opensIn });
      results.push({ answers, contents });
    }
    return !isDeepStrictEqual(results[0], results[1]);
  }

  async #runOnCluster(statements: readonly Statement[], ending: Ending): Promise<ClusterRun> {
    await this.#prepareCluster();
    const run = await this.#cluster.run(statements, ending);
    this.#needsReset = run.finds.length > 0;
    return run;
  }

  async #prepareCluster(): Promise<void> {
    if (!this.#needsReset) return await this.#cluster.reset();
    if (await this.#cluster.recover()) return;
    await this.#cluster[Symbol.asyncDispose]();
    this.#cluster = await ClusterSide.start(this.#options);
    await this.#cluster.reset();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster[Symbol.asyncDispose]();
    await this.#plain[Symbol.asyncDispose]();
  }
}

/** Steps that give these statements, whatever tables exist. */
function stepsOf({
  statements,
  stepLengths,
}: Pick<Expectation, 'statements' | 'stepLengths'>): readonly Step[] {
  const rest = [...statements];
  return stepLengths.map((length) => rest.splice(0, length)).map((written) => () => written);
}

/**
 * What the cluster claims to have done. A refused statement has no effect. One that the leader has
 * rejected has only ended its session's transaction, as all DDL does before it begins.
 */
function executedSteps(expected: Expectation, { answers, refusals }: ClusterRun): readonly Step[] {
  const statements = answers.flatMap((answer, position): readonly Statement[] => {
    const statement = expected.statements[position];
    if (statement === undefined) return [];
    if (!refusals.has(position)) return [statement];
    const ddl = ddlBeforeRefusal(statement, answer);
    if (ddl !== null) return [ddl];
    const { session = 0, isRacing = false } = statement;
    return [{ sql: isRejection(answer) ? 'COMMIT' : '', session, isRacing }];
  });
  return stepsOf({ ...expected, statements });
}
