import type { RunPlan, RunReport } from './kernel/index.ts';

/** Runs that one shrinking may take. */
const attemptsMax = 250;

export interface Shrunk {
  readonly plan: RunPlan;
  readonly report: RunReport;
  readonly attempts: number;
}

type Run = (plan: RunPlan) => Promise<RunReport>;

/**
 * Makes a failing plan smaller while it breaks the same rule: a shorter run, fewer faults (by delta
 * debugging; Zeller and Hildebrandt 2002), knobs turned off, fewer nodes, shorter faults. The
 * random streams are independent, so a removal hardly disturbs the rest.
 */
export async function shrink(
  failing: { readonly plan: RunPlan; readonly report: RunReport },
  run: Run,
): Promise<Shrunk> {
  const shrinking = new Shrinking(failing, run);
  while (await shrinking.pass());
  return shrinking.result;
}

class Shrinking {
  readonly #run: Run;
  readonly #rule: string | undefined;
  #plan: RunPlan;
  #report: RunReport;
  #attempts = 0;

  constructor(failing: { readonly plan: RunPlan; readonly report: RunReport }, run: Run) {
    this.#run = run;
    this.#rule = failing.report.violation?.rule;
    this.#plan = failing.plan;
    this.#report = failing.report;
  }

  get result(): Shrunk {
    return { plan: this.#plan, report: this.#report, attempts: this.#attempts };
  }

  /** Tries each reduction once. Returns whether any succeeded. */
  async pass(): Promise<boolean> {
    const outcomes = [
      await this.#accepts(this.#shorter()),
      await this.#takeNodes(),
      await this.#dropFaults(),
      await this.#turnOff(),
      await this.#accepts(withShorterFaults(this.#plan)),
    ];
    return outcomes.includes(true);
  }

  async #accepts(smaller: RunPlan): Promise<boolean> {
    if (this.#attempts >= attemptsMax || isSamePlan(smaller, this.#plan)) return false;
    this.#attempts += 1;
    const found = await this.#run(smaller);
    if (found.violation === null || found.violation.rule !== this.#rule) return false;
    this.#plan = smaller;
    this.#report = found;
    return true;
  }

  /** Ends the first phase where the rule broke. */
  #shorter(): RunPlan {
    const plan = this.#plan;
    const faultyMs = Math.min(plan.faultyMs, this.#report.simulatedMs + 10);
    return { ...plan, faultyMs, faults: plan.faults.filter(({ atMs }) => atMs < faultyMs) };
  }

  async #takeNodes(): Promise<boolean> {
    // With fewer nodes the second site is incomplete, which breaks a rule by itself.
    if (this.#plan.scenario === 'sites') return false;
    for (const nodeCount of [3, 5]) {
      if (nodeCount >= this.#plan.nodeCount) break;
      if (await this.#accepts({ ...this.#plan, nodeCount })) return true;
    }
    return false;
  }

  async #dropFaults(): Promise<boolean> {
    let isSmaller = false;
    for (let size = this.#plan.faults.length; size >= 1; size = Math.floor(size / 2)) {
      // Go backwards, so that the indexes of the remaining faults do not change.
      for (let end = this.#plan.faults.length; end > 0; end -= size) {
        const faults = this.#plan.faults.filter(
          (_, position) => position < end - size || position >= end,
        );
        if (await this.#accepts({ ...this.#plan, faults })) isSmaller = true;
      }
    }
    return isSmaller;
  }

  async #turnOff(): Promise<boolean> {
    let isSmaller = false;
    for (const name of Object.keys(this.#plan.knobs)) {
      if (this.#plan.knobs[name] === 0) continue;
      const knobs = { ...this.#plan.knobs, [name]: 0 };
      if (await this.#accepts({ ...this.#plan, knobs })) isSmaller = true;
    }
    return isSmaller;
  }
}

function isSamePlan(left: RunPlan, right: RunPlan): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

function withShorterFaults(plan: RunPlan): RunPlan {
  const faults = plan.faults.map((fault) => ({ ...fault, forMs: Math.ceil(fault.forMs / 2) }));
  return { ...plan, faults };
}
