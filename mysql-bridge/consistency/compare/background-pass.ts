import type { Clock } from '../../../base/clock.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { CheckPass, CheckRecord } from './check-record.ts';
import {
  type CheckProgress,
  type CheckSummary,
  isBrokenOff,
  joinSummaries,
  summaryOf,
} from './check-report.ts';
import { runCheck } from './check-run.ts';
import type { ComparedNode } from './compare-protocol.ts';
import { ComparedViews } from './compared-views.ts';
import { type ComparedName, weightOf } from './core/compared-name.ts';
import { beginOrder, nextBatch, orderAfter, remainingNames } from './core/pass-order.ts';
import { listNames } from './name-list.ts';
import type { Pacer } from './pacer.ts';

export interface PassParts {
  readonly clock: Clock;
  readonly pacer: Pacer;
  readonly signal: AbortSignal;
  nodes(): readonly ComparedNode[];
  wait(ms: number): Promise<void>;
  /** Receives each checkpoint from which the pass could resume. */
  onPass(pass: CheckPass): void;
  onProgress(progress: CheckProgress): void;
  onFindings(summary: CheckSummary): void;
}

/** A pass waits this long for an absent node, as in a rolling restart, and then leaves it out. */
const absenceMsMax = 600_000;
const retryMs = 30_000;

/**
 * Continues the pass of this record, or begins one. Rejects with CompareError if fewer than two
 * nodes can be compared, and with the signal's reason.
 */
export async function comparePass(record: CheckRecord, parts: PassParts): Promise<CheckSummary> {
  const names = await listAll(parts);
  const begun = { order: beginOrder(names, record.open), position: null, found: null };
  return await new Pass(record.pass ?? begun, names, parts).run();
}

async function listAll(parts: PassParts): Promise<readonly ComparedName[]> {
  const options = { ...parts, nodes: parts.nodes(), isBackground: true, isPrimaryRight: false };
  const views = new ComparedViews({ ...options, isYielding: true });
  try {
    return (await listNames(views, [])).names;
  } finally {
    await views.close();
  }
}

class Pass {
  readonly #parts: PassParts;
  readonly #totalWeight: number;
  #pass: CheckPass;
  #remaining: readonly ComparedName[];
  /** Since when a node has been absent; null while none is. */
  #absentSinceMs: number | null = null;

  constructor(pass: CheckPass, names: readonly ComparedName[], parts: PassParts) {
    this.#parts = parts;
    this.#pass = pass;
    this.#totalWeight = Math.max(1, weightOf(names));
    this.#remaining = remainingNames(pass.order, names);
  }

  async run(): Promise<CheckSummary> {
    for (;;) {
      const batch = nextBatch(this.#remaining);
      const summary = await this.#compare(batch);
      if (summary === null) continue;
      const { order, found: earlier } = this.#pass;
      const found = earlier === null ? summary : joinSummaries(earlier, summary);
      const last = batch.at(-1);
      this.#remaining = this.#remaining.slice(batch.length);
      if (last === undefined || this.#remaining.length === 0) return found;
      this.#advance({ order: orderAfter(order, last), position: null, found });
      if (summary.differences.length > 0) this.#parts.onFindings(found);
    }
  }

  /** Null if the batch must be compared again. */
  async #compare(batch: readonly ComparedName[]): Promise<CheckSummary | null> {
    const { clock, pacer, signal, nodes, wait, onProgress } = this.#parts;
    const doneWeight = this.#totalWeight - weightOf(this.#remaining);
    const report = await runCheck({
      clock,
      pacer,
      signal,
      nodes: nodes(),
      wanted: [],
      names: batch,
      isBackground: true,
      resume: this.#pass.position,
      onProgress: ({ share, doing }) =>
        onProgress({ share: (doneWeight + share * weightOf(batch)) / this.#totalWeight, doing }),
      onPosition: (position, absent) => {
        if (this.#mustWaitFor(absent)) throw new CompareError('moment', 'a node is absent');
        // The findings of earlier tables in the batch would be lost with a crash.
        if (batch.length === 1 && absent.length === 0) this.#advance({ ...this.#pass, position });
      },
    });
    const missing = report.notCompared.flatMap(({ node }) => node ?? []);
    if (this.#mustWaitFor(missing) && report.differences.length === 0) {
      await wait(retryMs);
      pacer.discount(retryMs);
      return null;
    }
    if (!isBrokenOff(report)) return summaryOf(report);
    this.#parts.onFindings(summaryOf(report));
    throw new CompareError('moment', report.notCompared.map(({ reason }) => reason).join('; '));
  }

  #mustWaitFor(missing: readonly string[]): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#absentSinceMs = missing.length === 0 ? null : (this.#absentSinceMs ?? nowMs);
    return this.#absentSinceMs !== null && nowMs - this.#absentSinceMs < absenceMsMax;
  }

  #advance(pass: CheckPass): void {
    this.#pass = pass;
    this.#parts.onPass(pass);
  }
}
