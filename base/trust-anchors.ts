import { X509Certificate } from 'node:crypto';

// OpenSSL trusts a chain only if it ends at a self-signed certificate of the CA file. Go's clients
// and curl trust every CA in the file, so Kubernetes and many companies hand out an intermediate CA
// alone. Node's `allowPartialTrustChain` does not reach its TLS servers, the driver mysql2 or
// mysqld. All of them read OpenSSL's form "TRUSTED CERTIFICATE", which also ends a chain.

export const certificatePattern: RegExp =
  /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** The extended key usage of each side, and the DER of OpenSSL's trust settings for it. */
const purposes = {
  servers: { usage: '1.3.6.1.5.5.7.3.1', trust: '300c300a06082b06010505070301' },
  clients: { usage: '1.3.6.1.5.5.7.3.2', trust: '300c300a06082b06010505070302' },
} as const;

/**
 * Converts a user's CA file, so that its intermediate CAs are trusted without their root. A CA
 * whose issuer is in the file stays as it is, so the limits of that issuer still apply.
 */
export function trustAnchors(pem: string, verified: keyof typeof purposes): string {
  const { usage, trust } = purposes[verified];
  const byText = new Map(pem.match(certificatePattern)?.flatMap(parsed));
  const all = [...byText.values()];
  const now = new Date();
  return pem.replace(certificatePattern, (text) => {
    const own = byText.get(text);
    if (own === undefined || all.some((issuer) => own.checkIssued(issuer))) return text;
    // OpenSSL checks neither the dates nor the usage of a certificate in that form.
    const isCurrent = own.validFromDate <= now && now <= own.validToDate;
    if (!own.ca || !isCurrent || own.keyUsage?.includes(usage) === false) return text;
    const encoded = Buffer.concat([own.raw, Buffer.from(trust, 'hex')]).toString('base64');
    const lines = encoded.replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
  });
}

/** Empty for a damaged certificate, which is left for TLS to refuse. */
function parsed(text: string): readonly (readonly [string, X509Certificate])[] {
  try {
    return [[text, new X509Certificate(text)]];
  } catch {
    return [];
  }
}
