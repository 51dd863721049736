/**
 * Faults that can be planted in the model of a shell. Those in the cores are edits of their
 * sources, see `planted-bugs.ts`.
 */
export type Plant =
  /** The cut is left out. */
  | 'no-cut'
  /** The cut asks what is in the log, not what is committed in it. */
  | 'cut-keeps-uncommitted'
  /** A server is shut down gracefully where it must be killed. */
  | 'graceful-kill'
  /** KILL of a waiting session lets its commit go on, as MariaDB does. */
  | 'kill-releases-waiter'
  /** A lost connection in COMMIT is answered with a definite error. */
  | 'lost-commit-is-an-error'
  /** A promotion waits for what is committed, not for all that is in the log. */
  | 'catch-up-to-commit-index'
  /** A promotion waits for nothing. */
  | 'no-catch-up'
  /** The applier takes what is in the log and not yet committed. */
  | 'apply-uncommitted'
  /** The applier does not preserve the commit order. */
  | 'apply-newest-first'
  /** The intake does not look at Raft again once it proposes. */
  | 'intake-keeps-proposing'
  /** A kill does not cancel a start that has not spawned its mysqld yet. */
  | 'start-survives-kill'
  /** A node process that starts does not look for a server that an earlier one left behind. */
  | 'left-behind-survives'
  /**
   * A leader's server starts while the log holds what an earlier life of it proposed in the same
   * term.
   */
  | 'tail-decided-by-earlier-terms';
