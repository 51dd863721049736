/**
 * The term in which a server is allowed to be writable. When leadership of that term ends, the log
 * alone decides the outcome of the server's unacked transactions.
 */
export type FencingEpoch = number;

/**
 * The role of this node's MySQL. Every state in which the server may be writable has a `term`, so
 * the type cannot express a writable server without one.
 */
export type RoleState =
  /** No mysqld runs until the Raft log has decided which transactions of its binlog committed. */
  | { readonly kind: 'undecided' }
  /** No mysqld runs; the binlog is being cut to what the log holds as committed. */
  | { readonly kind: 'cutting' }
  /** A start failed, or the server exited soon after it. The node waits before it retries. */
  | { readonly kind: 'backing-off'; readonly ticksLeft: number }
  /**
   * mysqld starts read-only. Then its GTIDs are checked against the log, and the intake attaches.
   */
  | { readonly kind: 'starting' }
  /** Read-only, replication is being pointed at the bridge. */
  | { readonly kind: 'joining' }
  /** Read-only, applies what is committed. */
  | { readonly kind: 'replica' }
  /** Raft leader; the server applies what is left before the own-term no-op. Still read-only. */
  | { readonly kind: 'catching-up'; readonly term: FencingEpoch }
  /**
   * The server is being made writable. From here on only fencing or a planned hand-over leads back.
   */
  | { readonly kind: 'taking-over'; readonly term: FencingEpoch }
  | { readonly kind: 'primary'; readonly term: FencingEpoch }
  /**
   * Planned transfer: new statements are held, open transactions finish, the server becomes
   * read-only.
   */
  | { readonly kind: 'quiescing'; readonly term: FencingEpoch }
  /** Planned transfer: read-only with nothing un-acked; Raft hands leadership over. */
  | { readonly kind: 'handing-over'; readonly term: FencingEpoch }
  /** Planned transfer failed: the server is being made writable again, under the same term. */
  | { readonly kind: 'resuming'; readonly term: FencingEpoch }
  /** The gate is closed and mysqld is being killed. */
  | { readonly kind: 'fencing' }
  /**
   * The server is being marked for rebuild, and the mark is not durable yet. No mysqld runs, and
   * none will on this data.
   */
  | { readonly kind: 'condemning' }
  /** The data cannot be trusted: the data directory is moved aside and rebuilt. */
  | { readonly kind: 'rebuilding' };

/**
 * A long-running effect. One runs at a time, and its result arrives as a `task-done` or
 * `task-failed` input.
 */
export type RoleTask =
  | { readonly kind: 'cut-binlog' }
  /** Starts mysqld, checks its GTIDs against the log, and attaches the intake in guard mode. */
  | { readonly kind: 'start-server' }
  /** After a switchover there is nothing to apply until the successor commits. */
  | { readonly kind: 'follow'; readonly awaitsSuccessor?: true }
  | { readonly kind: 'catch-up'; readonly term: FencingEpoch }
  | { readonly kind: 'take-over'; readonly term: FencingEpoch }
  | { readonly kind: 'quiesce'; readonly deadlineMs: number }
  | { readonly kind: 'transfer-leadership'; readonly target: string | null }
  | { readonly kind: 'resume'; readonly term: FencingEpoch }
  | { readonly kind: 'kill-server' }
  | { readonly kind: 'rebuild' };

/** Why a server is marked for rebuild: no mysqld may run on its data directory again. */
export interface RebuildCause {
  readonly reason: string;
  /** The GTID set of the offending transactions; empty if they are unknown or only in `reason`. */
  readonly gtids: string;
  /** The fault was detected within seconds. If absent, the data may have been wrong for long. */
  readonly isFresh?: boolean;
  /** Health polls cannot detect the fault, such as differing rows, so snapshots may have it too. */
  readonly isInCopies?: boolean;
  /** The data is correct, but older than the start of the log. */
  readonly isOutdated?: boolean;
}

/** Copies only the fields of a `RebuildCause` from a larger object. */
export function rebuildCauseOf(
  found: {
    readonly [Field in keyof RebuildCause]: RebuildCause[Field] | undefined;
  },
): RebuildCause {
  const { reason = '', gtids = '', isFresh, isInCopies, isOutdated } = found;
  return {
    reason,
    gtids,
    ...(isFresh && { isFresh }),
    ...(isInCopies && { isInCopies }),
    ...(isOutdated && { isOutdated }),
  };
}

/** The part of Raft's status on which the role depends. */
export interface LeadershipView {
  readonly isLeader: boolean;
  readonly term: number;
  /** The own-term no-op is committed: a promotion may begin. */
  readonly isLeaderReady: boolean;
  /**
   * The log has decided every entry this node wrote in earlier terms (`RaftStatus.isTailDecided`),
   * and on a leader those of the present term as well.
   */
  readonly isTailDecided: boolean;
}

export type RoleInput =
  | { readonly kind: 'tick' }
  | { readonly kind: 'leadership'; readonly view: LeadershipView }
  | { readonly kind: 'task-done'; readonly taskId: number }
  | {
      readonly kind: 'task-failed';
      readonly taskId: number;
      readonly code: string;
      readonly reason: string;
    }
  | { readonly kind: 'server-exited'; readonly reason: string }
  /** Another node can do better. With `successor` null, Raft chooses that node. */
  | {
      readonly kind: 'failover-requested';
      readonly reason: string;
      readonly successor: string | null;
    }
  /** The server must be killed and started again. `reaction-policy.ts` says when. */
  | { readonly kind: 'server-unsafe'; readonly reason: string }
  /**
   * `gtid_executed` holds what the log does not, or the data does not fit the log for another
   * reason.
   */
  | ({ readonly kind: 'errant-found' } & RebuildCause)
  /**
   * The rebuild mark is durable: it was just written, or was already there when the node started.
   * With `isFound`, a start of the server found it, so the input is not the result of a
   * `mark-for-rebuild` effect.
   */
  | ({ readonly kind: 'mark-written'; readonly isFound?: true } & RebuildCause)
  | { readonly kind: 'mark-failed'; readonly reason: string }
  | {
      readonly kind: 'transfer-requested';
      readonly target: string | null;
      readonly deadlineMs: number;
    };

/** Effects run in order. Except for `run-task`, each takes effect before the next begins. */
export type RoleEffect =
  | { readonly kind: 'close-gate'; readonly reason: string }
  | { readonly kind: 'open-gate'; readonly term: FencingEpoch }
  /** The current intake sends no more acks, even for transactions that commit (G1, G7). */
  | { readonly kind: 'stop-acks' }
  | { readonly kind: 'abdicate'; readonly reason: string; readonly successor?: string }
  | { readonly kind: 'set-electable'; readonly isElectable: boolean }
  /**
   * Writes the rebuild mark. The result arrives as `mark-written` or `mark-failed`. Later effects
   * need not wait for the disk, because they only fence the server.
   */
  | { readonly kind: 'mark-for-rebuild'; readonly rebuildCause: RebuildCause }
  /** Settles the running task early; it still reports, as failed. */
  | { readonly kind: 'cancel-task'; readonly taskId: number }
  | { readonly kind: 'run-task'; readonly taskId: number; readonly task: RoleTask }
  | { readonly kind: 'release-statements'; readonly outcome: 'aborted' | 'handed-over' }
  | {
      readonly kind: 'transfer-ended';
      readonly outcome: 'handed-over' | 'aborted' | 'refused' | 'unknown';
      readonly reason: string;
    }
  | { readonly kind: 'state-changed'; readonly state: RoleState; readonly reason: string };
