import { authorityCertificate, type Signer } from '../../base/x509.ts';
import type { ClusterSecrets } from '../config/secret-files.ts';

/**
 * The certificate authority of the cluster secret and, during a change, that of the previous
 * secret. The old authority cross-signs the new one, so a client that trusts either can verify
 * every node.
 */
export interface Authorities {
  readonly current: Signer;
  readonly old: Signer | null;
}

export async function authoritiesOf(
  { secret, oldSecret }: ClusterSecrets,
  derive: (secret: string) => Promise<Signer>,
): Promise<Authorities> {
  const [current, old] = await Promise.all([derive(secret), oldSecret && derive(oldSecret)]);
  return { current, old: old || null };
}

/** The certificates that are trusted when verifying others, as PEM. */
export function trustedCertificates({ current, old }: Authorities): readonly string[] {
  return [current, ...(old === null ? [] : [old])].map((one) => authorityCertificate(one));
}

/** Appends the old authority's cross-signature to a certificate from the current authority. */
export function withCrossSignature(certificate: string, { current, old }: Authorities): string {
  return old === null ? certificate : `${certificate}${authorityCertificate(current, old)}`;
}
