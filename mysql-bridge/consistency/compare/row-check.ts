import type { Clock } from '../../../base/clock.ts';
import { type Key, nameOf, type RowRange } from '../../formats/sql/table-sql.ts';
import { CompareError } from '../repair/compare-error.ts';
import { changedSince, keptChanging } from './changed-since.ts';
import { type CheckDifference, foundRanges } from './check-report.ts';
import type { ComparedTable } from './compare-protocol.ts';
import type { ComparedViews } from './compared-views.ts';
import type { TableProgress } from './core/compared-name.ts';
import { type CheckVerdict, classifyByPrimary, isSameVerdict } from './core/divergence.ts';
import { RangeSize } from './core/range-size.ts';
import { keyText, namedRowsMax, nameRows } from './row-names.ts';

/** A table is given up after this many consecutive failures. */
const troublesMax = 8;

export interface RowFindings {
  readonly rows: number;
  readonly difference: CheckDifference | null;
  /** Why the table is not known to be equal; null when it is, or differs. */
  readonly reason: string | null;
}

/** A table is equal on all nodes up to a key. */
export interface RowPosition {
  /** Such as `shop.orders`. */
  readonly table: string;
  readonly after: Key;
  /** See the answer to `nextKey`. */
  readonly keyTypes: string;
  readonly rows: number;
  /** Set once all rows are equal: `after` is then a key in this read of an index. */
  readonly inIndex?: string | undefined;
}

export interface RowCheckOptions {
  readonly views: ComparedViews;
  readonly table: ComparedTable;
  readonly clock: Clock;
  /** Goes on after a difference, until it is known of each replica whether it differs. */
  readonly isThorough: boolean;
  readonly resume: RowPosition | null;
  /** Called before each range. The position is null at first, and after a difference. */
  readonly pause: (position: RowPosition | null, done: TableProgress) => Promise<void>;
}

interface RangeResult {
  readonly verdict: CheckVerdict;
  /** The number of rows on the primary. */
  readonly rows: number;
  /** See `IndexDifference`. */
  readonly isPrimaryIntact: boolean;
  /** The range of a computed index is being written to, so the verdict proves nothing. */
  readonly isChanging: boolean;
}

type Step =
  | { readonly kind: 'compared' | 'end' }
  /** A failure, which is retried unless it `isLasting`. */
  | { readonly kind: 'trouble'; readonly reason: string; readonly isLasting: boolean };

/**
 * Compares the rows or one index of a table, range by range. A differing range is narrowed down
 * to its first differing row, and compared again in new views. Only a difference that is found
 * twice counts, and only if no statement has changed the table in between.
 */
export class RowCheck {
  readonly #views: ComparedViews;
  readonly #table: ComparedTable;
  readonly #clock: Clock;
  readonly #pause: RowCheckOptions['pause'];
  readonly #isThorough: boolean;
  #difference: CheckDifference | null = null;
  #after: Key | null = null;
  #columns: readonly string[] = [];
  #keyTypes = '';
  #rows = 0;
  /** The differing ranges; null unless all rows are read from the start, by the same key. */
  #ranges: RowRange[] | null;
  #hasSkippedDifference = false;
  readonly #size = new RangeSize();

  constructor(options: RowCheckOptions) {
    this.#views = options.views;
    this.#table = options.table;
    this.#clock = options.clock;
    this.#pause = options.pause;
    this.#isThorough = options.isThorough;
    this.#ranges = options.resume === null && !options.table.partitions ? [] : null;
    if (options.resume === null) return;
    this.#after = options.resume.after;
    this.#keyTypes = options.resume.keyTypes;
    this.#rows = options.resume.rows;
  }

  get #position(): RowPosition | null {
    const after = this.#after;
    if (after === null || this.#difference !== null) return null;
    return { table: nameOf(this.#table), after, keyTypes: this.#keyTypes, rows: this.#rows };
  }

  get #result(): CheckDifference | null {
    const [difference, ranges] = [this.#difference, this.#ranges];
    if (difference?.what !== 'rows' || ranges === null) return difference;
    const isComplete = this.#after === null && !this.#hasSkippedDifference;
    return { ...difference, [foundRanges]: { keyTypes: this.#keyTypes, ranges, isComplete } };
  }

  async run(): Promise<RowFindings> {
    let troubles = 0;
    for (;;) {
      await this.#pause(this.#position, { pages: 0, rows: this.#rows });
      await this.#views.ensure();
      const step = await this.#step();
      if (step.kind === 'end') return { rows: this.#rows, difference: this.#result, reason: null };
      troubles = step.kind === 'compared' ? 0 : troubles + 1;
      const isGivenUp = step.kind === 'trouble' && (step.isLasting || troubles >= troublesMax);
      if (isGivenUp) return { rows: this.#rows, difference: null, reason: step.reason };
    }
  }

  async #step(): Promise<Step> {
    try {
      return await this.#nextRange();
    } catch (thrown) {
      if (!(thrown instanceof CompareError)) throw thrown;
      if (thrown.kind === 'never')
        return { kind: 'trouble', reason: thrown.message, isLasting: true };
      await this.#views.renew();
      if (await this.#isGone()) {
        this.#difference = null;
        return { kind: 'end' };
      }
      this.#size.failed();
      return { kind: 'trouble', reason: thrown.message, isLasting: false };
    }
  }

  async #nextRange(): Promise<Step> {
    const begunMs = this.#clock.monotonicMs();
    const upTo = await this.#nextKey(this.#after, this.#size.rows);
    const range = { after: this.#after, upTo };
    const { verdict, rows } = await this.#compareRange(range);
    if (verdict.kind !== 'equal' && this.#wouldAdd(verdict.odd))
      return await this.#confirm(await this.#narrow(range, rows));
    this.#hasSkippedDifference ||= verdict.kind !== 'equal';
    this.#rows += rows;
    this.#after = upTo;
    this.#size.took(this.#clock.monotonicMs() - begunMs);
    return { kind: upTo === null ? 'end' : 'compared' };
  }

  /** Whether a difference on these nodes would add to what is known. */
  #wouldAdd(diverged: readonly string[]): boolean {
    const known = this.#difference;
    if (known === null) return true;
    if (known.what === 'rows' && (known.rows?.length ?? 0) < namedRowsMax) return true;
    return diverged.some((id) => !known.odd.includes(id));
  }

  /**
   * To read a changed page of a computed index in a view, InnoDB computes the values again.
   * Where the writer had other settings, equal servers can then answer differently. The latest
   * entries do not depend on that, so they must show the difference too.
   */
  async #compareRange(range: RowRange): Promise<RangeResult> {
    const { texts, ...inView } = await this.#hash(range, false);
    if (inView.verdict.kind === 'equal' || !this.#table.through?.isComputed) return inView;
    const latest = await this.#hash(range, true);
    if (latest.verdict.kind === 'equal') return { ...inView, verdict: latest.verdict };
    return { ...inView, isChanging: latest.texts !== texts };
  }

  async #hash(
    range: RowRange,
    isLatest: boolean,
  ): Promise<RangeResult & { readonly texts: string }> {
    const answers = await this.#views.askAll('hash', { table: this.#table, range, isLatest });
    const texts = answers.map(({ node, answer }) => ({ node, text: answer.text }));
    const { primary } = this.#views;
    const own = answers.find(({ node }) => node === primary)?.answer;
    const isPrimaryIntact = this.#table.through?.isComputed === true && own?.text === '';
    return {
      verdict: isPrimaryIntact ? classifyByPrimary(texts, primary) : this.#views.classify(texts),
      rows: own?.rows ?? 0,
      isPrimaryIntact,
      isChanging: false,
      texts: JSON.stringify(texts),
    };
  }

  /** Bisects a differing range until it has at most one row on the primary. */
  async #narrow(whole: RowRange, rowsInIt: number): Promise<RowRange> {
    let range = whole;
    let rows = rowsInIt;
    while (rows > 1 && this.#columns.length > 0) {
      const half = Math.floor(rows / 2);
      const middle = await this.#nextKey(range.after, half);
      if (middle === null) break;
      const lower = { after: range.after, upTo: middle };
      const { verdict, rows: found } = await this.#compareRange(lower);
      const isHere = verdict.kind !== 'equal';
      // Rows with the same key cannot be split.
      if (isHere && found >= rows) break;
      range = isHere ? lower : { after: middle, upTo: range.upTo };
      rows = isHere ? found : rows - found;
    }
    return range;
  }

  async #confirm(range: RowRange): Promise<Step> {
    const first = await this.#compareRange(range);
    const firstIndex = this.#views.index;
    const { through } = this.#table;
    if (through?.isComputed) {
      if (first.isChanging || first.verdict.kind === 'equal') return this.#unconfirmed(range);
      // A transaction that is still open would cause the same false difference again.
      await this.#views.askPrimary('awaitWriters', { table: this.#table });
    }
    await this.#views.renew();
    const { verdict, isChanging, isPrimaryIntact } = await this.#compareRange(range);
    const isSteady = isSameVerdict(first.verdict, verdict) && !isChanging;
    if (verdict.kind === 'equal' || !isSteady) return this.#unconfirmed(range);
    const rows = { kind: 'rows', name: nameOf(this.#table) } as const;
    const isChanged = await changedSince(this.#views, firstIndex, [rows]);
    if (isChanged(rows)) return { kind: 'trouble', reason: keptChanging, isLasting: false };
    return await this.#record(range, { verdict, isPrimaryIntact, firstIndex });
  }

  async #record(
    range: RowRange,
    seen: {
      readonly verdict: Exclude<CheckVerdict, { readonly kind: 'equal' }>;
      readonly isPrimaryIntact: boolean;
      readonly firstIndex: number;
    },
  ): Promise<Step> {
    const { verdict, isPrimaryIntact, firstIndex } = seen;
    const { through } = this.#table;
    const rows = through ? [] : await nameRows(this.#views, this.#table, range);
    const earlier = this.#difference;
    this.#difference = {
      kind: 'table',
      name: nameOf(this.#table),
      table: { schema: this.#table.schema, name: this.#table.name },
      what: through ? 'index' : 'rows',
      ...(through && {
        index: {
          name: through.index,
          isComputed: through.isComputed,
          isPrimaryIntact: isPrimaryIntact && earlier?.index?.isPrimaryIntact !== false,
        },
      }),
      keys: earlier?.keys ?? this.#shown(range),
      verdict: verdict.kind,
      odd: [...new Set([...(earlier?.odd ?? []), ...verdict.odd])],
      rows: [...(earlier?.rows ?? []), ...rows].slice(0, namedRowsMax),
      seenAt: [firstIndex, this.#views.index],
    };
    this.#ranges?.push(range);
    this.#after = range.upTo;
    const replicas = this.#views.present
      .map(({ id }) => id)
      .filter((id) => id !== this.#views.primary);
    const goesOn = this.#isThorough && range.upTo !== null && this.#wouldAdd(replicas);
    return { kind: goesOn ? 'compared' : 'end' };
  }

  /** The entries of a computed index that are being changed are left to the next comparison. */
  #unconfirmed({ upTo }: RowRange): Step {
    if (!this.#table.through?.isComputed)
      return { kind: 'trouble', reason: 'it differs, each time in another way', isLasting: false };
    this.#after = upTo;
    return { kind: upTo === null ? 'end' : 'compared' };
  }

  /**
   * Returns the end of the next range. If the table's key has changed, the comparison starts over.
   */
  async #nextKey(from: Key | null, rows: number): Promise<Key | null> {
    const request = { table: this.#table, after: from, rows, keyTypes: this.#keyTypes };
    const { key, columns, keyTypes } = await this.#views.askPrimary('nextKey', request);
    const isOther = this.#keyTypes !== keyTypes;
    this.#keyTypes = keyTypes;
    this.#columns = columns;
    if (!isOther || from === null) return key;
    this.#after = null;
    this.#rows = 0;
    this.#ranges = null;
    throw new CompareError('moment', 'its key was changed');
  }

  async #isGone(): Promise<boolean> {
    try {
      const answers = await this.#views.askAll('objects', { wanted: [this.#table] });
      return answers.every(({ answer }) => !answer.objects.some(({ kind }) => kind === 'table'));
    } catch (thrown) {
      // Trouble with one table must not end the comparison of the others.
      if (thrown instanceof CompareError) return false;
      throw thrown;
    }
  }

  /** The range as a condition, such as `id > 443 and id <= 444`. */
  #shown({ after, upTo }: RowRange): string | null {
    if (this.#columns.length === 0) return null;
    const tuple = (list: string): string => (this.#columns.length > 1 ? `(${list})` : list);
    const key = tuple(this.#columns.join(', '));
    const bounds = [
      ...(after === null ? [] : [`${key} > ${tuple(keyText(after))}`]),
      ...(upTo === null ? [] : [`${key} <= ${tuple(keyText(upTo))}`]),
    ];
    return bounds.length === 0 ? `any ${key}` : bounds.join(' and ');
  }
}
