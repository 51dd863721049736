import type { Clock } from '../base/clock.ts';
import type { BlockingSession, SessionList } from './proxy-api.ts';

const pollIntervalMs = 100;
/** Work that is younger than this when a switchover is asked for is expected to end soon. */
const youngMs = 300;

/**
 * Waits until the statements and transactions on the primary that have been running for a while
 * have ended. Returns those that are left at the deadline. Nobody else is held up meanwhile.
 */
export async function awaitLongWork(
  list: () => Promise<SessionList>,
  { clock, deadlineMs }: { readonly clock: Clock; readonly deadlineMs: number },
): Promise<readonly BlockingSession[]> {
  const begunMs = clock.monotonicMs();
  for (;;) {
    const { sessions } = await list();
    const waitedMs = clock.monotonicMs() - begunMs;
    const left = sessions.flatMap(({ busyMs, client, connectionId, port, user }) => {
      const inTransactionMs = busyMs ?? 0;
      const isLong = port === 'read-write' && inTransactionMs > waitedMs + youngMs;
      return isLong ? [{ id: connectionId, user, peer: client, inTransactionMs }] : [];
    });
    if (left.length === 0 || waitedMs >= deadlineMs) return left;
    await clock.delay(pollIntervalMs);
  }
}
