import { type ApplierFailure, judgeApplierError } from './applier-errors.ts';
import type { Remedy } from './applier-policy.ts';
import type { Condemnation } from './role-types.ts';
import { type StatementTrace, unloggedWrite } from './unlogged-writes.ts';

// May a server still be trusted? Each rule that answers this stands here once. Whoever asks the
// server holds none of them: it tells what it saw, and does what follows. Transactions are named in
// text, as single GTIDs or sets; '' is the empty set.

export type Trust =
  | { readonly kind: 'fine' }
  | Restart
  /**
   * Its engine may hold what the log does not, or lack what it has: no cut of the binlog mends
   * that.
   */
  | Rebuild;

/**
 * Killed, its binlog cut to what the log holds, and started again: whatever is wrong is gone by
 * that.
 */
export interface Restart {
  readonly kind: 'restart';
  readonly reason: string;
}

export interface Rebuild extends Condemnation {
  readonly kind: 'rebuild';
  /**
   * Commits may have passed without our ack. Clients were perhaps answered for what is not in the
   * log yet: it gets a chance to commit there before the server is killed.
   */
  readonly isSemisyncBypassed: boolean;
}

const fine: Trust = { kind: 'fine' };

function restart(reason: string): Restart {
  return { kind: 'restart', reason };
}

function rebuild(reason: string, gtids = ''): Rebuild {
  return { kind: 'rebuild', reason, gtids, isSemisyncBypassed: false };
}

/**
 * For what the look before would have found, had it been there; or what GTIDs show, on older copies
 * of the data too.
 */
function rebuildFresh(reason: string, gtids = ''): Rebuild {
  return { ...rebuild(reason, gtids), isFresh: true };
}

function bypassed(how: string): Rebuild {
  const reason = `semisync was bypassed: ${how}`;
  return { ...rebuildFresh(reason), isSemisyncBypassed: true };
}

/** How writes may have got past the log, as the server remembers it. */
export interface Bypasses {
  /** In words, how commits may have passed without our ack; empty when none can have. */
  readonly semisync: readonly string[];
  /** Statements that name `sql_log_bin` and took effect; see `unloggedWrite`. */
  readonly traces: readonly StatementTrace[];
}

/**
 * The first look of each poll. A binlog turned off comes first: a fence would kill what remembers
 * it.
 */
export function judgeBypasses({ semisync, traces }: Bypasses): Trust {
  const unlogged = unloggedWrite(traces);
  if (unlogged !== null) return rebuildFresh(unlogged);
  return semisync.length > 0 ? bypassed(semisync.join('; ')) : fine;
}

/**
 * Settings that are not as they must be, on a server that `judgeBypasses` found fine before and
 * after. What was wrong with semisync and is in order again may have let commits through meanwhile:
 * a fence takes those back from the binlog and not from the engine. Only that nobody is attached
 * lets nothing through, and that does not pass while it is looked at.
 */
export function judgeSettings(faults: {
  readonly settings: readonly string[];
  readonly semisync: readonly string[];
  /** Of semisync, looked at once more. */
  readonly semisyncAgain: readonly string[];
}): Trust {
  const { settings, semisync, semisyncAgain } = faults;
  if (semisync.length > 0 && semisyncAgain.length === 0) return bypassed(semisync.join('; '));
  const all = [...settings, ...semisync];
  return all.length > 0 ? restart(all.join('; ')) : fine;
}

/**
 * What a server says it has executed, compared with the log, with our acks, and with what it said
 * before.
 */
export function judgeExecuted(executed: {
  /** Executed, and no ack of ours has covered it. */
  readonly unacked: string;
  /** Executed, and unknown to a log that has caught up with it. */
  readonly errant: string;
  /**
   * Executed earlier in this life of the server, and no longer: it would apply its data a second
   * time.
   */
  readonly vanished: string;
  /** Not executed, and no longer in the log. */
  readonly purged?: string;
}): Trust {
  const { unacked, errant, vanished, purged = '' } = executed;
  if (unacked !== '') return bypassed(`${unacked} is committed, and no ack was sent for it`);
  if (errant !== '') {
    return rebuildFresh(`errant transactions: ${errant} executed here, not in the log`, errant);
  }
  if (vanished !== '') {
    return rebuildFresh(`gtid_executed was reset: ${vanished} vanished from it`, vanished);
  }
  if (purged === '') return fine;
  return {
    ...rebuildFresh(`its data is older than the log: it lacks ${purged}`),
    isOutdated: true,
  };
}

/**
 * A transaction of the log that a server has not executed, and should have: see `MissingPolls`.
 */
export function judgeMissing(missing: {
  readonly gtid: string;
  /** A later one of the log is there. A server commits in the order of the log. */
  readonly isGap: boolean;
  /** Its binlog ends in front of what was sent of it. */
  readonly wasBinlogReset: boolean;
}): Trust {
  const { gtid, isGap, wasBinlogReset } = missing;
  // Without a gap, its engine may only be slow.
  if (!isGap && !wasBinlogReset) return fine;
  const proof = isGap
    ? 'later ones of the log are there'
    : 'the binlog ends in front of what was sent of it';
  return rebuild(`gtid_executed was reset: ${gtid} is missing, ${proof}`);
}

/** A server that proposes gave a transaction a GTID that the log holds already. */
export function judgeReused(gtid: string): Trust {
  return rebuild(reusedText(gtid), gtid);
}

/** What a server tells of a write that it should have refused. */
export type WriteFate =
  | ({ readonly kind: 'known'; readonly isExecuted: boolean } & Bypasses)
  | { readonly kind: 'unknown'; readonly reason: string };

/**
 * A write on a read-only server. Does it wait for its ack, or did it get past? Only the first is
 * taken back by killing the server and cutting its binlog; a server that does not tell is taken at
 * its worst.
 */
export function judgeErrantWrite(gtid: string, fate: WriteFate | 'in-the-log'): Trust {
  const write = `a write on a read-only server: ${gtid}`;
  // The cut would take it for the transaction that the log has under that name, and leave it.
  if (fate === 'in-the-log') return rebuild(`${write}; ${reusedText(gtid)}`, gtid);
  if (fate.kind === 'unknown') {
    return rebuildFresh(`${write}, and whether it is committed is unknown: ${fate.reason}`, gtid);
  }
  // The cut takes back what is in the binlog, and killing the server would erase the only trace of
  // what is not.
  const unlogged = unloggedWrite(fate.traces);
  if (unlogged !== null) return rebuildFresh(`${write}; ${unlogged}`, gtid);
  if (fate.semisync.length === 0 && !fate.isExecuted) {
    return restart(`${write}, which waits for its ack`);
  }
  return rebuildFresh([`${write} got past semisync`, ...fate.semisync].join('; '), gtid);
}

/** A transaction that the applier cannot apply, and what `ApplierPolicy` says about it. */
export function judgeApplierFailure(failure: ApplierFailure, remedy: Remedy): Trust {
  // A restart makes a new one.
  const isRelayLog = remedy === 'try-again' && judgeApplierError(failure).kind === 'relay-log';
  return isRelayLog ? restart(`its relay log is damaged: ${failure.error}`) : fine;
}

/** A server that is about to become writable holds what the log holds, no more and no less. */
export function judgeEqual(difference: {
  readonly errant: string;
  readonly missing: string;
}): Trust {
  const { errant, missing } = difference;
  if (errant === '' && missing === '') return fine;
  return restart(
    `not equal to the log: ${errant || 'nothing'} errant, ${missing || 'nothing'} missing`,
  );
}

function reusedText(gtid: string): string {
  return `the server handed out ${gtid}, which is in the log: its GTIDs were reset`;
}
