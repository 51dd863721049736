import { valuesEqual } from '../values.ts';
import type { Anomaly } from '../verdict.ts';
import { type CycleName, nameOfCycle } from './cycle-kinds.ts';
import type { Cycle, CycleStep } from './cycle-search.ts';
import { kindName } from './dependency-graph.ts';
import { intAt, itemAt } from './numbers.ts';
import type { List, Transactions } from './transactions.ts';
import { type Versions, writerAt } from './versions.ts';
import { elementText, keyText, listText } from './wording.ts';

/** Puts a cycle into words: what it is called, and why each transaction comes before the next. */
export function explainCycle(
  transactions: Transactions,
  versions: Versions,
  cycle: Cycle,
): Anomaly {
  const name = nameOfCycle(cycle);
  const names = cycle.map((_, position) => `T${position + 1}`);
  return {
    name,
    explanation: `${meanings[name]} ${[...names, 'T1'].join(' → ')}: each comes before the next, so T1 comes before itself.`,
    operations: cycle.map(({ from }) => itemAt(transactions.operations, from)),
    steps: cycle.map((step, position) =>
      explainStep(
        { transactions, versions, step },
        { from: itemAt(names, position), to: itemAt(names, (position + 1) % names.length) },
      ),
    ),
  };
}

const meanings: Readonly<Record<CycleName, string>> = {
  G0: 'Transactions appended to keys in opposite orders (write cycle).',
  G1c: 'Each transaction depends on what the other did (circular information flow).',
  'G-single': 'A transaction saw a part of the database older than what it depends on (read skew).',
  'G-nonadjacent': 'Transactions saw the same changes in different orders (long fork).',
  'G2-item': 'Each of these transactions missed what another of them appended (write skew).',
  'G0-realtime': 'An append took effect before one that had been committed earlier.',
  'G1c-realtime': 'A transaction saw what was only begun after it had ended.',
  'G-single-realtime': 'A transaction missed what had been committed before it began (stale read).',
  'G-nonadjacent-realtime':
    'Transactions saw the same changes in different orders (long fork), going by the clock.',
  'G2-item-realtime':
    'Each of these transactions missed what another of them appended (write skew), going by the clock.',
};

interface StepContext {
  readonly transactions: Transactions;
  readonly versions: Versions;
  readonly step: CycleStep;
}

interface Names {
  readonly from: string;
  readonly to: string;
}

function explainStep(context: StepContext, names: Names): string {
  switch (kindName(context.step.kind)) {
    case 'ww':
      return explainAppends(context, names);
    case 'wr':
      return explainRead(context, names);
    case 'rw':
      return explainMissed(context, names);
    case 'realtime':
      return explainTime(context, names);
    case 'via':
      return `${names.from} comes before ${names.to}`;
  }
}

function explainAppends(context: StepContext, { from, to }: Names): string {
  const { transactions, versions } = context;
  const append = appendOfStep(context);
  const { key, element } = describe(transactions, append);
  const keyNumber = intAt(transactions.appends.key, append);
  const slot = intAt(versions.slotOf, append);
  const isSeen = slot >= 0;
  const end = isSeen ? slot : intAt(versions.starts, keyNumber + 1);
  const before = describe(transactions, lastAppendBefore(context, keyNumber, end)).element;
  return isSeen
    ? `${from} appended ${before} to ${key}, and ${to} the ${element} that stands next to it`
    : `${from} appended ${before} to ${key}, the last element that any read shows, and ${to} the ${element} that none shows yet`;
}

/** The last append of the step's first transaction to a key, before a slot. */
function lastAppendBefore(
  { transactions, versions, step }: StepContext,
  key: number,
  end: number,
): number {
  for (let slot = end - 1; slot >= intAt(versions.starts, key); slot -= 1) {
    if (writerAt(transactions, versions, slot) === step.from) return intAt(versions.appendAt, slot);
  }
  return -1;
}

function explainRead(context: StepContext, { from, to }: Names): string {
  const { transactions, step } = context;
  const { key, element } = describe(transactions, step.label);
  const list = findRead(context, step.to, true);
  return `${to} read ${key} as ${listText(list)}, to which ${from} had appended ${element}`;
}

function explainMissed(context: StepContext, { from, to }: Names): string {
  const { key, element } = describe(context.transactions, appendOfStep(context));
  const list = findRead(context, context.step.from, false);
  return `${from} read ${key} as ${listText(list)}, without the ${element} that ${to} appended to it`;
}

function explainTime({ transactions, step }: StepContext, { from, to }: Names): string {
  const ended = itemAt(transactions.operations, step.from).endLine;
  const began = itemAt(transactions.operations, step.to).callLine;
  return `${from} had ended${ended === null ? '' : ` (line ${ended})`} before ${to} began (line ${began})`;
}

/** The append that a step is about. For unread appends, it is the later transaction's first. */
function appendOfStep({ transactions, versions, step }: StepContext): number {
  if (step.label >= 0) return step.label;
  const key = -1 - step.label;
  const { starts, keyOf, appendOf } = transactions;
  for (
    let position = intAt(starts, step.to);
    position < intAt(starts, step.to + 1);
    position += 1
  ) {
    const append = intAt(appendOf, position);
    if (append >= 0 && intAt(keyOf, position) === key && intAt(versions.slotOf, append) < 0) {
      return append;
    }
  }
  return -1;
}

/** Finds the reader's first list of the step's key with, or without, the step's element. */
function findRead(context: StepContext, reader: number, isWith: boolean): List {
  const { starts, keyOf, listOf, appends } = context.transactions;
  const append = appendOfStep(context);
  const element = itemAt(appends.element, append);
  for (let position = intAt(starts, reader); position < intAt(starts, reader + 1); position += 1) {
    const list = itemAt(listOf, position);
    if (list === null || intAt(keyOf, position) !== intAt(appends.key, append)) continue;
    if (list.some((other) => valuesEqual(other, element)) === isWith) return list;
  }
  return [];
}

function describe(transactions: Transactions, append: number): { key: string; element: string } {
  const { appends, keys } = transactions;
  return {
    key: keyText(itemAt(keys, intAt(appends.key, append))),
    element: elementText(itemAt(appends.element, append)),
  };
}
