import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';
import { SeededRandom } from '../../base/random.ts';
import type { Nemesis } from './nemesis/nemesis.ts';
import { allNodesBack } from './nemesis/recovery.ts';
import type { FaultEvent, NemesisSite } from './nemesis/site.ts';
import type { PlannedFault } from './plan.ts';

export interface PlanRun<Site extends NemesisSite> {
  readonly site: Site;
  /** The implementation of each nemesis that the plan names. */
  readonly nemeses: Readonly<Record<string, Nemesis<Site>>>;
  readonly plan: readonly PlannedFault[];
  /** `performance.now()` at time 0 of the plan. */
  readonly originMs: number;
  /** Faults that would begin later than this after time 0 are left out. */
  readonly durationMs: number;
  /** This many faults at the start of the plan happen however late they are. */
  readonly requiredFaults: number;
  onEvent(event: FaultEvent): void;
  /** Waits until clients are being served, or until a timeout. */
  served(signal: AbortSignal): Promise<void>;
}

/** The shortest rest between the recovery of all nodes and the next fault. */
const restMsMin = 4_000;

type Timing = Omit<PlanRun<NemesisSite>, 'nemeses'>;

interface FaultProgress {
  /** `performance.now()` when the fault began. Null if it was left out. */
  readonly begun: Promise<number | null>;
  readonly ended: Promise<void>;
}

/**
 * Causes the planned faults, and returns how many were left out for lack of time. When `signal`
 * aborts, current faults end and no new one begins. A fault that fails is reported as unconfirmed.
 * Each fault begins only when clients are served, and if it leaves a majority, it lasts until they
 * are served again. A slow machine therefore delays the plan, but causes no unplanned overlap.
 */
export async function runPlan<Site extends NemesisSite>(
  options: PlanRun<Site>,
  signal: AbortSignal,
): Promise<number> {
  const progress = new Map<number, FaultProgress>();
  let leftOut = 0;
  for (const planned of options.plan) {
    const due = dueMs(planned, options, { progress, signal });
    const begun = Promise.withResolvers<number | null>();
    const ended = due.then(async (atMs) => {
      if (atMs !== null) return await runFault(planned, options, { atMs, begun, signal });
      leftOut += 1;
      begun.resolve(null);
    });
    progress.set(planned.fault, { begun: begun.promise, ended });
  }
  await Promise.all([...progress.values()].map(({ ended }) => ended));
  return leftOut;
}

interface EarlierFaults {
  /** The progress of each earlier fault, by its number. */
  readonly progress: ReadonlyMap<number, FaultProgress>;
  readonly signal: AbortSignal;
}

/** Waits until a fault may begin, and returns its time. Null if no time is left for it. */
async function dueMs(
  planned: PlannedFault,
  options: Timing,
  earlier: EarlierFaults,
): Promise<number | null> {
  const { progress } = earlier;
  const joined = options.plan.find(
    ({ beginMs, endMs }) => beginMs < planned.beginMs && endMs > planned.beginMs,
  );
  if (joined === undefined) return await dueAloneMs(planned, options, earlier);
  const partnerMs = await progress.get(joined.fault)?.begun;
  return partnerMs == null ? null : partnerMs + planned.beginMs - joined.beginMs;
}

async function dueAloneMs(
  planned: PlannedFault,
  { site, plan, originMs, durationMs, requiredFaults, served }: Timing,
  { progress, signal }: EarlierFaults,
): Promise<number | null> {
  const before = plan.filter(({ endMs }) => endMs <= planned.beginMs);
  await Promise.all(before.map(({ fault }) => progress.get(fault)?.ended));
  const plannedMs = originMs + planned.beginMs;
  if (before.length === 0) return plannedMs;
  const isLate = performance.now() > originMs + durationMs;
  if (signal.aborted || (isLate && planned.fault >= requiredFaults)) return null;
  await allNodesBack(site);
  await reached(Math.max(plannedMs, performance.now() + restMsMin), signal);
  await served(signal);
  return performance.now();
}

async function runFault<Site extends NemesisSite>(
  planned: PlannedFault,
  options: PlanRun<Site>,
  start: {
    readonly atMs: number;
    readonly begun: PromiseWithResolvers<number | null>;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { site, onEvent } = options;
  const { atMs: dueAtMs, begun, signal } = start;
  const isDue = await reached(dueAtMs, signal);
  begun.resolve(performance.now());
  if (!isDue) return;
  const nemesis = options.nemeses[planned.nemesis];
  if (nemesis === undefined) throw new Error(`no nemesis ${planned.nemesis}`);
  const { fault, nemesis: name, variant } = planned;
  const event = { fault, nemesis: name, variant };
  const over = new AbortController();
  try {
    const random = new SeededRandom(planned.seed);
    const struck = await nemesis.strike({ site, variant, random, over: over.signal });
    const { end, ...beginning } = struck;
    const isMajorityWhole = struck.isMajorityWhole && !planned.overlaps;
    onEvent({ ...event, phase: 'begin', ...beginning, isMajorityWhole });
    const served = isMajorityWhole ? options.served(signal) : Promise.resolve();
    await reached(performance.now() + planned.endMs - planned.beginMs, signal);
    await served;
    over.abort();
    onEvent({ ...event, phase: 'end', ...(await end()), isMajorityWhole });
  } catch (thrown) {
    over.abort();
    const detail = `failed: ${describe(thrown)}`;
    const atMs = performance.now();
    onEvent({ ...event, phase: 'end', atMs, detail, confirmed: false, isMajorityWhole: false });
  }
}

function describe(thrown: unknown): string {
  const cause = thrown instanceof Error ? thrown.cause : undefined;
  return cause === undefined || cause === null
    ? messageOf(thrown)
    : `${messageOf(thrown)}: ${messageOf(cause)}`;
}

/** Waits until the given time. Returns false if the signal aborts first. */
async function reached(atMs: number, signal: AbortSignal): Promise<boolean> {
  const leftMs = Math.max(0, atMs - performance.now());
  return await delay(leftMs, true, { signal }).catch(() => false);
}
