/**
 * How far a node is with a server rebuilt: not wanted, waiting for its turn, or under way, from
 * before the old data is touched until the new server has applied what the log held then, or cannot
 * go on.
 */
export type RebuildStage = 'none' | 'wanted' | 'under-way';

/** The server of another member, as far as a rebuild here depends on it. */
export interface OtherServer {
  readonly id: string;
  /** Null when the node does not answer. */
  readonly server: {
    /** A mysqld runs on data that it may keep. */
    readonly isUp: boolean;
    readonly isPrimary: boolean;
    readonly rebuild: RebuildStage;
    /** Everything up to this index of the log is in its data. */
    readonly appliedIndex: number;
    /** What it cannot apply. */
    readonly standstill: { readonly gtid: string; readonly isReplayed: boolean } | null;
  } | null;
}

export interface RebuildWish {
  readonly self: string;
  /** False when it was condemned, and no mysqld may run on its data. */
  readonly isRunning: boolean;
  /** The transaction that it cannot apply, if that is why. */
  readonly stuckAt: string | null;
  readonly others: readonly OtherServer[];
  /**
   * Members that have been silent, or under way without getting any further, for so long that
   * nobody waits for them.
   */
  readonly givenUp: ReadonlySet<string>;
}

export type RebuildTurn =
  | { readonly kind: 'go' }
  /** `stage` is what the others are told meanwhile. */
  | { readonly kind: 'wait'; readonly stage: RebuildStage; readonly reason: string };

/** Beside the one that is rebuilt, so that the loss of one more leaves one. */
const copiesMin = 2;

/**
 * Whether this node may throw away what its server has, and build it anew from the log. One node at
 * a time, and while it runs only if enough others have their data.
 *
 * Called after `under-way` was published, with answers that were asked for after that. So of two
 * nodes that want it at once at least one sees the other (Lamport's one-bit algorithm): the one
 * whose name comes first insists, the other lets it go first.
 */
export function rebuildTurn(wish: RebuildWish): RebuildTurn {
  const { self, isRunning, stuckAt, others, givenUp } = wish;
  // What no mysqld may run on is no copy: nothing is lost by not waiting for ever. A server that
  // runs waits as long as it takes.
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
    return wait(`${silent.id} does not answer, and may be under way with the same`);
  }
  const alike = others.find(
    ({ server }) => server?.standstill?.isReplayed === true && server.standstill.gtid === stuckAt,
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
 * How long a condemned server waits for a member that says nothing, or gets no further. Its node
 * does not serve meanwhile, and may be the only one that could: so without a primary it waits for
 * little longer than a failover takes.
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
