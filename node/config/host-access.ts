import type { PeerAccess } from '../admin/client/peer-request.ts';
import { peerAccess } from '../identity/admin-access.ts';
import { makeNodeCredentials } from '../identity/node-credentials.ts';
import type { NodeConfig } from './config-schema.ts';
import { readSecrets } from './secret-files.ts';

// Apart from `own-node.ts`, which every command loads, because certificates are slow to load.

/** The credentials with which a command acts as this node. Rejects without the cluster secret. */
export async function accessOfHost(config: NodeConfig): Promise<PeerAccess> {
  const secrets = readSecrets(config.accounts.clusterSecretFile);
  const credentials = await makeNodeCredentials({ ...config, ...secrets });
  return peerAccess(config, { identity: null, credentials });
}
