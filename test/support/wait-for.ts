import { vi } from 'vitest';
import { deadlineScale } from './deadline-scale.ts';

/** Vitest's default of one second is too short on a busy machine. */
const lastResortMs = 15_000 * deadlineScale;

/** Retries an assertion until it passes. After the timeout, it throws the last failure. */
export function waitFor<Answer>(claim: () => Answer | Promise<Answer>): Promise<Answer> {
  return vi.waitFor(claim, { timeout: lastResortMs, interval: 5 });
}
