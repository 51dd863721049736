import { isDeepStrictEqual } from 'node:util';
import type { TestClusterOptions } from '../support/binraft-cluster.ts';
import { type CaseRunner, crashVerdict, type Ending, type Verdict } from './case-runner.ts';
import { type ClusterRun, ClusterSide } from './cluster-side.ts';
import { type Contents, firstMismatch } from './contents.ts';
import {
  documentedRepairs,
  isDocumentedRefusal,
  namesEngineInString,
  replacesDenial,
  withAccountOnce,
  withoutRepeatedWarnings,
  withoutRewrittenChecks,
} from './documented.ts';
import { answerFind, contentsFind, type Find, firstOfEachKind } from './finds.ts';
import type { Step } from './generator/choices.ts';
import type { Expectation } from './plain-side.ts';
import type { Answer } from './sessions.ts';
import type { Statement } from './statement.ts';
import { asynchronousReplication, StockReplica, type StockRun } from './stock-replica.ts';

/** An answer that the plain server gives once in ten runs is missed in 0.2 % of the cases. */
const repeatsMax = 60;

/** A cluster and a plain server with a stock replica, side by side. */
export class Oracle implements CaseRunner {
  readonly #options: TestClusterOptions;
  readonly #plain: StockReplica;
  #cluster: ClusterSide;
  /** Set after a find, which may have left the cluster unfit for another case. */
  #needsReset = false;

  private constructor(options: TestClusterOptions, plain: StockReplica, cluster: ClusterSide) {
    this.#options = options;
    this.#plain = plain;
    this.#cluster = cluster;
  }

  static async start(options: TestClusterOptions): Promise<Oracle> {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await ClusterSide.start(options));
    const plain = await StockReplica.start(
      asynchronousReplication,
      await cluster.administratorGrants(),
    );
    stack.move();
    return new Oracle(options, plain, cluster);
  }

  /** Reports a difference from the plain server only if that server repeats its own answer. */
  async check(steps: readonly Step[], ending: Ending = 'none'): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    if (expected.contents === null) return crashVerdict(expected);
    const actual = await this.#runOnCluster(expected.statements, ending);
    const verdict = verdictOf(expected, actual);
    const differsFromPlain = ({ finds }: Verdict): boolean =>
      finds.some((find) => !actual.finds.includes(find) && !actual.incidents.includes(find));
    if (!differsFromPlain(verdict)) return verdict;
    for (let repeat = 0; repeat < repeatsMax; repeat += 1) {
      const again = await this.#plain.run(steps, (at) => at % repeatsMax === repeat);
      if (again.contents === null) return crashVerdict(again);
      if (!isDeepStrictEqual(again.statements, expected.statements)) continue;
      const other = verdictOf(again, actual);
      if (!differsFromPlain(other)) return other;
    }
    return verdict;
  }

  async checkOnce(
    steps: readonly Step[],
    known: Map<string, Verdict>,
    ending: Ending = 'none',
  ): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    if (expected.contents === null) return crashVerdict(expected);
    const key = JSON.stringify(expected.statements);
    const verdict =
      known.get(key) ?? verdictOf(expected, await this.#runOnCluster(expected.statements, ending));
    known.set(key, verdict);
    return verdict;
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

function verdictOf(expected: StockRun, actual: ClusterRun): Verdict {
  const { answers, contents, incidents } = actual;
  const { statements, stockFind } = expected;
  const { finds, isFullyCompared } = compareAnswers(expected, answers);
  if (isFullyCompared && contents !== null) finds.push(...compareContents(expected, contents));
  const seen = [...actual.finds, ...incidents];
  const documented = documentedRepairs(statements, seen, stockFind !== null);
  finds.push(...seen.filter((find) => !documented.includes(find)));
  return {
    statements,
    answers,
    isFullyCompared,
    stockFind,
    finds: firstOfEachKind(finds),
    documented: firstOfEachKind(documented),
  };
}

/** The comparison ends where the two sides stop executing the same statements in the same order. */
function compareAnswers(
  { statements, answers }: Expectation,
  actual: readonly Answer[],
): { readonly finds: Find[]; readonly isFullyCompared: boolean } {
  const finds: Find[] = [];
  for (const [position, statement] of statements.entries()) {
    const [plain, cluster] = [answers[position], actual[position]];
    if (plain === undefined || cluster === undefined) throw new Error('an answer is missing');
    const sent = statements.slice(0, position + 1);
    const isRefused = isDocumentedRefusal(sent, cluster) || namesEngineInString(statement);
    if (isRefused || statement.isRacing === true) return { finds, isFullyCompared: false };
    if (replacesDenial(statement, plain, cluster)) continue;
    const find = answerFind(
      statement,
      withoutRepeatedWarnings(statement, plain),
      withAccountOnce(statement, cluster),
    );
    if (find !== null) finds.push(find);
    if (plain.outcome !== cluster.outcome) return { finds, isFullyCompared: false };
  }
  return { finds, isFullyCompared: true };
}

function compareContents(expected: Expectation, actual: Contents): readonly Find[] {
  const comparable = (contents: Contents): Contents =>
    withoutRewrittenChecks(expected, contents).filter(({ topic }) => topic !== 'passwords');
  const mismatch = firstMismatch(comparable(expected.contents ?? []), comparable(actual));
  if (mismatch === null) return [];
  const sides = ['the plain server', 'the cluster'] as const;
  return [contentsFind('the cluster differs from the plain server', sides, mismatch)];
}
