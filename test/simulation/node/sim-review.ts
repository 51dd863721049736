import type {
  IntakeReview,
  ReviewVerdict,
} from '../../../mysql-bridge/replication/intake/intake-review.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { FaultTable } from './fault-table.ts';
import type { SimCluster } from './sim-cluster.ts';

/** What the review does with the next transaction of a server. */
export interface PlannedReview {
  readonly takesMs: number;
  readonly verdict: ReviewVerdict;
}

/** No session has this id, so the clients' statements are not refused afterwards. */
const rejection = { connectionId: 0, reason: 'it was planned', isCertain: true, event: null };
/** A longer wait would count as stuck commits. */
const reviewMsMax = 3000;

function planning(verdict: ReviewVerdict) {
  return ({ cluster, forUs }: { readonly cluster: SimCluster; readonly forUs: number }): void => {
    const takesMs = Math.min(forUs / 1000, reviewMsMax);
    if (cluster.primary !== null) cluster.primary.mysqld.nextReview = { takesMs, verdict };
  };
}

export const reviewFaults: FaultTable<Parameters<ReturnType<typeof planning>>[0]> = {
  'slow-review': planning({ kind: 'pass' }),
  'rejected-statement': planning({ kind: 'reject', ...rejection }),
};

/** The simulated servers log everything, so only a fault gives the review something to do. */
export function simReview(
  { clock }: SimProcess,
  mysqld: { nextReview: PlannedReview | null },
): IntakeReview {
  return {
    take: ({ fragment }) => {
      const planned = fragment === 0 ? mysqld.nextReview : null;
      if (planned === null) return null;
      mysqld.nextReview = null;
      return clock.delay(planned.takesMs).then(() => planned.verdict);
    },
    begin: () => {
      mysqld.nextReview = null;
    },
    isOrdered: ({ numbering }) => numbering.hasKey,
    close: () => undefined,
  };
}
