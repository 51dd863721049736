import { isDeepStrictEqual } from 'node:util';
import type { TestClusterOptions } from '../support/binraft-cluster.ts';
import { ClusterSide, type Outcome } from './cluster-side.ts';
import { type Contents, firstMismatch } from './contents.ts';
import {
  isDocumentedRefusal,
  namesEngineInString,
  withoutRepeatedWarnings,
  withoutRewrittenChecks,
} from './documented.ts';
import { answerFind, contentsFind, type Find } from './finds.ts';
import type { Step } from './generator/choices.ts';
import { type Expectation, PlainSide } from './plain-side.ts';
import type { Answer } from './sessions.ts';
import type { Statement } from './statement.ts';

/** One case, run on both sides and judged. */
export interface Verdict {
  readonly statements: readonly Statement[];
  /** How many of the statements the plain server executed without an error. */
  readonly succeeded: number;
  /** False if a race or a refusal ended the comparison with the plain server early. */
  readonly isFullyCompared: boolean;
  readonly finds: readonly Find[];
  /** One line for each replica that was reseeded. */
  readonly reseeds: readonly string[];
}

/** A case as the cluster has run it. */
interface ClusterRun extends Outcome {
  readonly answers: readonly Answer[];
  readonly reseeds: readonly string[];
}

/** An answer that the plain server gives once in ten runs is missed in 0.2 % of the cases. */
const repeatsMax = 60;

/** A cluster and a plain server, side by side. */
export class Oracle implements AsyncDisposable {
  readonly #options: TestClusterOptions;
  readonly #plain: PlainSide;
  #cluster: ClusterSide;
  /** Set after a find, which may have left the cluster unfit for another case. */
  #isSuspect = false;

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

  /** Believes a difference from the plain server only if that server repeats its own answer. */
  async judge(steps: readonly Step[]): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    const actual = await this.#runOnCluster(expected.statements);
    const verdict = verdictOf(expected, actual);
    const differsFromPlain = ({ finds }: Verdict): boolean =>
      finds.some((find) => find !== actual.find);
    if (!differsFromPlain(verdict)) return verdict;
    for (let repeat = 0; repeat < repeatsMax; repeat += 1) {
      const again = await this.#plain.run(steps);
      if (!isDeepStrictEqual(again.statements, expected.statements)) continue;
      const other = verdictOf(again, actual);
      if (!differsFromPlain(other)) return other;
    }
    return verdict;
  }

  /**
   * For shrinking, which could not afford the repeats. `known` holds verdicts by their statements,
   * so that none of them is tried twice.
   */
  async judgeOnce(steps: readonly Step[], known: Map<string, Verdict>): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    const key = JSON.stringify(expected.statements);
    const verdict =
      known.get(key) ?? verdictOf(expected, await this.#runOnCluster(expected.statements));
    known.set(key, verdict);
    return verdict;
  }

  async #runOnCluster(statements: readonly Statement[]): Promise<ClusterRun> {
    await this.#prepareCluster();
    const answers = await this.#cluster.run(statements);
    const outcome = await this.#cluster.settle();
    this.#isSuspect = outcome.find !== null;
    return { ...outcome, answers, reseeds: this.#cluster.takeReseeds() };
  }

  async #prepareCluster(): Promise<void> {
    await this.#cluster.reset();
    if (!this.#isSuspect || (await this.#cluster.settle()).find === null) return;
    await this.#cluster[Symbol.asyncDispose]();
    this.#cluster = await ClusterSide.start(this.#options);
    await this.#cluster.reset();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster[Symbol.asyncDispose]();
    await this.#plain[Symbol.asyncDispose]();
  }
}

function verdictOf(expected: Expectation, actual: ClusterRun): Verdict {
  const { contents, find, reseeds } = actual;
  const { finds, isFullyCompared } = compareAnswers(expected, actual.answers);
  if (isFullyCompared && contents !== null) finds.push(...compareContents(expected, contents));
  if (find !== null) finds.push(find);
  return {
    statements: expected.statements,
    succeeded: expected.answers.filter(({ outcome }) => outcome === 'OK').length,
    isFullyCompared,
    finds,
    reseeds,
  };
}

/** The comparison ends where the two sides stop executing the same statements in the same order. */
function compareAnswers(
  { statements, answers }: Expectation,
  actual: readonly Answer[],
): { readonly finds: Find[]; readonly isFullyCompared: boolean } {
  const finds: Find[] = [];
  for (const [place, statement] of statements.entries()) {
    const [plain, cluster] = [answers[place], actual[place]];
    if (plain === undefined || cluster === undefined) throw new Error('an answer is missing');
    const sent = statements.slice(0, place + 1);
    const isRefused = isDocumentedRefusal(sent, cluster) || namesEngineInString(statement);
    if (isRefused || statement.isRacing === true) return { finds, isFullyCompared: false };
    const find = answerFind(statement, withoutRepeatedWarnings(statement, plain), cluster);
    if (find !== null) finds.push(find);
    if (plain.outcome !== cluster.outcome) return { finds, isFullyCompared: false };
  }
  return { finds, isFullyCompared: true };
}

function compareContents(expected: Expectation, actual: Contents): readonly Find[] {
  const comparable = (contents: Contents): Contents =>
    withoutRewrittenChecks(expected, contents).filter(({ topic }) => topic !== 'passwords');
  const mismatch = firstMismatch(comparable(expected.contents), comparable(actual));
  if (mismatch === null) return [];
  const sides = ['the plain server', 'the cluster'] as const;
  return [contentsFind('the cluster differs from the plain server', sides, mismatch)];
}
