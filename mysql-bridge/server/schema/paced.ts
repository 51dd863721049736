import { setImmediate } from 'node:timers/promises';

/** Runs a generator to its end, and lets the node do its other work whenever it yields. */
export async function paced<Result>(steps: Generator<void, Result>): Promise<Result> {
  let step = steps.next();
  for (; !step.done; step = steps.next()) await setImmediate();
  return step.value;
}
