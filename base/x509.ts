import {
  createHash,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as asn from '@peculiar/asn1-x509';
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

const ecdsaWithSha256 = new asn.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });
const NameAttribute = { organization: '2.5.4.10', common: '2.5.4.3' } as const;

/**
 * Creates a CA certificate in PEM, self-signed or cross-signed by `by`. It does not expire, because
 * clients keep their own copies of it.
 */
export function authorityCertificate(authority: Issuer, by: Issuer = authority): string {
  const { name: subject, publicKey } = authority;
  return certificate(
    { subject, publicKey, validity: withoutEnd },
    by,
    keyLimits({ isAuthority: true }),
  );
}

/** Creates a TLS server certificate in PEM for these host names and addresses. */
export function serverCertificate(
  server: CertificateOwner,
  hosts: readonly string[],
  authority: Signer,
): string {
  return certificate(server, authority, [
    ...keyLimits({ isAuthority: false }),
    extension(asn.id_ce_extKeyUsage, new asn.ExtendedKeyUsage([asn.id_kp_serverAuth])),
    extension(asn.id_ce_subjectAltName, new asn.SubjectAlternativeName(hosts.map(hostName))),
  ]);
}

/** Creates a PEM certificate for both client and server use. It has a subject, but no hosts. */
export function peerCertificate(peer: CertificateOwner, authority: Issuer): string {
  const purposes = new asn.ExtendedKeyUsage([asn.id_kp_serverAuth, asn.id_kp_clientAuth]);
  return certificate(peer, authority, [
    ...keyLimits({ isAuthority: false }),
    extension(asn.id_ce_extKeyUsage, purposes),
  ]);
}

/** The library only encodes. Node signs, because the callers cannot wait for WebCrypto. */
function certificate(
  { subject, publicKey, validity }: CertificateOwner,
  authority: Issuer,
  extensions: readonly asn.Extension[],
): string {
  const keyIdentifier = new asn.KeyIdentifier(keyId(authority.publicKey));
  const tbsCertificate = new asn.TBSCertificate({
    version: asn.Version.v3,
    serialNumber: serialOf(publicKey, authority),
    signature: ecdsaWithSha256,
    issuer: distinguishedName(authority.name),
    validity: new asn.Validity({
      notBefore: new Date(validity.fromMs),
      notAfter: new Date(validity.untilMs),
    }),
    subject: distinguishedName(subject),
    subjectPublicKeyInfo: AsnConvert.parse(encodedKey(publicKey), asn.SubjectPublicKeyInfo),
    extensions: new asn.Extensions([
      ...extensions,
      extension(asn.id_ce_subjectKeyIdentifier, new asn.SubjectKeyIdentifier(keyId(publicKey))),
      extension(
        asn.id_ce_authorityKeyIdentifier,
        new asn.AuthorityKeyIdentifier({ keyIdentifier }),
      ),
    ]),
  });
  const signature = sign('sha256', encoded(tbsCertificate), authority.privateKey);
  const signed = new asn.Certificate({
    tbsCertificate,
    signatureAlgorithm: ecdsaWithSha256,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(encoded(signed)).toString();
}

/** An authority signs certificates and revocation lists. Any other key signs TLS handshakes. */
function keyLimits({ isAuthority }: { readonly isAuthority: boolean }): readonly asn.Extension[] {
  const { keyCertSign, cRLSign, digitalSignature } = asn.KeyUsageFlags;
  const usage = new asn.KeyUsage(isAuthority ? keyCertSign | cRLSign : digitalSignature);
  return [
    extension(asn.id_ce_basicConstraints, new asn.BasicConstraints({ cA: isAuthority }), {
      critical: true,
    }),
    extension(asn.id_ce_keyUsage, usage, { critical: true }),
  ];
}

function extension(id: string, value: object, { critical } = { critical: false }): asn.Extension {
  return new asn.Extension({ extnID: id, critical, extnValue: new OctetString(encoded(value)) });
}

/** A positive number that differs for each key and authority. */
function serialOf(publicKey: KeyObject, authority: Issuer): ArrayBuffer {
  const hash = digest(Buffer.concat([encodedKey(publicKey), keyId(authority.publicKey)]));
  return Uint8Array.of(1, ...hash.subarray(0, 15)).buffer;
}

function hostName(host: string): asn.GeneralName {
  if (isIP(host) === 0) return new asn.GeneralName({ dNSName: host });
  if (isIP(host) === 4) return new asn.GeneralName({ iPAddress: host });
  // The library misreads an IPv6 address that ends with an IPv4 address, so it gets eight groups.
  const groups = Buffer.from(ipv6Bytes(host)).toString('hex').match(/.{4}/g) ?? [];
  return new asn.GeneralName({ iPAddress: groups.join(':') });
}

function distinguishedName(name: CertificateName | EncodedName): asn.Name {
  if (name instanceof Uint8Array) return AsnConvert.parse(name, asn.Name);
  return new asn.Name([
    nameAttribute(NameAttribute.organization, name.organization),
    nameAttribute(NameAttribute.common, name.common),
  ]);
}

function nameAttribute(type: string, utf8String: string): asn.RelativeDistinguishedName {
  const value = new asn.AttributeValue({ utf8String });
  return new asn.RelativeDistinguishedName([new asn.AttributeTypeAndValue({ type, value })]);
}

function keyId(key: KeyObject): Buffer {
  return digest(encodedKey(key)).subarray(0, 20);
}

function encodedKey(key: KeyObject): Buffer {
  return key.export({ type: 'spki', format: 'der' });
}

function encoded(value: object): Buffer {
  return Buffer.from(AsnConvert.serialize(value));
}

function digest(bytes: Buffer): Buffer {
  return createHash('sha256').update(bytes).digest();
}
