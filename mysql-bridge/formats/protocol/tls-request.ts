import { ByteReader } from '../../../base/bytes.ts';
import { Capability, wireHeaderBytes } from './constants.ts';
import { ErrorNumber } from './error-numbers.ts';
import { tlsRequestBytes } from './handshake.ts';
import { encodePacket } from './packet-writer.ts';

/**
 * Whether a client's first bytes ask for TLS; null until that is clear. A request is a handshake
 * response that ends before the name of the user, and the client's first TLS bytes may come in the
 * same chunk.
 */
export function asksForTls(bytes: Uint8Array): boolean | null {
  if (bytes.length < wireHeaderBytes) return null;
  const reader = new ByteReader(bytes);
  if (reader.u24() !== tlsRequestBytes) return false;
  if (bytes.length < tlsRequestWireBytes) return null;
  reader.u8();
  return (reader.u32() & Capability.ssl) !== 0;
}

/** Builds the TLS request that precedes this handshake response. Both are wire packets. */
export function tlsRequestFor(answer: Uint8Array): Uint8Array {
  const payload = withTls(answer).subarray(wireHeaderBytes, tlsRequestWireBytes);
  return encodePacket(payload, answer[3] ?? 0);
}

/** Returns a copy of a handshake response with the SSL capability set. */
export function withTls(answer: Uint8Array): Uint8Array {
  const copy = new Uint8Array(answer);
  const view = new DataView(copy.buffer, wireHeaderBytes);
  view.setUint32(0, (view.getUint32(0, true) | Capability.ssl) >>> 0, true);
  return copy;
}

export const tlsRequestWireBytes: number = wireHeaderBytes + tlsRequestBytes;

/** MySQL's error for a client without TLS. */
export const tlsRequired = {
  number: ErrorNumber.secureTransportRequired,
  sqlState: 'HY000',
  message:
    'Connections using insecure transport are prohibited while --require_secure_transport=ON.',
} as const;
