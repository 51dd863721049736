import { ByteReader, BytesError, ByteWriter, concatBytes } from '../../../base/bytes.ts';
import type { CertificateNames } from '../../../base/certificate-names.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';

/** The identity of a client's TLS connection. */
export interface ClientTls {
  /** The names in the client's verified certificate; null when it has shown none. */
  readonly certificate: CertificateNames | null;
}

/**
 * Starts a certificate preamble, at the offset where a handshake response has its capabilities. A
 * client cannot forge it, because `readAnswer` clears some of these bits before forwarding.
 */
const preambleMarker = 0xffff_ffff;

/**
 * Encodes a handshake response for another node. If the client has presented a certificate, a
 * preamble packet with the certificate's names comes first.
 */
export function withCertificatePreamble(
  tls: ClientTls | null,
  answer: Uint8Array,
  sequence: number,
): Uint8Array {
  const { certificate = null } = tls ?? {};
  const packet = encodePacket(answer, sequence);
  if (certificate === null) return packet;
  const preamble = new ByteWriter()
    .u32(preambleMarker)
    .lengthEncodedBytes(certificate.issuer)
    .lengthEncodedBytes(certificate.subject)
    .finish();
  return concatBytes([encodePacket(preamble, sequence), packet]);
}

/** Returns null if the packet is not a certificate preamble. */
export function readCertificatePreamble(payload: Uint8Array): CertificateNames | null {
  try {
    const reader = new ByteReader(payload);
    if (reader.u32() !== preambleMarker) return null;
    return { issuer: reader.lengthEncodedBytes(), subject: reader.lengthEncodedBytes() };
  } catch (thrown) {
    if (thrown instanceof BytesError) return null;
    throw thrown;
  }
}
