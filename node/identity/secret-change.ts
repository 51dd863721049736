import type { ClusterSecrets } from '../config/secret-files.ts';

/**
 * Whether a running node may switch to the secrets that its files now hold. One of the secrets in
 * use must remain, because the other nodes would otherwise refuse this node. Pure.
 */
export function mayChange(inUse: ClusterSecrets, found: ClusterSecrets): boolean {
  const known = [inUse.secret, inUse.oldSecret];
  return (
    known.includes(found.secret) || (found.oldSecret !== null && known.includes(found.oldSecret))
  );
}
