import type { TestClusterOptions } from '../support/binraft-cluster.ts';
import { ClusterSide } from './cluster-side.ts';
import { type Contents, firstMismatch } from './contents.ts';
import { isDocumentedRefusal, namesEngineInString, withoutRepeatedWarnings } from './documented.ts';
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

  /** `known` holds verdicts by their statements, so that shrinking tries none of them twice. */
  async judge(steps: readonly Step[], known: Map<string, Verdict>): Promise<Verdict> {
    const expected = await this.#plain.run(steps);
    const key = JSON.stringify(expected.statements);
    const verdict = known.get(key) ?? (await this.#runOnCluster(expected));
    known.set(key, verdict);
    return verdict;
  }

  async #runOnCluster(expected: Expectation): Promise<Verdict> {
    await this.#prepareCluster();
    const answers = await this.#cluster.run(expected.statements);
    const { contents, find } = await this.#cluster.settle();
    const { finds, isFullyCompared } = compareAnswers(expected, answers);
    if (isFullyCompared && contents !== null) finds.push(...compareContents(expected, contents));
    if (find !== null) finds.push(find);
    this.#isSuspect = find !== null;
    return {
      statements: expected.statements,
      succeeded: expected.answers.filter(({ outcome }) => outcome === 'OK').length,
      isFullyCompared,
      finds,
      reseeds: this.#cluster.takeReseeds(),
    };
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
    contents.filter(({ topic }) => topic !== 'passwords');
  const mismatch = firstMismatch(comparable(expected.contents), comparable(actual));
  if (mismatch === null) return [];
  const sides = ['the plain server', 'the cluster'] as const;
  return [contentsFind('the cluster differs from the plain server', sides, mismatch)];
}
