import { lookupTopic, type Mismatch } from './contents.ts';
import type { Answer } from './sessions.ts';
import { renderStatement, type Statement } from './statement.ts';

/** A finding: a property that a case has violated. */
export interface Find {
  /** Names neither tables nor values. Finds are grouped by it, and shrinking preserves it. */
  readonly kind: string;
  readonly details: readonly string[];
  /** A stop or a reseed after which the nodes became equal by themselves. */
  readonly isRepaired?: boolean;
}

export const repairKind = 'the data of a node is repaired';

export const restoreFailure = 'a restore fails';

/** What an index can cause whose entries contradict its table. Rows must be equal even then. */
export function mayFollowDamage({ kind }: Find): boolean {
  return (
    kind.endsWith(lookupTopic) ||
    kind.startsWith('a replica stops') ||
    [repairKind, restoreFailure].includes(kind)
  );
}

export function stopKind(errorNumber: number): string {
  return `a replica stops with error ${errorNumber}`;
}

export function stopFind(errorNumber: number, detail: string): Find {
  return { kind: stopKind(errorNumber), details: [detail] };
}

export function firstOfEachKind(finds: readonly Find[]): readonly Find[] {
  return finds.filter((find) => find === finds.find(({ kind }) => kind === find.kind));
}

const linesShown = 4;
const lineLengthMax = 400;

/** Two sides, one below the other, so that the eye finds the difference. */
function sideBySide(...sides: readonly (readonly [string, readonly string[]])[]): string[] {
  const width = Math.max(...sides.map(([name]) => name.length)) + 1;
  return sides.flatMap(([name, lines]) =>
    (lines.length === 0 ? ['(nothing)'] : lines.slice(0, linesShown)).map(
      (line) => `${`${name}:`.padEnd(width)} ${line.slice(0, lineLengthMax)}`,
    ),
  );
}

export function answerFind(statement: Statement, plain: Answer, cluster: Answer): Find | null {
  const found = (kind: string, read: (answer: Answer) => string): Find => ({
    kind,
    details: [
      renderStatement(statement),
      ...sideBySide(['plain server', [read(plain)]], ['cluster', [read(cluster)]]),
    ],
  });
  if (plain.outcome !== cluster.outcome)
    return found(
      `the cluster answers ${cluster.outcome}, the plain server ${plain.outcome}`,
      ({ outcome, aspects }) => `${outcome} ${aspects['message'] ?? ''}`,
    );
  const aspect = Object.keys(plain.aspects).find(
    (name) => plain.aspects[name] !== cluster.aspects[name],
  );
  if (aspect === undefined) return null;
  return found(`an answer differs in its ${aspect}`, ({ aspects }) => aspects[aspect] ?? '');
}

export function contentsFind(
  claim: string,
  [leftName, rightName]: readonly [string, string],
  { topic, subject, left, right }: Mismatch,
): Find {
  return {
    kind: `${claim} in ${topic}`,
    details: [
      ...(subject === '' ? [] : [subject]),
      ...sideBySide([`only ${leftName}`, left], [`only ${rightName}`, right]),
    ],
  };
}
