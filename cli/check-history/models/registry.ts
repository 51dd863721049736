import { HistoryModelError } from '../errors.ts';
import type { HistoryValue, Operation } from '../history.ts';
import { consistencyLevels } from '../list-append/consistency.ts';
import { formatValue, isArray } from '../values.ts';
import type { Model } from '../verdict.ts';
import { setFullLevels } from './set-full.ts';

/** The user's options for a model. One that the model does not take is refused. */
export interface ModelOptions {
  readonly consistency?: string | null;
  /** Value of a register before the first write. */
  readonly initial?: HistoryValue | undefined;
  /** The sum of all balances in a bank. */
  readonly total?: number | bigint | undefined;
}

interface Entry {
  /** The model's consistency levels. The first is the strictest, and the default. */
  readonly levels?: readonly string[];
  readonly takes?: readonly ('initial' | 'total')[];
  /** Whether the model fits these operations. The first that fits is the guess. */
  readonly fits: (operations: readonly Operation[]) => boolean;
  readonly load: (options: ModelOptions) => Promise<Model>;
}

const models = {
  register: {
    takes: ['initial'],
    fits: (operations) => areAll(operations, 'read', 'write'),
    load: async ({ initial = null }) => (await import('./register.ts')).createRegister({ initial }),
  },
  'cas-register': {
    takes: ['initial'],
    fits: (operations) => areAll(operations, 'read', 'write', 'cas'),
    load: async ({ initial = null }) =>
      (await import('./register.ts')).createCasRegister({ initial }),
  },
  mutex: {
    fits: (operations) => areAll(operations, 'acquire', 'release'),
    load: async () => (await import('./mutex.ts')).createMutex(),
  },
  counter: {
    fits: (operations) => areAll(operations, 'add', 'read') && readsNumbers(operations),
    load: async () => (await import('./counter.ts')).createCounter(),
  },
  bank: {
    takes: ['total'],
    fits: (operations) => areAll(operations, 'read', 'transfer'),
    load: async ({ total }) =>
      (await import('./bank.ts')).createBank(total === undefined ? {} : { total }),
  },
  set: {
    fits: (operations) => areAll(operations, 'add', 'read') && !readsWhileAdding(operations),
    load: async () => (await import('./set.ts')).createSet(),
  },
  'set-full': {
    levels: setFullLevels,
    fits: (operations) => areAll(operations, 'add', 'read'),
    load: async ({ consistency }) =>
      (await import('./set-full.ts')).createSetFull({ level: levelOf(setFullLevels, consistency) }),
  },
  'list-append': {
    levels: consistencyLevels,
    fits: (operations) => {
      if (!isTransactional(operations)) return false;
      const steps = stepsOf(operations);
      return steps.has('append') || !steps.has('w');
    },
    load: async ({ consistency }) =>
      (await import('../list-append/list-append-model.ts')).createListAppendModel({
        consistency: levelOf(consistencyLevels, consistency),
      }),
  },
  'long-fork': {
    fits: (operations) =>
      isTransactional(operations) &&
      [...stepsOf(operations)].every((step) => step === 'w' || step === 'r'),
    load: async () => (await import('./long-fork.ts')).createLongForkModel(),
  },
  prefix: {
    fits: (operations) =>
      areAll(operations, 'append', 'read', 'read-latest') &&
      operations.some(({ f }) => f === 'append'),
    load: async () => (await import('./prefix.ts')).createPrefix(),
  },
} as const satisfies Readonly<Record<string, Entry>>;

export type ModelName = keyof typeof models;
const entries = Object.entries<Entry>(models) as readonly (readonly [ModelName, Entry])[];
export const modelNames: readonly ModelName[] = entries.map(([name]) => name);

/** A model by its name; its code is loaded only now. */
export function loadModel(name: string, options: ModelOptions = {}): Promise<Model> {
  const [, known] = entries.find(([one]) => one === name) ?? [];
  if (known === undefined) {
    throw new HistoryModelError(`there is no model "${name}": choose ${modelNames.join(', ')}`);
  }
  const { levels = [], takes = [], load } = known;
  const { consistency = null } = options;
  if (consistency !== null && !levels.includes(consistency)) {
    const choice = levels.length === 0 ? 'takes no --consistency' : `knows ${levels.join(', ')}`;
    throw new HistoryModelError(`${name} ${choice}, not "${consistency}"`);
  }
  for (const option of ['initial', 'total'] as const) {
    if (options[option] === undefined || takes.includes(option)) continue;
    throw new HistoryModelError(`${name} takes no --${option}`);
  }
  return load(options);
}

function levelOf<Level extends string>(
  levels: readonly [Level, ...Level[]],
  asked: string | null | undefined,
): Level {
  return levels.find((level) => level === asked) ?? levels[0];
}

/** Returns the first model that fits the operations, or throws an error that lists them. */
export function guessModel(operations: readonly Operation[]): ModelName {
  const [fitting] = entries.find(([, { fits }]) => fits(operations)) ?? [];
  if (fitting !== undefined) return fitting;
  const done = isTransactional(operations)
    ? `transactions of ${[...stepsOf(operations)].map((step) => formatValue(step, 20)).join(', ')}`
    : `operations ${[...new Set(operations.map(({ f }) => f))].map((f) => `"${f}"`).join(', ')}`;
  throw new HistoryModelError(
    `no model is known for ${done}: name one with --model (${modelNames.join(', ')})`,
  );
}

function areAll(operations: readonly Operation[], ...known: readonly string[]): boolean {
  return operations.every(({ f }) => known.includes(f));
}

/** Reads of a counter return numbers, and those of a set return collections. */
function readsNumbers(operations: readonly Operation[]): boolean {
  const first = operations.find(isDoneRead);
  return first !== undefined && !isArray(first.output);
}

/** If reads overlap with additions, every read is worth checking, and not only the last. */
function readsWhileAdding(operations: readonly Operation[]): boolean {
  const first = operations.find(isDoneRead);
  const lastAddAt = operations.findLast(({ f }) => f === 'add')?.callAt ?? 0;
  return first !== undefined && first.callAt < lastAddAt;
}

function isDoneRead({ f, outcome }: Operation): boolean {
  return f === 'read' && outcome === 'ok';
}

function isTransactional(operations: readonly Operation[]): boolean {
  return areAll(operations, 'txn', 'read', 'write');
}

/** The kinds of steps in the transactions, such as `append`, `r` and `w`. */
function stepsOf(operations: readonly Operation[]): ReadonlySet<HistoryValue> {
  const steps = new Set<HistoryValue>();
  for (const { input } of operations) {
    if (!isArray(input)) continue;
    for (const step of input) if (isArray(step)) steps.add(step[0] ?? null);
  }
  return steps;
}
