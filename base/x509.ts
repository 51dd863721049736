import { createHash, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { isIP } from 'node:net';
import { ipv6Bytes } from './ip-address.ts';

// Creates X.509 certificates, which Node's crypto module can only read.

/** A name with its key pair. */
export interface Signer {
  readonly name: CertificateName;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** A signer that may have its name from another certificate. */
export type Issuer = Omit<Signer, 'name'> & { readonly name: CertificateName | EncodedName };

/** At most 64 characters each (RFC 5280, appendix A.1). */
export interface CertificateName {
  readonly organization: string;
  readonly common: string;
}

/** A DER-encoded name, copied from another certificate. */
export type EncodedName = Uint8Array;

/** Generates a P-256 key pair. */
export function newKeys(): Pick<Signer, 'publicKey' | 'privateKey'> {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

/** Generates a certificate authority with this common name. */
export function newAuthority(common: string): Signer {
  return { name: { organization: 'binraft', common }, ...newKeys() };
}

export function pemOf(privateKey: KeyObject): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** The validity period of a certificate. It is stored in whole seconds. */
export interface Validity {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface CertificateOwner {
  readonly subject: CertificateName | EncodedName;
  readonly publicKey: KeyObject;
  readonly validity: Validity;
}

/** RFC 5280, 4.1.2.5 prescribes this end date for a certificate that does not expire. */
export const withoutEnd: Validity = {
  fromMs: Date.UTC(2020, 0, 1),
  untilMs: Date.UTC(9999, 11, 31, 23, 59, 59),
};

/** Tags of DER (X.690). */
const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  objectId: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
} as const;
const isTrue = der(Tag.boolean, Buffer.of(0xff));
/** The extended key usages serverAuth and clientAuth. */
const serverUse = objectId(0x2b, 6, 1, 5, 5, 7, 3, 1);
const clientUse = objectId(0x2b, 6, 1, 5, 5, 7, 3, 2);
const ecdsaWithSha256 = sequence(objectId(0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02));
/** The first year that `utcTime` cannot represent (RFC 5280, 4.1.2.5). */
const utcTimeEnd = 2050;

/** The extensions of a leaf certificate: it is not a CA, and its key usage is digitalSignature. */
const leafExtensions = [
  extension(19, { isCritical: true }, sequence()),
  extension(15, { isCritical: true }, der(Tag.bits, Buffer.of(7, 0b1000_0000))),
];

/**
 * Creates a CA certificate in PEM, self-signed or cross-signed by `by`. It does not expire, because
 * clients keep their own copies of it.
 */
export function authorityCertificate(authority: Issuer, by: Issuer = authority): string {
  const { name: subject, publicKey } = authority;
  return certificate({ subject, publicKey, validity: withoutEnd }, by, [
    extension(19, { isCritical: true }, sequence(isTrue)),
    // The key usages keyCertSign and cRLSign.
    extension(15, { isCritical: true }, der(Tag.bits, Buffer.of(1, 0b0000_0110))),
  ]);
}

/** Creates a TLS server certificate in PEM for these host names and addresses. */
export function serverCertificate(
  server: CertificateOwner,
  hosts: readonly string[],
  authority: Signer,
): string {
  return certificate(server, authority, [
    ...leafExtensions,
    extension(37, {}, sequence(serverUse)),
    extension(17, {}, sequence(...hosts.map(subjectAlternative))),
  ]);
}

/** Creates a PEM certificate for both client and server use. It has a subject, but no hosts. */
export function peerCertificate(peer: CertificateOwner, authority: Issuer): string {
  return certificate(peer, authority, [
    ...leafExtensions,
    extension(37, {}, sequence(serverUse, clientUse)),
  ]);
}

/** RFC 5280, 4.1. */
function certificate(
  owner: CertificateOwner,
  authority: Issuer,
  extensions: readonly Buffer[],
): string {
  const publicKey = owner.publicKey.export({ type: 'spki', format: 'der' });
  const toBeSigned = sequence(
    der(Tag.version, der(Tag.integer, Buffer.of(2))),
    // The serial number is positive, and differs for each pair of key and issuer.
    der(Tag.integer, Buffer.of(1), serialOf(publicKey, authority).subarray(0, 15)),
    ecdsaWithSha256,
    distinguishedName(authority.name),
    sequence(time(owner.validity.fromMs), time(owner.validity.untilMs)),
    distinguishedName(owner.subject),
    publicKey,
    der(
      Tag.extensions,
      sequence(
        ...extensions,
        extension(14, {}, der(Tag.octets, keyId(owner.publicKey))),
        extension(35, {}, sequence(der(0x80, keyId(authority.publicKey)))),
      ),
    ),
  );
  const signature = sign('sha256', toBeSigned, authority.privateKey);
  const whole = sequence(toBeSigned, ecdsaWithSha256, der(Tag.bits, Buffer.of(0), signature));
  const lines = whole.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

function serialOf(publicKey: Buffer, authority: Issuer): Buffer {
  return digest(Buffer.concat([publicKey, keyId(authority.publicKey)]));
}

function time(ms: number): Buffer {
  const date = new Date(ms);
  const text = `${date.toISOString().replaceAll(/[-:T]|\..*/g, '')}Z`;
  return date.getUTCFullYear() < utcTimeEnd
    ? der(Tag.utcTime, Buffer.from(text.slice(2)))
    : der(Tag.generalizedTime, Buffer.from(text));
}

function subjectAlternative(host: string): Buffer {
  switch (isIP(host)) {
    case 4:
      return der(Tag.ipAddress, Buffer.from(host.split('.').map(Number)));
    case 6:
      return der(Tag.ipAddress, Buffer.from(ipv6Bytes(host)));
    default:
      return der(Tag.dnsName, Buffer.from(host));
  }
}

function distinguishedName(name: CertificateName | EncodedName): Buffer {
  if (name instanceof Uint8Array) return Buffer.from(name);
  const { organization, common } = name;
  return sequence(nameAttribute(10, organization), nameAttribute(3, common));
}

function nameAttribute(type: number, value: string): Buffer {
  return der(Tag.set, sequence(objectId(0x55, 4, type), der(Tag.utf8, Buffer.from(value))));
}

/** One of the standard extensions, 2.5.29.`type`. */
function extension(
  type: number,
  { isCritical = false }: { readonly isCritical?: boolean },
  value: Buffer,
): Buffer {
  const critical = isCritical ? [isTrue] : [];
  return sequence(objectId(0x55, 29, type), ...critical, der(Tag.octets, value));
}

function keyId(key: KeyObject): Buffer {
  return digest(key.export({ type: 'spki', format: 'der' })).subarray(0, 20);
}

function digest(bytes: Buffer): Buffer {
  return createHash('sha256').update(bytes).digest();
}

/** `bytes` are already DER-encoded, so the first one stands for two components. */
function objectId(...bytes: readonly number[]): Buffer {
  return der(Tag.objectId, Buffer.from(bytes));
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(Tag.sequence, ...parts);
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), body]);
  if (length < 0x100) return Buffer.concat([Buffer.of(tag, 0x81, length), body]);
  return Buffer.concat([Buffer.of(tag, 0x82, length >> 8, length & 0xff), body]);
}
