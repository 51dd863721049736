import type { Clock } from '../../../base/clock.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import type { Raft, RaftStatus } from '../../../raft/raft-api.ts';

/** Without writers, or if the promotion takes long, no commit ends the wait. */
export const firstCommitMsMax = 400;

/**
 * Clients wait from a change of leader until its first transaction, and all other work in that time
 * takes processors from the promotion and from the sessions that move. Work that can wait calls
 * this first. It settles early if `isUrgent` holds for a status. Never rejects.
 */
export async function untilFirstCommit(
  { raft, clock }: { readonly raft: Pick<Raft, 'onProgress' | 'status'>; readonly clock: Clock },
  isUrgent: (status: RaftStatus) => boolean = () => false,
): Promise<void> {
  const over = Promise.withResolvers<void>();
  /** The first status in which the entry that opens its term was committed. */
  let opened: RaftStatus | null = null;
  const observe = (): void => {
    const { status } = raft;
    if (opened?.term !== status.term) opened = status.isTailDecided ? status : null;
    if (isUrgent(status) || status.commitIndex > (opened ?? status).commitIndex) over.resolve();
  };
  const unsubscribe = raft.onProgress(observe);
  observe();
  await withinDeadline(over.promise, firstCommitMsMax, clock);
  unsubscribe();
}
