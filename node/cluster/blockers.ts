import type { RunningWriter } from '../../mysql-bridge/server/sessions/running-writers.ts';
import type { SessionList } from '../../proxy/index.ts';

// Finds the work on a primary that blocks a switchover, and that the proxy does not wait for. Pure.

export interface Blocker extends Omit<RunningWriter, 'event' | 'isIdle'> {
  /** Such as `the event shop.nightly`. */
  readonly what: string;
  /** Only a stop ends it. Any other switchover fails instead. */
  readonly isSpared: boolean;
}

/** `list` must have been read after `writers`, so that it has every client that is still there. */
export function blockersOf(writers: readonly RunningWriter[], list: SessionList): Blocker[] {
  return writers.flatMap((writer) => {
    const { connectionId, holdsLock, isKilled, seconds, user } = writer;
    const kind = classify(writer, list);
    return kind === null ? [] : [{ connectionId, holdsLock, isKilled, seconds, user, ...kind }];
  });
}

function classify(
  { connectionId, event, isIdle, user }: RunningWriter,
  { sessions, total }: SessionList,
): Pick<Blocker, 'what' | 'isSpared'> | null {
  if (event !== null) return { what: `the event ${event}`, isSpared: false };
  const session = sessions.find((one) => one.connectionId === connectionId);
  if (typeof session?.busyMs === 'number') return null;
  if (session === undefined && user === 'root')
    return { what: 'a write or a lock of root on the socket', isSpared: true };
  if (isIdle) return { what: 'a session that has locked tables', isSpared: false };
  // A list that is too long leaves out the idle sessions first.
  const mayBeUnlisted = total > sessions.length && sessions.every(({ busyMs }) => busyMs !== null);
  if (session !== undefined || mayBeUnlisted) return null;
  return { what: 'a statement whose client has gone', isSpared: false };
}
