import { CompareError } from '../repair/compare-error.ts';
import type { CompareAnswers, IndexRead } from './compare-protocol.ts';
import { RowCheck, type RowCheckOptions, type RowFindings } from './row-check.ts';

/** Compares the rows of a table, and then each secondary index, up to the first difference. */
export async function checkRowsAndIndexes(options: RowCheckOptions): Promise<RowFindings> {
  const { resume, views } = options;
  const damage = resume === null ? await damageOnPrimary(options) : null;
  if (damage !== null)
    return { rows: 0, difference: null, reason: `on ${views.primary}, ${damage}` };
  const found = resume?.inIndex
    ? { rows: resume.rows, difference: null, reason: null }
    : await new RowCheck(options).run();
  if (found.difference !== null || found.reason !== null) return found;
  const { rows } = found;
  const reads = await listReads(options, rows);
  if (reads instanceof CompareError) return { ...found, reason: reads.message };
  const resumedAt = reads.findIndex((read) => idOf(read) === resume?.inIndex);
  let firstReason: string | null = null;
  for (const through of reads.slice(Math.max(0, resumedAt))) {
    const inIndex = idOf(through);
    const { difference, reason } = await new RowCheck({
      ...options,
      table: { ...options.table, through },
      resume: resume?.inIndex === inIndex ? resume : null,
      pause: (position, done) => {
        const readsDone = reads.indexOf(through) + Math.min(1, done.rows / Math.max(1, rows));
        const indexShare = readsDone / reads.length;
        return options.pause(position && { ...position, rows, inIndex }, { ...done, indexShare });
      },
    }).run();
    if (difference !== null) return { rows, difference, reason: null };
    if (reason !== null && !isDropped(through, await listReads(options, rows)))
      firstReason ??= `its index ${through.index}: ${reason}`;
  }
  return { ...found, reason: firstReason };
}

/** The damaged page on which the comparison would crash the primary; null if none is found. */
async function damageOnPrimary({ table, views, pause }: RowCheckOptions): Promise<string | null> {
  let answer: CompareAnswers['pages'] = { next: { file: 0, page: 0 } };
  while (answer.next !== undefined) {
    const request = { table, from: answer.next };
    await pause(null, { pages: request.from.page, rows: 0 });
    answer = await views
      .withRetries(() => views.askPrimary('pages', request))
      .catch((thrown: unknown) => {
        // The comparison of the rows meets the same trouble, and reports it.
        if (thrown instanceof CompareError && views.gtids !== null) return {};
        throw thrown;
      });
  }
  return answer.damage ?? null;
}

/** The reads that every server offers. Rejects if the views cannot be opened. */
async function listReads(
  { table, views }: RowCheckOptions,
  rows: number,
): Promise<readonly IndexRead[] | CompareError> {
  try {
    const answers = await views.withRetries(() => views.askAll('indexes', { table, rows }));
    const all = Map.groupBy(
      answers.flatMap(({ answer }) => answer.reads),
      idOf,
    );
    return [...all.values()].flatMap((same) =>
      same.length === answers.length ? same.slice(0, 1) : [],
    );
  } catch (thrown) {
    if (thrown instanceof CompareError && views.gtids !== null) return thrown;
    throw thrown;
  }
}

function isDropped(read: IndexRead, now: readonly IndexRead[] | CompareError): boolean {
  return !(now instanceof CompareError) && now.every((one) => idOf(one) !== idOf(read));
}

function idOf({ method, index, isComputed }: IndexRead): string {
  return JSON.stringify([method, index, isComputed]);
}
