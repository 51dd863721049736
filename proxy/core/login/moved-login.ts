import { ByteReader, ByteWriter, concatBytes } from '../../../base/bytes.ts';
import { Capability } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { type ClientTls, withNote } from './client-tls.ts';

/** Capabilities that no client has, like the mark of the note in `client-tls.ts`. */
const noteMark = 0xffff_fffe;

export interface MovedAnswer {
  /** The proxy's own answer to the greeting of the new primary. */
  readonly payload: Uint8Array;
  readonly sequence: number;
  /** These two are null unless they are to be told to another node. */
  readonly tls: ClientTls | null;
  readonly greetedId: number | null;
}

/** The answer on the wire, behind the notes that tell another node about the client. */
export function movedAnswer({ payload, sequence, tls, greetedId }: MovedAnswer): Uint8Array {
  const view = new DataView(payload.buffer, payload.byteOffset);
  if (tls !== null) view.setUint32(0, view.getUint32(0, true) | Capability.ssl, true);
  const answer = withNote(tls, payload, sequence);
  if (greetedId === null) return answer;
  const note = new ByteWriter().u32(noteMark).u32(greetedId).finish();
  return concatBytes([encodePacket(note, sequence), answer]);
}

/** The connection id that a moved session was greeted with; null if the packet is no such note. */
export function readMovedNote(payload: Uint8Array): number | null {
  const reader = new ByteReader(payload);
  return payload.length === 8 && reader.u32() === noteMark ? reader.u32() : null;
}
