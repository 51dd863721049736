// Decides whether binraft was less available than a plain MySQL on one day. Pure.

export const clientKinds = [
  'writers',
  'transactions',
  'rivals',
  'readers',
  'replica readers',
  'logins',
  'idle sessions',
] as const;
export type ClientKind = (typeof clientKinds)[number];
export const readWriteClients: readonly ClientKind[] = clientKinds.filter(
  (kind) => kind !== 'replica readers',
);

/** What the clients of one kind went through. */
export interface Harm {
  readonly errors: number;
  /** The longest time in which one client tried without success. */
  readonly pauseMs: number;
}

/** One day on one system. */
export interface Outcome {
  readonly harm: Readonly<Record<ClientKind, Harm>>;
  /** Acknowledged writes that some server lacks. */
  readonly missingWrites: number;
  /** What was still wrong when the time for recovery was over. */
  readonly unhealed: string | null;
  /** Why the trouble was not proven, or which of the day's own checks failed. */
  readonly failedCheck: string | null;
}

/** Known harm, which passes the test up to these bounds for each kind of client. */
export interface Allowance extends Partial<Harm> {
  /** The default is all kinds. */
  readonly clients?: readonly ClientKind[];
  readonly reason: string;
  /** Every system that commits by consensus has this harm. All other harm is not fixed. */
  readonly isByDesign?: boolean;
}

/** How a day departs from the plain comparison. */
export interface Terms {
  /** The first one that covers a harm explains it. */
  readonly allowances?: readonly Allowance[];
  /** binraft promises this limit, even if the plain server pauses for longer. */
  readonly pauseMsMax?: number;
}

export interface Verdict {
  readonly kind: 'no worse' | 'worse by design' | 'worse, not fixed' | 'failed';
  /** The reasons for this kind. Those for a milder one are left out. */
  readonly reasons: readonly string[];
}

export interface Outcomes {
  readonly plain: Outcome;
  readonly binraft: Outcome;
}

/** The most that counts as the same harm, since two runs on one system differ too. */
function similarTo({ errors, pauseMs }: Harm): Harm {
  return { errors: errors === 0 ? 0 : errors * 1.5 + 10, pauseMs: pauseMs * 1.5 + 1000 };
}

export function verdictOf(outcomes: Outcomes, terms: Terms = {}): Verdict {
  const { allowances = [], pauseMsMax = Infinity } = terms;
  const failures = [...faultsOf(outcomes.binraft)];
  // Without a sound run of the plain server, there is nothing to compare with.
  failures.push(...faultsOf(outcomes.plain).map((fault) => `on the plain MySQL, ${fault}`));
  const { pauseMs } = totalOf(Object.values(outcomes.binraft.harm));
  if (pauseMs > pauseMsMax) failures.push(`a pause exceeded ${seconds(pauseMsMax)}`);
  const excuses = new Set<Allowance>();
  for (const kind of clientKinds) {
    const plain = outcomes.plain.harm[kind];
    const binraft = outcomes.binraft.harm[kind];
    const own = allowances.filter(({ clients }) => clients?.includes(kind) ?? true);
    for (const measure of ['errors', 'pauseMs'] as const) {
      if (binraft[measure] <= similarTo(plain)[measure]) continue;
      const allowance = own.find((bounds) => binraft[measure] <= (bounds[measure] ?? 0));
      if (allowance === undefined) failures.push(`${kind} ${excess[measure](binraft, plain)}`);
      else excuses.add(allowance);
    }
  }
  if (failures.length > 0) return { kind: 'failed', reasons: failures };
  return excusedBy([...excuses]);
}

function excusedBy(allowances: readonly Allowance[]): Verdict {
  const reasonsOf = (some: readonly Allowance[]): readonly string[] => [
    ...new Set(some.map(({ reason }) => reason)),
  ];
  const unfixed = allowances.filter(({ isByDesign }) => isByDesign !== true);
  if (unfixed.length > 0) return { kind: 'worse, not fixed', reasons: reasonsOf(unfixed) };
  const kind = allowances.length > 0 ? 'worse by design' : 'no worse';
  return { kind, reasons: reasonsOf(allowances) };
}

const excess: Readonly<Record<keyof Harm, (binraft: Harm, plain: Harm) => string>> = {
  errors: (binraft, plain) => `got ${binraft.errors} errors instead of ${plain.errors}`,
  pauseMs: (binraft, plain) =>
    `paused for ${seconds(binraft.pauseMs)} instead of ${seconds(plain.pauseMs)}`,
};

/** The faults that no allowance excuses. */
export function faultsOf({ missingWrites, unhealed, failedCheck }: Outcome): readonly string[] {
  return [
    ...(missingWrites > 0 ? [`${missingWrites} acknowledged writes are missing`] : []),
    ...(unhealed === null ? [] : [`a person is needed: ${unhealed}`]),
    ...(failedCheck === null ? [] : [`a check failed: ${failedCheck}`]),
  ];
}

export function totalOf(harms: readonly Harm[]): Harm {
  return {
    errors: harms.reduce((sum, { errors }) => sum + errors, 0),
    pauseMs: Math.max(0, ...harms.map(({ pauseMs }) => pauseMs)),
  };
}

export function byKind(harmOf: (kind: ClientKind) => Harm): Outcome['harm'] {
  return Object.fromEntries(clientKinds.map((kind) => [kind, harmOf(kind)])) as Outcome['harm'];
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
