import { ByteReader, fromLatin1 } from '../../../base/bytes.ts';
import { ServerStatus } from '../../../mysql-bridge/formats/protocol/constants.ts';

// With CLIENT_SESSION_TRACK, an OK packet ends with what the statement changed in the session.
// `MySQL: Client/Server Protocol, OK_Packet`.

/** Texts have one character for each byte. */
export type StateChange =
  | { readonly kind: 'variable'; readonly name: string; readonly value: string }
  | { readonly kind: 'schema'; readonly name: string };

export interface StateReport {
  readonly changes: readonly StateChange[];
  /** The payload that the server would have sent to a client without session tracking. */
  readonly untracked: Uint8Array;
}

const trackedVariable = 0;
const trackedSchema = 1;

/** Reads an OK whose status has `sessionStateChanged`. Throws BytesError. */
export function readStateReport(payload: Uint8Array): StateReport {
  const reader = new ByteReader(payload, 1);
  reader.lengthEncodedInteger();
  reader.lengthEncodedInteger();
  const statusAt = reader.offset;
  const status = reader.u16();
  reader.u16();
  const messageAt = reader.offset;
  const hasMessage = reader.lengthEncodedBytes().length > 0;
  const untracked = new Uint8Array(payload.subarray(0, hasMessage ? reader.offset : messageAt));
  new DataView(untracked.buffer).setUint16(
    statusAt,
    status & ~ServerStatus.sessionStateChanged,
    true,
  );
  return { changes: changesIn(new ByteReader(reader.lengthEncodedBytes())), untracked };
}

function changesIn(reader: ByteReader): StateChange[] {
  const changes: StateChange[] = [];
  while (reader.left > 0) {
    const type = reader.u8();
    const data = new ByteReader(reader.lengthEncodedBytes());
    const text = (): string => fromLatin1(data.lengthEncodedBytes());
    if (type === trackedVariable) changes.push({ kind: 'variable', name: text(), value: text() });
    else if (type === trackedSchema) changes.push({ kind: 'schema', name: text() });
  }
  return changes;
}
