import { pauseMsMin, eventually as poll, withLastError } from '../../cli/scratch/eventually.ts';
import { deadlineScale } from './deadline-scale.ts';

/** After this time a wait prints what it is for, so that a run that hangs explains itself. */
const noticeMs = 20_000;
/** The longest wait. Programs outside vitest get more time, because they move gigabytes. */
export const lastResortMs: number =
  (process.env['VITEST'] === undefined ? 60_000 : 40_000) * deadlineScale;

/** The product's `eventually`, with a default timeout and a notice when the wait is long. */
export async function eventually<Answer>(
  ask: () => Promise<Answer | null>,
  what: string,
  timeoutMs: number = lastResortMs,
  pauseMsMax?: number,
): Promise<Answer> {
  let last: unknown = null;
  const remember = (thrown: unknown): never => {
    last = thrown;
    throw thrown;
  };
  const printNotice = (): boolean =>
    process.stderr.write(`still waiting until ${withLastError(what, last)}\n`);
  using _notice = setTimeout(printNotice, noticeMs).unref();
  return await poll(() => ask().catch(remember), what, timeoutMs, pauseMsMax);
}

/** For a condition that is cheap to test: it is tested often, however long the wait is. */
export async function until(condition: () => boolean, what: string): Promise<void> {
  await eventually(async () => (condition() ? true : null), what, lastResortMs, pauseMsMin);
}
