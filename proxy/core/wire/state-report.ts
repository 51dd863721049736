import { ByteReader, ByteWriter, concatBytes, fromLatin1 } from '../../../base/bytes.ts';
import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';

// With CLIENT_SESSION_TRACK, an OK packet ends with what the statement changed in the session.
// `MySQL: Client/Server Protocol, OK_Packet`.

/** Texts have one character for each byte. */
export type StateChange =
  | { readonly kind: 'variable'; readonly name: string; readonly value: string }
  | { readonly kind: 'schema'; readonly name: string };

/** What a client gets of a report. Most have not asked for GTIDs, which the proxy needs. */
export type WantedReport = 'nothing' | 'without-gtids' | 'everything';

export interface StateReport {
  readonly changes: readonly StateChange[];
  /** The GTID set that the statement has committed; empty if none is reported. */
  readonly gtids: string;
  /** The payload that the server would have sent with only what is wanted; null if it is this. */
  readonly replacement: Uint8Array | null;
}

const trackedVariable = 0;
const trackedSchema = 1;
const trackedGtids = 3;

/** Reads an OK whose status has `sessionStateChanged`. Throws BytesError. */
export function readStateReport(payload: Uint8Array, wanted: WantedReport): StateReport {
  const reader = new ByteReader(payload, 1);
  reader.lengthEncodedInteger();
  reader.lengthEncodedInteger();
  const statusAt = reader.offset;
  const status = reader.u16();
  reader.u16();
  const messageAt = reader.offset;
  const hasMessage = reader.lengthEncodedBytes().length > 0;
  const head = payload.subarray(0, reader.offset);
  const { changes, gtids, others } = itemsIn(reader.lengthEncodedBytes());
  if (wanted === 'everything') return { changes, gtids, replacement: null };
  if (wanted === 'without-gtids' && others.length > 0) {
    const writer = new ByteWriter(payload.length).bytes(head);
    return { changes, gtids, replacement: writer.lengthEncodedBytes(concatBytes(others)).finish() };
  }
  const replacement = new Uint8Array(hasMessage ? head : head.subarray(0, messageAt));
  replacement[statusAt + 1] = (status & ~ServerStatus.sessionStateChanged) >> 8;
  return { changes, gtids, replacement };
}

/** `others` has the bytes of all items but the GTIDs. */
function itemsIn(
  bytes: Uint8Array,
): Omit<StateReport, 'replacement'> & { readonly others: readonly Uint8Array[] } {
  const reader = new ByteReader(bytes);
  const changes: StateChange[] = [];
  const others: Uint8Array[] = [];
  let gtids = '';
  while (reader.left > 0) {
    const itemAt = reader.offset;
    const type = reader.u8();
    // GTIDs follow a byte that names their encoding, of which there is only one.
    const data = new ByteReader(reader.lengthEncodedBytes(), type === trackedGtids ? 1 : 0);
    const text = (): string => fromLatin1(data.lengthEncodedBytes());
    if (type === trackedGtids) gtids = text();
    else others.push(bytes.subarray(itemAt, reader.offset));
    if (type === trackedVariable) changes.push({ kind: 'variable', name: text(), value: text() });
    else if (type === trackedSchema) changes.push({ kind: 'schema', name: text() });
  }
  return { changes, gtids, others };
}
