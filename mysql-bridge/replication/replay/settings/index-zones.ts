import type { Clock } from '../../../../base/clock.ts';
import { EventType } from '../../../formats/binlog/event-types.ts';
import { ErrorNumber } from '../../../formats/protocol/error-numbers.ts';
import type { EventRows } from '../../../formats/rows/rows-event.ts';
import { MySqlServerError } from '../../../server/errors.ts';
import { columnsIn } from '../applied-table.ts';
import { type ApplierSql, isRefusal } from '../applier-sql.ts';
import type { FedTable, RowsHead } from '../fed-table.ts';
import { conditionOf, locatingColumns } from '../row-guess.ts';
import { lookupsMax, type ZoneQuestion, zoneOfEntries } from './index-lookups.ts';
import { zoneOffsets } from './row-settings.ts';
import type { ZoneHints } from './zone-hints.ts';

/** Asks about the rows of the transaction at `index`. Null if there is no answer. Never rejects. */
export type AskPrimary = (index: number, question: ZoneQuestion) => Promise<string | null>;

export interface IndexZonesOptions {
  readonly ask: ApplierSql;
  /** Absent in a restore. */
  readonly askPrimary: AskPrimary | undefined;
  /** Waits a moment for the server to apply the transactions before the current one. */
  readonly catchUp: () => Promise<void>;
  readonly hints: ZoneHints;
  readonly clock: Clock;
}

/** Questions that correct nothing may take this share of the time, after a first burst. */
const timeShare = 0.1;
const burstMs = 1000;
/** After a correction, every question that gets an answer is worth its time for this long. */
const alertMs = 3_600_000;
const offsets = [...zoneOffsets(60), ...zoneOffsets(15)];

/**
 * Finds the time zone for a functional index, whose values the log lacks. The server that is fed
 * has the old entries of the rows, and the primary has the new ones.
 */
export class IndexZones {
  readonly #options: IndexZonesOptions;
  /** The time at which the questions so far will have taken no more than their share. */
  #paidMs = Number.NEGATIVE_INFINITY;
  #correctedMs = Number.NEGATIVE_INFINITY;

  constructor(options: IndexZonesOptions) {
    this.#options = options;
  }

  /** Returns `likely` unless an index contradicts it. */
  async find(index: number, head: RowsHead, rows: EventRows, likely: string): Promise<string> {
    const { clock, hints } = this.#options;
    const begunMs = clock.monotonicMs();
    if (this.#paidMs - begunMs > burstMs / timeShare) return likely;
    const found = await this.#search(index, head, rows, likely);
    const nowMs = clock.monotonicMs();
    if (found !== null && found !== likely) {
      hints.recordFitting(found);
      this.#correctedMs = nowMs;
    }
    if (found === null || nowMs - this.#correctedMs > alertMs)
      this.#paidMs = Math.max(this.#paidMs, begunMs) + (nowMs - begunMs) / timeShare;
    return found ?? likely;
  }

  async #search(
    index: number,
    { type, table }: RowsHead,
    rows: EventRows,
    likely: string,
  ): Promise<string | null> {
    const { askPrimary, hints } = this.#options;
    const about = (image: number, first: string): ZoneQuestion => ({
      table: { schema: table.schema, name: table.name },
      indexes: table.computed?.hiddenIndexes ?? [],
      conditions: sampleOf(table, rows, image),
      zones: [...new Set([first, ...hints.recent, ...offsets])],
    });
    const old = type === EventType.writeRows ? null : await this.#askOwn(about(0, likely));
    if (type === EventType.deleteRows || askPrimary === undefined) return old;
    return (await askPrimary(index, about(rows.imagesPerRow - 1, old ?? likely))) ?? old;
  }

  async #askOwn(question: ZoneQuestion): Promise<string | null> {
    await this.#options.catchUp();
    try {
      return await zoneOfEntries(this.#options.ask, question);
    } catch (thrown) {
      const number = thrown instanceof MySqlServerError ? thrown.serverErrorNumber : null;
      if (isRefusal(thrown) || number === ErrorNumber.queryTimeout) return null;
      throw thrown;
    }
  }
}

/** Rows from all over the event. A row whose indexed values have changed since is not found. */
function sampleOf(table: FedTable, rows: EventRows, image: number): readonly string[] {
  const { definition, computed } = table;
  const indexed = computed?.hiddenIndexes.flatMap(({ parts }) => parts) ?? [];
  const read = columnsIn(indexed.join(), definition?.columns ?? []).filter(
    (at) => definition?.columns[at]?.generated === null,
  );
  const columns = [...new Set([...locatingColumns(definition), ...read])];
  const count = Math.min(rows.count, lookupsMax);
  return Array.from({ length: count }, (_, at) =>
    conditionOf(table, columns, rows.values(Math.floor((at * rows.count) / count), image)),
  ).filter((condition) => condition !== '');
}
