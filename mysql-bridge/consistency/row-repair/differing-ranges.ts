import type { Clock } from '../../../base/clock.ts';
import { type Key, nameOf, type RowRange, type TableName } from '../../formats/sql/table-sql.ts';
import type { FoundRanges } from '../compare/check-report.ts';
import type { ComparedViews } from '../compare/compared-views.ts';
import { classifyByMajority, classifyByPrimary } from '../compare/core/divergence.ts';
import { RangeSize } from '../compare/core/range-size.ts';
import { CompareError } from '../repair/compare-error.ts';

/** The most rows that one repair replaces. A failover to the replica waits for their rollback. */
export const repairedRowsMax = 250_000;
const rangeRowsMax = 1000;
/** The minimum size of a range grows by one row each time that this many ranges were found. */
const rangesPerRow = 20;

export interface DifferingTable extends TableName {
  /** Otherwise most servers must agree with the primary in each range that is replaced. */
  readonly isPrimaryRight: boolean;
  /** For a grant table, the accounts that differ. Their rows are one range. */
  readonly accounts?: readonly string[];
  /** Without it, the whole table is searched. */
  readonly found?: FoundRanges | undefined;
}

export interface DifferingRange {
  readonly table: DifferingTable;
  readonly range: RowRange;
  /** Those of the replicas under repair that differ from the primary. */
  readonly odd: readonly string[];
  /** The primary's checksum. */
  readonly checksum: string;
  /** The highest row count of any server. */
  readonly rows: number;
}

interface SearchPosition {
  readonly after: Key | null;
  readonly keyTypes: string;
}

/** A replica may have the right data, so neither its rows nor its server may be replaced. */
export class DisputedError extends Error {
  override readonly name = 'DisputedError';
}

export interface RangeFinderOptions {
  readonly views: ComparedViews;
  readonly clock: Clock;
  readonly replicas: readonly string[];
  /** The members that have a server, whether or not they answer. */
  readonly serverCount: number;
  /** Called before each range. It may throw to end the search. */
  readonly onRange: (table: TableName) => void;
}

/** Finds all ranges of keys in which some replicas differ from the primary. It changes nothing. */
export class RangeFinder {
  readonly #options: RangeFinderOptions;
  readonly #found: DifferingRange[] = [];
  #foundRows = 0;

  constructor(options: RangeFinderOptions) {
    this.#options = options;
  }

  /** Rejects with CompareError or DisputedError. */
  async find(tables: readonly DifferingTable[]): Promise<readonly DifferingRange[]> {
    for (const { found, ...table } of tables) {
      if (table.accounts === undefined) await this.#searchRest(table, found);
      else await this.#searchAccounts(table, table.accounts);
    }
    return this.#found;
  }

  /** Compares one range in the open views. Rejects if the primary may be the one that is wrong. */
  async confirm(table: DifferingTable, range: RowRange): Promise<DifferingRange> {
    const { found, isDecided } = await this.#compare(table, range);
    if (isDecided) return found;
    throw new DisputedError(`most servers do not confirm the primary's rows of ${nameOf(table)}`);
  }

  async #searchAccounts(table: DifferingTable, accounts: readonly string[]): Promise<void> {
    const range = { after: null, upTo: null, accounts };
    this.#options.onRange(table);
    const found = await this.#options.views.withRetries(() => this.confirm(table, range));
    // An equal table may differ by the time of the repair, which must replace an account whole.
    this.#found.push({ ...found, odd: this.#options.replicas });
  }

  /** Reads only the rows that the comparison has not found equal. */
  async #searchRest(table: DifferingTable, found: FoundRanges | undefined): Promise<void> {
    const { views, onRange } = this.#options;
    onRange(table);
    const request = { table, after: null, rows: 1 };
    const { keyTypes } = await views.withRetries(() => views.askPrimary('nextKey', request));
    if (found?.keyTypes !== keyTypes) return await this.#search(table, null);
    // A range without an end may have received any number of rows since.
    if (!found.isComplete || found.ranges.at(-1)?.upTo === null)
      return await this.#search(table, { after: found.ranges[0]?.after ?? null, keyTypes });
    for (const range of found.ranges) {
      const now = await views.withRetries(() => this.#compare(table, range));
      if (now.found.odd.length > 0) await this.#add(now.found);
    }
  }

  async #search(table: DifferingTable, from: SearchPosition | null): Promise<void> {
    const { views, clock, onRange } = this.#options;
    const size = new RangeSize();
    let position = from;
    let wanted = size.rows;
    /** The rows of the differing ranges that directly precede `position`. */
    let runRows = 0;
    for (;;) {
      onRange(table);
      const begunMs = clock.monotonicMs();
      const { found, keyTypes } = await views.withRetries(() =>
        this.#next(table, position, wanted),
      );
      const isEqual = found.odd.length === 0;
      // Larger ranges replace some equal rows too, and take fewer requests when many differ.
      const least = Math.max(runRows, Math.ceil((this.#found.length + 1) / rangesPerRow));
      const smallest = Math.min(rangeRowsMax, least);
      if (!isEqual && keyTypes !== '' && wanted > smallest) {
        wanted = Math.max(smallest, Math.floor(Math.min(wanted, found.rows) / 4));
        continue;
      }
      if (!isEqual) await this.#add(found);
      if (found.range.upTo === null) return;
      if (wanted === size.rows) size.took(clock.monotonicMs() - begunMs);
      position = { after: found.range.upTo, keyTypes };
      runRows = isEqual ? 0 : runRows + wanted;
      wanted = Math.min(size.rows, 2 * wanted);
    }
  }

  async #next(
    table: DifferingTable,
    position: SearchPosition | null,
    rows: number,
  ): Promise<{ readonly found: DifferingRange; readonly keyTypes: string }> {
    const after = position?.after ?? null;
    const request = { table, ...position, after, rows };
    const { key, keyTypes } = await this.#options.views.askPrimary('nextKey', request);
    if (position !== null && keyTypes !== position.keyTypes)
      throw new CompareError('moment', `the key of ${nameOf(table)} was changed`);
    return { found: (await this.#compare(table, { after, upTo: key })).found, keyTypes };
  }

  async #add(found: DifferingRange): Promise<void> {
    const { table, range, rows } = found;
    await this.#options.views.withRetries(() => this.confirm(table, range));
    this.#found.push(found);
    this.#foundRows += rows;
    if (this.#foundRows <= repairedRowsMax) return;
    const limit = repairedRowsMax.toLocaleString('en');
    throw new CompareError('never', `more than ${limit} rows would have to be replaced`);
  }

  async #compare(
    table: DifferingTable,
    range: RowRange,
  ): Promise<{ readonly found: DifferingRange; readonly isDecided: boolean }> {
    const { views, replicas, serverCount } = this.#options;
    const { primary } = views;
    const hashes = await views.askAll('hash', { table, range });
    const answers = hashes.map(({ node, answer }) => ({ node, ...answer }));
    const unfit = replicas.find((id) => id === primary || views.missing.has(id));
    if (unfit !== undefined)
      throw new DisputedError(views.missing.get(unfit) ?? `${unfit} has become the primary`);
    const verdict = classifyByPrimary(answers, primary);
    const odd = verdict.kind === 'equal' ? [] : verdict.odd.filter((id) => replicas.includes(id));
    const majority = classifyByMajority(answers, { primary, memberCount: serverCount });
    const checksum = answers.find(({ node }) => node === primary)?.text ?? '';
    const rows = Math.max(...answers.map((answer) => answer.rows));
    return {
      found: { table, range, odd, checksum, rows },
      isDecided: odd.length === 0 || table.isPrimaryRight || majority.kind === 'followers-odd',
    };
  }
}
