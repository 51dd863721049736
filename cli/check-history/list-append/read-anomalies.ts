import type { Operation } from '../history.ts';
import { valueKey } from '../values.ts';
import type { Anomaly } from '../verdict.ts';
import type { AnomalyCollector } from './anomaly-collector.ts';
import type { AnomalyName } from './consistency.ts';
import { intAt, itemAt } from './numbers.ts';
import { isFailed, isIntermediate, isOk, type List, type Transactions } from './transactions.ts';
import { incompatible, longestListOf, unread, type Versions } from './versions.ts';
import { elementText, keyText, listText } from './wording.ts';

/**
 * Finds the anomalies that need no cycle: elements that were never appended, belong to a failed
 * transaction or appear twice, intermediate states, and orders that another read contradicts.
 */
export function findReadAnomalies(
  transactions: Transactions,
  versions: Versions,
  collector: AnomalyCollector,
): void {
  const finder = new ReadAnomalyFinder(transactions, versions, collector);
  finder.findInReads();
  finder.findDirtyUpdates();
  finder.findReversedAppends();
}

/** For each fault, the length of the shortest prefix that shows it; 0 if the list has none. */
interface ListFaults {
  readonly garbage: number;
  readonly aborted: number;
  readonly duplicate: number;
}

class ReadAnomalyFinder {
  readonly #transactions: Transactions;
  readonly #versions: Versions;
  readonly #collector: AnomalyCollector;
  /** The faults of each key's longest list, so that its prefixes need not be scanned again. */
  readonly #faultsOfKey: ListFaults[];

  constructor(transactions: Transactions, versions: Versions, collector: AnomalyCollector) {
    this.#transactions = transactions;
    this.#versions = versions;
    this.#collector = collector;
    this.#faultsOfKey = transactions.keys.map((_, key) =>
      this.#faultsOf(key, longestListOf(transactions, versions, key)),
    );
  }

  findInReads(): void {
    const { operations, starts, listOf } = this.#transactions;
    for (let transaction = 0; transaction < operations.length; transaction += 1) {
      const end = intAt(starts, transaction + 1);
      for (let step = intAt(starts, transaction); step < end; step += 1) {
        const list = itemAt(listOf, step);
        if (list !== null && list.length > 0) this.#inspect(transaction, step, list);
      }
    }
  }

  /** Finds committed appends on top of aborted ones, which Elle calls dirty updates. */
  findDirtyUpdates(): void {
    const { keys } = this.#transactions;
    const { starts } = this.#versions;
    for (let key = 0; key < keys.length; key += 1) {
      let aborted = -1;
      for (let slot = intAt(starts, key); slot < intAt(starts, key + 1); slot += 1) {
        const writer = this.#appenderAt(slot);
        if (writer < 0) continue;
        if (isFailed(this.#transactions, writer)) {
          aborted = slot;
        } else if (aborted >= 0 && isOk(this.#transactions, writer)) {
          this.#reportDirtyUpdate(key, aborted, slot);
          aborted = -1;
        }
      }
    }
  }

  /**
   * Two appends of one transaction to a key, of which a read shows the second before the first, or
   * without it.
   */
  findReversedAppends(): void {
    const { appends, keys } = this.#transactions;
    const lastOfKey = new Int32Array(keys.length).fill(-1);
    for (let append = 0; append < appends.count; append += 1) {
      const key = intAt(appends.key, append);
      const before = intAt(lastOfKey, key);
      lastOfKey[key] = append;
      const transaction = intAt(appends.transaction, append);
      const slot = intAt(this.#versions.slotOf, append);
      if (before < 0 || slot < 0 || intAt(appends.transaction, before) !== transaction) continue;
      const slotBefore = intAt(this.#versions.slotOf, before);
      if (slotBefore < 0 || slotBefore > slot) this.#reportReversed(before, append);
    }
  }

  #inspect(transaction: number, step: number, list: List): void {
    const key = intAt(this.#transactions.keyOf, step);
    const isIncompatible = intAt(this.#versions.versionOf, step) === incompatible;
    const faults = isIncompatible ? this.#faultsOf(key, list) : itemAt(this.#faultsOfKey, key);
    const shows = (length: number): boolean => length > 0 && length <= list.length;
    if (shows(faults.garbage)) this.#reportGarbage(transaction, step, faults.garbage);
    if (shows(faults.aborted)) this.#reportAborted(transaction, step, faults.aborted);
    if (shows(faults.duplicate)) this.#reportDuplicate(transaction, step, faults.duplicate);
    if (isIncompatible) this.#reportIncompatible(transaction, step, list);
    this.#inspectEnd(transaction, step, list);
  }

  /** Adya's G1b: the state of a key between two appends of one transaction, seen by another. */
  #inspectEnd(transaction: number, step: number, list: List): void {
    const { appends } = this.#transactions;
    const append = this.#lastAppendOf(step, list);
    if (append < 0 || !isIntermediate(appends, append)) return;
    const writer = intAt(appends.transaction, append);
    if (writer === transaction || isFailed(this.#transactions, writer)) return;
    this.#report('G1b', list.length, () => {
      const key = intAt(this.#transactions.keyOf, step);
      return this.#anomaly({
        name: 'G1b',
        transactions: [writer, transaction],
        explanation:
          `T2 read ${this.#keyText(key)} as ${listText(list)}, which ends where T1 had appended ` +
          `${elementText(itemAt(list, list.length - 1))} but was yet to append more to it: no committed state ends there.`,
      });
    });
  }

  /** The append that a read shows last. */
  #lastAppendOf(step: number, list: List): number {
    const { versionOf, starts, appendAt } = this.#versions;
    const key = intAt(this.#transactions.keyOf, step);
    const version = intAt(versionOf, step);
    if (version === unread || version === 0) return -1;
    if (version > 0) return intAt(appendAt, intAt(starts, key) + version - 1);
    return this.#transactions.appends.find(key, itemAt(list, list.length - 1));
  }

  #faultsOf(key: number, list: List): ListFaults {
    const { appends } = this.#transactions;
    const seen = new Set();
    const faults = { garbage: 0, aborted: 0, duplicate: 0 };
    for (const [position, element] of list.entries()) {
      const append = appends.find(key, element);
      if (append < 0) {
        faults.garbage ||= position + 1;
      } else if (isFailed(this.#transactions, intAt(appends.transaction, append))) {
        faults.aborted ||= position + 1;
      }
      seen.add(valueKey(element));
      if (seen.size <= position) faults.duplicate ||= position + 1;
    }
    return faults;
  }

  #reportGarbage(transaction: number, step: number, length: number): void {
    this.#report('garbage-read', length, () => {
      const list = this.#listOf(step);
      return this.#anomaly({
        name: 'garbage-read',
        transactions: [transaction],
        explanation:
          `T1 read ${elementText(itemAt(list, length - 1))} in ${this.#keyText(intAt(this.#transactions.keyOf, step))}, ` +
          `which nobody ever appended to it: it read ${listText(list)}.`,
      });
    });
  }

  #reportAborted(transaction: number, step: number, length: number): void {
    this.#report('G1a', length, () => {
      const list = this.#listOf(step);
      const key = intAt(this.#transactions.keyOf, step);
      const element = itemAt(list, length - 1);
      const { appends } = this.#transactions;
      const writer = intAt(appends.transaction, appends.find(key, element));
      return this.#anomaly({
        name: 'G1a',
        transactions: [writer, transaction],
        explanation:
          `T2 read ${elementText(element)} in ${this.#keyText(key)}, which T1 had appended, but T1 failed: ` +
          `what it appended must never be seen. T2 read ${listText(list)}.`,
      });
    });
  }

  #reportDuplicate(transaction: number, step: number, length: number): void {
    this.#report('duplicate-elements', length, () => {
      const list = this.#listOf(step);
      const key = intAt(this.#transactions.keyOf, step);
      const element = itemAt(list, length - 1);
      const append = this.#transactions.appends.find(key, element);
      const writer = append < 0 ? -1 : intAt(this.#transactions.appends.transaction, append);
      const isOther = writer >= 0 && writer !== transaction;
      return this.#anomaly({
        name: 'duplicate-elements',
        transactions: isOther ? [writer, transaction] : [transaction],
        explanation:
          `${isOther ? 'T2' : 'T1'} read ${elementText(element)} in ${this.#keyText(key)} more than once, ` +
          `though it was appended once${isOther ? ', by T1' : ''}: it read ${listText(list)}.`,
      });
    });
  }

  #reportIncompatible(transaction: number, step: number, list: List): void {
    this.#report('incompatible-order', list.length, () => {
      const key = intAt(this.#transactions.keyOf, step);
      const longestStep = intAt(this.#versions.longestOf, key);
      const longest = longestListOf(this.#transactions, this.#versions, key);
      const other = this.#transactionOf(longestStep);
      const [first, second] = other === transaction ? ['T1', 'T1 also'] : ['T1', 'T2'];
      return this.#anomaly({
        name: 'incompatible-order',
        transactions: other === transaction ? [transaction] : [other, transaction],
        explanation:
          `${first} read ${this.#keyText(key)} as ${listText(longest)}, ${second} as ${listText(list)}: ` +
          'neither list is the beginning of the other, so the key had two histories.',
      });
    });
  }

  #reportReversed(first: number, second: number): void {
    const { appends } = this.#transactions;
    const key = intAt(appends.key, second);
    const longest = longestListOf(this.#transactions, this.#versions, key);
    this.#report('incompatible-order', longest.length, () => {
      const writer = intAt(appends.transaction, second);
      const reader = this.#transactionOf(intAt(this.#versions.longestOf, key));
      const [one, other] = [first, second].map((append) =>
        elementText(itemAt(appends.element, append)),
      );
      return this.#anomaly({
        name: 'incompatible-order',
        transactions: writer === reader ? [writer] : [writer, reader],
        explanation:
          `T1 appended ${one} to ${this.#keyText(key)} and then ${other}, but ${writer === reader ? 'T1' : 'T2'} read ` +
          `${listText(longest)}, where the second is not preceded by the first.`,
      });
    });
  }

  #reportDirtyUpdate(key: number, aborted: number, slot: number): void {
    this.#report('dirty-update', slot - aborted, () => {
      const { appends } = this.#transactions;
      const elementAt = (position: number): string =>
        elementText(itemAt(appends.element, intAt(this.#versions.appendAt, position)));
      const reader = this.#transactionOf(intAt(this.#versions.longestOf, key));
      return this.#anomaly({
        name: 'dirty-update',
        transactions: [this.#appenderAt(aborted), this.#appenderAt(slot), reader],
        explanation:
          `T1 failed, and yet T2's append of ${elementAt(slot)} to ${this.#keyText(key)} stands on T1's append of ` +
          `${elementAt(aborted)}, as T3 read.`,
      });
    });
  }

  #report(name: AnomalyName, size: number, build: () => Anomaly): void {
    this.#collector.add(name, size, build);
  }

  #anomaly(options: {
    readonly name: AnomalyName;
    readonly transactions: readonly number[];
    readonly explanation: string;
  }): Anomaly {
    return {
      name: options.name,
      explanation: options.explanation,
      operations: options.transactions.map(
        (transaction): Operation => itemAt(this.#transactions.operations, transaction),
      ),
      steps: [],
    };
  }

  #appenderAt(slot: number): number {
    const append = intAt(this.#versions.appendAt, slot);
    return append < 0 ? -1 : intAt(this.#transactions.appends.transaction, append);
  }

  #listOf(step: number): List {
    return itemAt(this.#transactions.listOf, step) ?? [];
  }

  #keyText(key: number): string {
    return keyText(itemAt(this.#transactions.keys, key));
  }

  /** Finds the transaction of a step by binary search. */
  #transactionOf(step: number): number {
    const { starts } = this.#transactions;
    let low = 0;
    let high = starts.length - 1;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (intAt(starts, middle) <= step) low = middle;
      else high = middle;
    }
    return low;
  }
}
