import type { EncodedName } from './x509.ts';

export interface CertificateNames {
  readonly issuer: EncodedName;
  readonly subject: EncodedName;
}

/** Tag of the version, which old certificates lack (RFC 5280, 4.1). */
const versionTag = 0xa0;

/** Reads the issuer and the subject of a DER certificate that is known to be well-formed. */
export function namesOf(certificate: Uint8Array): CertificateNames {
  const [toBeSigned = certificate] = elementsOf(certificate);
  const elements = elementsOf(toBeSigned);
  const start = elements[0]?.[0] === versionTag ? 1 : 0;
  // Skip the serial number and the algorithm. The validity is between the two names.
  const [issuer = toBeSigned, , subject = toBeSigned] = elements.slice(start + 2);
  return { issuer, subject };
}

/** Splits a DER sequence into its elements, each with its tag and length. */
function elementsOf(sequence: Uint8Array): readonly Uint8Array[] {
  const elements: Uint8Array[] = [];
  let { start: at } = bodyOf(sequence, 0);
  const { end } = bodyOf(sequence, 0);
  while (at < end) {
    const { end: next } = bodyOf(sequence, at);
    elements.push(sequence.slice(at, next));
    at = next;
  }
  return elements;
}

/** Returns the byte range of the contents of the DER element at this offset. */
function bodyOf(bytes: Uint8Array, at: number): { readonly start: number; readonly end: number } {
  const first = bytes[at + 1] ?? 0;
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
  const start = at + 2 + lengthBytes;
  const long = bytes.subarray(at + 2, start).reduce((length, byte) => length * 256 + byte, 0);
  return { start, end: start + (lengthBytes === 0 ? first : long) };
}
