import type { AuditRecord } from '../../base/audit-record.ts';
import { BytesError } from '../../base/bytes.ts';
import { readUtf8, textReaderOf } from '../../mysql-bridge/formats/charsets/character-sets.ts';
import { collationIds } from '../../mysql-bridge/formats/charsets/character-table.ts';
import type { AuditEvent } from '../core/audit/audit-event.ts';

// Makes the records of the audit log from the events of sessions.

/** Who has sent a command, and when. */
export type AuditedAction = Pick<
  AuditRecord,
  'account' | 'accountHost' | 'client' | 'connectionId' | 'port' | 'session' | 'timeMs'
>;

const gtidLengthMax = 1000;
const addedGtidsMax = 20;

export function recordOf(action: AuditedAction, event: AuditEvent): AuditRecord {
  const { addedGtids = [], characterSet, error, gtid, outcome, text } = event;
  return {
    ...action,
    audit: event.kind,
    schema: event.schema || undefined,
    statement: text === null ? undefined : decoded(text, characterSet),
    unread: event.isUnread === true || undefined,
    outcome,
    error,
    gtid: gtid && shortened(gtid),
    addedGtids: addedGtids.length === 0 ? undefined : addedGtids.slice(0, addedGtidsMax),
  };
}

/** A procedure can commit any number of transactions. A cut between two leaves a valid set. */
function shortened(gtids: string): string {
  return gtids.length <= gtidLengthMax
    ? gtids
    : gtids.slice(0, gtids.lastIndexOf(':', gtidLengthMax));
}

/** Bytes that are invalid in the character set become U+FFFD or a question mark. */
function decoded(text: string, characterSet: string | number): string {
  if (!/[\x80-\xff]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  const collation =
    typeof characterSet === 'number'
      ? characterSet
      : Number.parseInt(collationIds[characterSet] ?? '', 10);
  try {
    return (textReaderOf(collation) ?? readUtf8)(bytes, 0, bytes.length);
  } catch (thrown) {
    if (thrown instanceof BytesError) return bytes.toString();
    throw thrown;
  }
}
