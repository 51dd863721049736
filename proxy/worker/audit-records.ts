import type { AuditRecord } from '../../base/audit-record.ts';
import { BytesError } from '../../base/bytes.ts';
import { readUtf8, textReaderOf } from '../../mysql-bridge/formats/charsets/character-sets.ts';
import { collationIds } from '../../mysql-bridge/formats/charsets/character-table.ts';
import type { FoundTransaction } from '../../mysql-bridge/formats/sql/found-transaction.ts';
import type { AuditEvent } from '../core/audit/audit-event.ts';
import { readStatements } from '../core/audit/command-reader.ts';

// Makes the records of the audit log from the events of sessions.

/** Who has sent a command, and when. */
export type AuditedAction = Pick<AuditRecord, 'account' | 'client' | 'port' | 'session' | 'timeMs'>;

export function recordOf(action: AuditedAction, event: AuditEvent): AuditRecord {
  const { characterSet, error, gtid, outcome, text } = event;
  return {
    ...action,
    audit: event.kind,
    schema: event.schema || undefined,
    statement: text === null ? undefined : decoded(text, characterSet),
    unread: event.isUnread === true || undefined,
    outcome,
    error,
    gtid,
  };
}

/** `found` is what the log has under the event's GTID. Returns null if nothing is recorded. */
export function recordAfterLookup(
  action: AuditedAction,
  event: AuditEvent,
  found: FoundTransaction,
): AuditRecord | null {
  if (found === 'rows') return event.doubt === 'drop' ? null : recordOf(action, event);
  const [logged] = found === null ? [] : readStatements(found.text, found.dialect);
  if (found === null || !logged?.texts) {
    const isKnown = event.doubt === undefined || event.kind === 'change';
    return recordOf(action, isKnown ? event : { ...event, kind: 'change', isUnread: true });
  }
  return recordOf(action, {
    ...event,
    kind: 'change',
    schema: found.schema,
    characterSet: found.collation,
    text: logged.texts.parsed,
    isUnread: logged.isUnread,
  });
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
