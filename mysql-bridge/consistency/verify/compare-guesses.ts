import type { Clock } from '../../../base/clock.ts';
import { crc32 } from '../../../base/crc32.ts';
import { nameOf } from '../../formats/sql/table-sql.ts';
import { lookupsMax } from '../../replication/replay/settings/index-lookups.ts';
import { isBrokenOff } from '../compare/check-report.ts';
import { runCheck } from '../compare/check-run.ts';
import type { ChosenRows } from '../compare/chosen-rows.ts';
import type { ComparedNode } from '../compare/compare-protocol.ts';
import { ComparedViews } from '../compare/compared-views.ts';
import { noMentions } from '../compare/core/mentions.ts';
import { Pacer } from '../compare/pacer.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { PendingTable } from './pending-guesses.ts';
import { mentionsOf } from './statement-causes.ts';

interface Options {
  readonly nodes: readonly ComparedNode[];
  readonly self: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly isUrgent: () => boolean;
}

type ViewOptions = ConstructorParameters<typeof ComparedViews>[0];

/** The part of the time in which rows are read. */
const rowShare = 0.25;

/** Whether all these nodes have the same rows. Rejects with CompareError if one drops out. */
export async function areGuessesRight(pending: PendingTable, options: Options): Promise<boolean> {
  const viewOptions = {
    ...options,
    isBackground: true,
    isPrimaryRight: true,
    isYielding: true,
    pacer: Pacer.withShare(() => (options.isUrgent() ? 1 : rowShare), options),
    // Replicas guess at the same moment, and must not keep getting in each other's way.
    giveWayMs: 1100 + (crc32(Buffer.from(options.self)) % 900),
  };
  return (await areRowsEqual(pending, viewOptions)) ?? (await isTableEqual(pending, viewOptions));
}

/** Null if the rows cannot be selected, as when their table has been altered. */
async function areRowsEqual(pending: PendingTable, options: ViewOptions): Promise<boolean | null> {
  const { table, groups } = pending;
  if (groups === null) return null;
  const views = new ComparedViews(options);
  try {
    for (const { entries, conditions } of groups.values()) {
      const left = [...conditions];
      while (left.length > 0) {
        await options.pacer?.pause(views);
        const some = left.splice(-lookupsMax);
        const isEqual = await compareSome(views, { table, entries, conditions: some });
        if (isEqual !== true) return isEqual;
      }
    }
    return true;
  } finally {
    await views.close();
  }
}

async function compareSome(views: ComparedViews, rows: ChosenRows): Promise<boolean | null> {
  await views.ensure();
  const answers = await views
    .withRetries(() => views.askAll('chosenRows', rows), 3)
    .catch((thrown: unknown) => {
      if (thrown instanceof CompareError && views.gtids !== null) return null;
      throw thrown;
    });
  if (views.missing.size > 0) throw droppedOut();
  return answers && new Set(answers.map(({ answer }) => answer.text)).size === 1;
}

async function isTableEqual(
  { table, isIndexOnly }: PendingTable,
  options: ViewOptions,
): Promise<boolean> {
  const mentions = mentionsOf([nameOf(table)]);
  const scope = { definitions: mentions, rows: mentions, allRows: mentions, renames: noMentions };
  const report = await runCheck({ ...options, scope, wanted: [], onProgress: () => undefined });
  if (isBrokenOff(report) || report.nodes.length < options.nodes.length) throw droppedOut();
  // A guess about an index explains no other difference, in which the primary may be wrong.
  const findings: readonly { readonly name: string | null }[] = isIndexOnly
    ? report.differences.filter(({ index }) => index?.isComputed)
    : [...report.differences, ...report.notCompared];
  return findings.every(({ name }) => name !== nameOf(table));
}

function droppedOut(): CompareError {
  return new CompareError('moment', 'a node has dropped out of the comparison');
}
