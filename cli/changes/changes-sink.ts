import { addAbortListener } from 'node:events';
import { after, type Clock } from '../../base/clock.ts';

/** Where `binraft changes` puts its events. The methods reject with a ChangesError. */
export interface ChangesSink extends Disposable {
  /** Settles when the events are on their way, so a reader that is slow holds the stream up. */
  write(lines: Buffer): Promise<void>;
  /** Settles when all that was written is safe. It is called only between transactions. */
  confirm(): Promise<void>;
}

/** After Ctrl-C the reader gets this long to take the current batch, so that it is not repeated. */
const graceMs = 5000;

/** Settles as `work` does, or rejects with the signal's reason some time after it has aborted. */
export async function withGrace<Result>(
  work: Promise<Result>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<Result> {
  const late = Promise.withResolvers<never>();
  using stack = new DisposableStack();
  const begin = (): void => {
    if (!stack.disposed) stack.defer(after(clock, graceMs, () => late.reject(signal.reason)));
  };
  stack.use(addAbortListener(signal, begin));
  return await Promise.race([work, late.promise]);
}
