import { authorityCertificate, type Signer } from '../../base/x509.ts';
import type { ClusterSecrets } from '../config/secret-files.ts';

/**
 * The authority of the cluster secret, and that of the one before while both hold. The old one
 * vouches for the new one: so whoever knows either of them verifies every node.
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

/** Certificates by which others are verified; PEM. */
export function trustedCertificates({ current, old }: Authorities): readonly string[] {
  return [current, ...(old === null ? [] : [old])].map((one) => authorityCertificate(one));
}

/** A certificate of the current authority, with the word of the old one for that behind it. */
export function withVoucher(certificate: string, { current, old }: Authorities): string {
  return old === null ? certificate : `${certificate}${authorityCertificate(current, old)}`;
}
