import type { Dialogue } from './system-variables.ts';

// A read-only session that moves must not go back in time (HAZARDS C7), so its next replica first
// applies everything that the session can have seen.

/** A replica that needs longer than this is given up for another one. */
const catchUpSeconds = 0.5;

/**
 * Returns the GTID set of all transactions that a session of this server can have seen. A commit
 * is visible a moment before its GTID moves from the owned to the executed ones.
 */
export function* readSeenCommits(): Dialogue<string> {
  const [[owned = ''] = []] = yield 'SELECT @@GLOBAL.gtid_owned';
  const [[executed = ''] = []] = yield 'SELECT @@GLOBAL.gtid_executed';
  // Each owned GTID is followed by the id of its thread.
  const sets = [executed, owned.replaceAll(/#\d+/g, '')].filter((set) => set !== '');
  return sets.join(',').replaceAll(/\s/g, '');
}

/** Returns whether the server has these transactions now. */
export function* awaitSeenCommits(gtids: string): Dialogue<boolean> {
  const [[hasTimedOut] = []] =
    yield `SELECT CAST(WAIT_FOR_EXECUTED_GTID_SET('${gtids}', ${catchUpSeconds}) AS BINARY) LIMIT 1`;
  return hasTimedOut === '0';
}
