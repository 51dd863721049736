import type { ClusterSecrets } from '../config/secret-files.ts';

/**
 * Whether a running node takes the secrets that its files have now. One of those in use must stay:
 * the other nodes know no other, and would let this one in no more. Pure.
 */
export function mayChange(inUse: ClusterSecrets, found: ClusterSecrets): boolean {
  const known = [inUse.secret, inUse.oldSecret];
  return (
    known.includes(found.secret) || (found.oldSecret !== null && known.includes(found.oldSecret))
  );
}
