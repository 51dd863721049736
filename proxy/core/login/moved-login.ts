import { ByteReader, ByteWriter, concatBytes } from '../../../base/bytes.ts';
import { Capability } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { type ClientTls, withCertificatePreamble } from './client-tls.ts';

/** Starts the preamble of a moved session. Like the one in `client-tls.ts`, it cannot be forged. */
const preambleMarker = 0xffff_fffe;

export interface MovedAnswer {
  /** The proxy's own answer to the greeting of the new primary. */
  readonly payload: Uint8Array;
  readonly sequence: number;
  /** These two fields are null unless the login goes to another node. */
  readonly tls: ClientTls | null;
  readonly greetedId: number | null;
}

/** Encodes the handshake response, after the preambles that describe the client to another node. */
export function movedAnswer({ payload, sequence, tls, greetedId }: MovedAnswer): Uint8Array {
  const view = new DataView(payload.buffer, payload.byteOffset);
  if (tls !== null) view.setUint32(0, view.getUint32(0, true) | Capability.ssl, true);
  const answer = withCertificatePreamble(tls, payload, sequence);
  if (greetedId === null) return answer;
  const preamble = new ByteWriter().u32(preambleMarker).u32(greetedId).finish();
  return concatBytes([encodePacket(preamble, sequence), answer]);
}

/** Returns the original connection id of a moved session; null for any other packet. */
export function readMovedPreamble(payload: Uint8Array): number | null {
  const reader = new ByteReader(payload);
  return payload.length === 8 && reader.u32() === preambleMarker ? reader.u32() : null;
}
