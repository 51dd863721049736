import { ByteReader, BytesError, ByteWriter, concatBytes } from '../../../base/bytes.ts';
import type { CertificateNames } from '../../../base/certificate-names.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';

/** What a client's TLS connection says about it. */
export interface ClientTls {
  /** The names in the client's verified certificate; null when it has shown none. */
  readonly certificate: CertificateNames | null;
}

/**
 * Capabilities that no client has: `readAnswer` takes some of them away from each answer that a
 * node passes on. So a client cannot write a note.
 */
const noteMark = 0xffff_ffff;

/**
 * The client's answer to the greeting on the wire. Another node gets a note ahead of it, if the
 * client has shown a certificate.
 */
export function withNote(tls: ClientTls | null, answer: Uint8Array, sequence: number): Uint8Array {
  const { certificate = null } = tls ?? {};
  const packet = encodePacket(answer, sequence);
  if (certificate === null) return packet;
  const note = new ByteWriter()
    .u32(noteMark)
    .lengthEncodedBytes(certificate.issuer)
    .lengthEncodedBytes(certificate.subject)
    .finish();
  return concatBytes([encodePacket(note, sequence), packet]);
}

/** Returns null if the packet is no such note. */
export function readCertificateNote(payload: Uint8Array): CertificateNames | null {
  try {
    const reader = new ByteReader(payload);
    if (reader.u32() !== noteMark) return null;
    return { issuer: reader.lengthEncodedBytes(), subject: reader.lengthEncodedBytes() };
  } catch (thrown) {
    if (thrown instanceof BytesError) return null;
    throw thrown;
  }
}
