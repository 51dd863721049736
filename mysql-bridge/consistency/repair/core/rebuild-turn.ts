/**
 * A node's stage in a rebuild. `wanted` waits for its turn. `under-way` lasts from before the old
 * data is touched until the new server has applied what the log held then, or has stopped with an
 * error.
 */
export type RebuildStage = 'none' | 'wanted' | 'under-way';

/** The server of another member, as far as a rebuild here depends on it. */
export interface OtherServer {
  readonly id: string;
  /** Null when the node does not answer. */
  readonly server: {
    /** A mysqld is running, on data that is not marked for rebuild. */
    readonly isUp: boolean;
    readonly isPrimary: boolean;
    readonly rebuild: RebuildStage;
    /** Everything up to this index of the log is in its data. */
    readonly appliedIndex: number;
    /** The transaction at which its replication has stopped. */
    readonly replicationStop: { readonly gtid: string; readonly isReplayed: boolean } | null;
  } | null;
}

export interface RebuildRequest {
  readonly self: string;
  /** False if the server is marked for rebuild, so that no mysqld may run on its data. */
  readonly isRunning: boolean;
  /** The GTID that the server cannot apply, if that is the reason for the rebuild. */
  readonly stuckAt: string | null;
  readonly others: readonly OtherServer[];
  /**
   * The members that are no longer waited for, because they have been unreachable or their rebuild
   * has stalled for too long.
   */
  readonly givenUp: ReadonlySet<string>;
}

export type RebuildTurn =
  | { readonly kind: 'go' }
  /** `stage` is reported to the other nodes meanwhile. */
  | { readonly kind: 'wait'; readonly stage: RebuildStage; readonly reason: string };

/** The number of other servers that must run, so that one more failure still leaves a copy. */
const copiesMin = 2;

/**
 * Decides whether this node may discard its server's data and rebuild it. Nodes rebuild one at a
 * time, and a running server is given up only if enough others have their data.
 *
 * The caller first publishes `under-way`, and then polls the others. So if two nodes try at once,
 * at least one sees the other (Lamport's one-bit algorithm). The node with the lower id keeps its
 * claim, and the other yields.
 */
export function rebuildTurn(request: RebuildRequest): RebuildTurn {
  const { self, isRunning, stuckAt, others, givenUp } = request;
  // Data that is marked for rebuild is lost already, so its node need not wait forever. A running
  // server waits as long as it takes.
  const awaited = isRunning ? others : others.filter(({ id }) => !givenUp.has(id));
  const busy = awaited.filter(({ server }) => server?.rebuild === 'under-way');
  const [first] = busy;
  if (first !== undefined) {
    const stage = busy.some(({ id }) => id < self) ? 'wanted' : 'under-way';
    return { kind: 'wait', stage, reason: `${first.id} is being rebuilt` };
  }
  if (!isRunning) {
    const silent = awaited.find(({ server }) => server === null);
    if (silent === undefined) return { kind: 'go' };
    return wait(`${silent.id} does not answer, and may be rebuilding too`);
  }
  const alike = others.find(
    ({ server }) =>
      server?.replicationStop?.isReplayed === true && server.replicationStop.gtid === stuckAt,
  );
  if (alike !== undefined) {
    return wait(`${alike.id} was rebuilt, and cannot apply the same transaction either`);
  }
  const missing = others.filter(({ server }) => server === null || !server.isUp);
  if (others.length - missing.length >= Math.min(copiesMin, others.length)) return { kind: 'go' };
  return wait(
    `too few other copies would be left while ${idsOf(missing)} cannot be reached or runs no server`,
  );
}

/**
 * Whether enough other servers run for this node to delete its data before it has a new copy. Data
 * that is older than the log can never be brought up to date, so one server is enough for that.
 */
export function mayDeleteFirst(
  others: readonly OtherServer[],
  { isOutdated }: { readonly isOutdated: boolean },
): boolean {
  const running = others.filter(({ server }) => server?.isUp && server.rebuild !== 'under-way');
  return running.length >= (isOutdated ? 1 : copiesMin);
}

/**
 * How long a server that is marked for rebuild waits for an unreachable or stalled member. It may
 * be the only server that could serve, so without a primary it waits little longer than a failover
 * takes.
 */
export function patienceMs(others: readonly OtherServer[]): number {
  return others.some(({ server }) => server?.isPrimary === true) ? 60_000 : 10_000;
}

function wait(reason: string): RebuildTurn {
  return { kind: 'wait', stage: 'wanted', reason };
}

function idsOf(others: readonly OtherServer[]): string {
  return others.map(({ id }) => id).join(' and ');
}
