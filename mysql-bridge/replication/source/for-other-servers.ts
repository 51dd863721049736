import { concatBytes } from '../../../base/bytes.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { type BinlogEvent, decodeEvent, encodeEvent } from '../../formats/binlog/event-codec.ts';
import { decodeEventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { mappedName } from '../../formats/rows/table-map.ts';

// Two statements about accounts fail on a server that is not of this cluster and has MySQL's
// defaults, and would stop its replication:
//
// - GRANT … ON *.* is logged, where `partial_revokes` is on, as GRANT … AS the account that ran it.
//   For a node's own statements that is an account which only nodes have: error 3836 elsewhere. The
//   clause limits nothing there, so it is left out.
// - REVOKE … ON a schema FROM an account that has the privilege on everything: error 1141 where
//   `partial_revokes` is off. With IF EXISTS it is a warning there, and does the same as without
//   where it is on.
//
// The rows of the nodes' table of histograms are left out too, because a dump lacks that table.

/** REVOKE IF EXISTS (MySQL 8.0.30 release notes). */
const ifExistsSince = 80_030;
/** A longer transaction is not an account statement, and is not inspected. */
const accountBytesMax = 64 * 1024;
const plainRevoke = /^((?:\s|\/\*(?!!)[^*]*\*\/)*revoke)\s+(?!if\s+exists\b)/i;

/**
 * Returns the transaction in a form that a server outside this cluster can apply, which is nearly
 * always unchanged. `internalUser` is the account that only nodes have.
 */
export function forOtherServers(payload: EntryPayload, internalUser: string): EntryPayload {
  const { events, fragment, isFinal } = payload;
  if (fragment > 0 || !isFinal) return payload;
  const gtidBytes = decodeEventHeader(events).eventSize;
  const second = decodeEventHeader(events, gtidBytes);
  if (second.type !== EventType.query) return payload;
  const secondEnd = gtidBytes + second.eventSize;
  // A statement about accounts is a transaction of its own.
  if (secondEnd < events.length) return withoutHistograms(payload, gtidBytes, secondEnd);
  if (events.length > accountBytesMax) return payload;
  const gtid = decodeEvent(events.subarray(0, gtidBytes));
  const query = decodeEvent(events.subarray(gtidBytes));
  if (gtid.body.kind !== 'gtid' || query.body.kind !== 'query') return payload;
  // latin1 preserves every byte, whatever the real character set is.
  const statement = Buffer.from(query.body.statement).toString('latin1');
  const adapted = adaptStatement(statement, {
    internalUser,
    version: gtid.body.originalServerVersion ?? gtid.body.immediateServerVersion,
  });
  if (adapted === statement) return payload;
  const body = { ...query.body, statement: Buffer.from(adapted, 'latin1') };
  return withEvents(payload, gtid, encodeEvent({ ...query, body }));
}

/** A node changes no other table in such a transaction, so only BEGIN and its commit remain. */
function withoutHistograms(payload: EntryPayload, beginAt: number, rowsAt: number): EntryPayload {
  const { events } = payload;
  const endOf = (start: number): number => start + decodeEventHeader(events, start).eventSize;
  let at = rowsAt;
  if (decodeEventHeader(events, at).type === EventType.rowsQuery) at = endOf(at);
  if (decodeEventHeader(events, at).type !== EventType.tableMap) return payload;
  const body = Buffer.from(events.subarray(at + eventHeaderBytes, endOf(at)));
  const { schema, name } = mappedName(body);
  if (schema !== 'mysql' || name !== 'binraft_histograms') return payload;
  while (endOf(at) < events.length) at = endOf(at);
  const kept = concatBytes([events.subarray(beginAt, rowsAt), events.subarray(at)]);
  return withEvents(payload, decodeEvent(events.subarray(0, beginAt)), kept);
}

/** `version` is that of the server that logged the statement: 80030 for 8.0.30. */
export function adaptStatement(
  statement: string,
  context: { readonly internalUser: string; readonly version: number },
): string {
  if (/^grant\s/i.test(statement)) {
    const clause = statement.lastIndexOf(` AS '${context.internalUser}'@'`);
    const isClause = clause > 0 && /^ AS '[^']*'@'[^']*' WITH ROLE /.test(statement.slice(clause));
    return isClause ? statement.slice(0, clause) : statement;
  }
  return context.version < ifExistsSince
    ? statement
    : statement.replace(plainRevoke, '$1 IF EXISTS ');
}

/**
 * The GTID event tells the length of the whole transaction, its own included, in a number of
 * variable length.
 */
function withEvents(
  payload: EntryPayload,
  gtid: BinlogEvent,
  laterEvents: Uint8Array,
): EntryPayload {
  let gtidEvent = encodeEvent(gtid);
  for (let pass = 0; pass < 2; pass += 1) {
    const transactionLength = BigInt(gtidEvent.length + laterEvents.length);
    const body = gtid.body.kind === 'gtid' ? { ...gtid.body, transactionLength } : gtid.body;
    gtidEvent = encodeEvent({ ...gtid, body });
  }
  const events = concatBytes([gtidEvent, laterEvents]);
  return { ...payload, events, transactionBytes: BigInt(events.length) };
}
