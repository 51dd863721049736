import type { RunPlan } from '../simulation/kernel/index.ts';
import { WorkerPool } from '../simulation/worker-pool.ts';

/** Runs plans on the unchanged code. Many mutations are found by the same plan, which runs once. */
export class Control implements AsyncDisposable {
  readonly #pool = new WorkerPool(0);
  readonly #results = new Map<string, Promise<boolean>>();

  holds(plan: RunPlan): Promise<boolean> {
    const key = JSON.stringify(plan);
    const result = this.#results.get(key) ?? this.#run(plan);
    this.#results.set(key, result);
    return result;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool[Symbol.asyncDispose]();
  }

  async #run(plan: RunPlan): Promise<boolean> {
    const { report } = await this.#pool.run({ kind: 'plan', plan });
    return report.violation === null;
  }
}
