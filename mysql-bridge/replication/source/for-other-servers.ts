import { concatBytes } from '../../../base/bytes.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { type BinlogEvent, decodeEvent, encodeEvent } from '../../formats/binlog/event-codec.ts';
import { decodeEventHeader } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';

// Two statements about accounts fail on a server that is not of this cluster and has MySQL's
// defaults, and would stop its replication:
//
// - GRANT … ON *.* is logged, where `partial_revokes` is on, as GRANT … AS the account that ran it.
//   For a node's own statements that is an account which only nodes have: error 3836 elsewhere. The
//   clause limits nothing there, so it is left out.
// - REVOKE … ON a schema FROM an account that has the privilege on everything: error 1141 where
//   `partial_revokes` is off. With IF EXISTS it is a warning there, and does the same as without
//   where it is on.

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
  if (fragment > 0 || !isFinal || events.length > accountBytesMax) return payload;
  const gtidBytes = decodeEventHeader(events).eventSize;
  const second = decodeEventHeader(events, gtidBytes);
  // Such a statement is a transaction of its own.
  const isStatement = second.type === EventType.query;
  if (!isStatement || gtidBytes + second.eventSize !== events.length) return payload;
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
  return withStatement(payload, gtid, encodeEvent({ ...query, body }));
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
function withStatement(
  payload: EntryPayload,
  gtid: BinlogEvent,
  statementEvent: Uint8Array,
): EntryPayload {
  let gtidEvent = encodeEvent(gtid);
  for (let pass = 0; pass < 2; pass += 1) {
    const transactionLength = BigInt(gtidEvent.length + statementEvent.length);
    const body = gtid.body.kind === 'gtid' ? { ...gtid.body, transactionLength } : gtid.body;
    gtidEvent = encodeEvent({ ...gtid, body });
  }
  const events = concatBytes([gtidEvent, statementEvent]);
  return { ...payload, events, transactionBytes: BigInt(events.length) };
}
