import type { Script } from '../own-statements.ts';
import type { Assignment } from './assignments.ts';
import { type Rewrite, replacing } from './text-edits.ts';

// The proxy holds an OK until the log has its GTID, so the server must go on reporting GTIDs to it.
// A session that turns them off only stops getting them itself.

export const gtidTracking = 'session_track_gtids';

const offValue = /^(?:off|0|false)$/;
const onValue = /^(?:own_gtid|all_gtids|1|2|true|default)$/;
const lastAssignment = /.*session_track_gtids(?:\W{1,8}(off|0|false)\b)?/is;

/** Whether the client asks for GTIDs with this SQL; null if it says nothing about them. */
export function asksForGtids(sql: string): boolean | null {
  if (!/session_track_gtids/i.test(sql)) return null;
  return lastAssignment.exec(sql)?.[1] === undefined;
}

/** Replaces a value that turns the reports off. Any invalid value remains an error. */
export function gtidTrackingRewrites({ value, valueAt }: Assignment): readonly Rewrite[] {
  const { first, last } = valueAt;
  if (first > last || onValue.test(value ?? '')) return [];
  if (value !== null) return offValue.test(value) ? replacing(valueAt, 'OWN_GTID') : [];
  const given = "'OFF', '0', 'OWN_GTID', '1', 'ALL_GTIDS', '2'";
  const used = "'OWN_GTID', 'OWN_GTID', 'OWN_GTID', 'OWN_GTID', 'ALL_GTIDS', 'ALL_GTIDS'";
  return [
    { at: first, write: (token) => `ELT(FIELD(UPPER(${token}`, otherwise: null },
    { at: last, write: (token) => `${token}), ${given}), ${used})`, otherwise: null },
  ];
}

/** Turns the reports on again, after SQL that the guard cannot see has turned them off. */
export function* restoringGtidTracking(script: Script | null): Script {
  yield `SET SESSION ${gtidTracking} = OWN_GTID`;
  return script && (yield* script);
}
