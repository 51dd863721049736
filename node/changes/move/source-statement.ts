import { splitAccount } from '../../../base/account-name.ts';
import { concatBytes, utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { SourceDialect } from '../../../mysql-bridge/consumers/way-back.ts';
import { encodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import { decodeEventHeader } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import {
  StatusCode,
  statusValue,
  withStatusValue,
} from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { queryOf, withZone } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';

// A replica stops at a time zone that it does not know, and cannot run a program whose definer it
// lacks. So the way back names both as the old server knows them.

/** Only zones that exist are kept, so this has at most one entry for each. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>();

/** Takes a QUERY event. */
export function inSourceDialect(event: Buffer, dialect: SourceDialect): Uint8Array {
  const owned = withSourceDefiner(event, dialect.definer);
  const logged = loggedZoneOf(queryOf(event).statusVariables);
  if (logged === null) return owned;
  const zone = sourceZone(logged, decodeEventHeader(event).timestamp, dialect);
  return zone === logged ? owned : withZone(owned, zone);
}

/** A zone that the source lacks becomes its offset at the time of the statement. */
export function sourceZone(
  logged: string,
  unixSeconds: number,
  { namedZones, systemZones }: Omit<SourceDialect, 'definer'>,
): string {
  if (logged === 'SYSTEM') return '+00:00';
  if (/^[+-]/.test(logged)) return logged;
  const name = logged.toLowerCase();
  const isSame = (other: string): boolean =>
    other.length === name.length && other.toLowerCase() === name;
  if (namedZones.some(isSame)) return logged;
  if (systemZones.some(isSame)) return 'SYSTEM';
  try {
    const format =
      offsetFormats.get(name) ??
      new Intl.DateTimeFormat('en', { timeZone: name, timeZoneName: 'longOffset' });
    offsetFormats.set(name, format);
    return /[+-]\d\d:\d\d/.exec(format.format(unixSeconds * 1000))?.[0] ?? '+00:00';
  } catch {
    // The source then stops, and its error names the zone.
    return logged;
  }
}

function withSourceDefiner(
  event: Buffer,
  { inCluster, atSource }: SourceDialect['definer'],
): Buffer {
  const query = queryOf(event);
  const text = Buffer.from(query.statement).toString('latin1');
  const [head] =
    /^\s*(?:CREATE|ALTER)(?: OR REPLACE)?(?: ALGORITHM=\w+)?\s+(?:DEFINER ?= ?|EVENT\b)/i.exec(
      text,
    ) ?? [];
  if (head === undefined) return event;
  const ours = head + written(inCluster);
  const statement = text.startsWith(ours)
    ? head + written(atSource) + text.slice(ours.length)
    : text;
  // ALTER EVENT without a definer takes the account that ran it.
  const invoker = statusValue(query.statusVariables, StatusCode.invoker);
  const statusVariables =
    invoker !== null && Buffer.from(invoker).equals(invokerValue(inCluster))
      ? withStatusValue(query.statusVariables, StatusCode.invoker, invokerValue(atSource))
      : query.statusVariables;
  const body = { ...query, statusVariables, statement: Buffer.from(statement, 'latin1') };
  return Buffer.from(encodeEvent({ header: decodeEventHeader(event), body }));
}

function partsOf(account: string): readonly string[] {
  const { user, host } = splitAccount(account);
  return [user, host];
}

function written(account: string): string {
  return Buffer.from(partsOf(account).map(quoteName).join('@')).toString('latin1');
}

function invokerValue(account: string): Uint8Array {
  return concatBytes(
    partsOf(account)
      .map(utf8)
      .flatMap((part) => [Uint8Array.of(part.length), part]),
  );
}
