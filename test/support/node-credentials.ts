import type { NodeCredentials } from '../../base/node-tls.ts';
import type { AdminAccess } from '../../node/admin/request-guard.ts';
import { peerAccess } from '../../node/identity/admin-access.ts';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';

/** The certificate of this node, in a cluster that all tests share. */
export function testCredentials(node: string, secret = 'secret'): Promise<NodeCredentials> {
  return makeNodeCredentials({ secret, clusterId: '12345678', node });
}

/** For a node whose connections are played. */
export const unusedCredentials: NodeCredentials = { certificate: '', key: '', authorities: [] };

/** The admin port of a node among n1 to n3. `password` stands for that of the cluster secret. */
export async function testAccess(
  node: string,
  { password = 'admin-password', secret = 'secret' } = {},
): Promise<AdminAccess> {
  const members = ['n1', 'n2', 'n3'].map((id) => ({ id }));
  const credentials = await testCredentials(node, secret);
  return {
    ...peerAccess({ members }, { identity: null, credentials }),
    passwords: () => [password],
    account: () => null,
    openReads: 'everywhere',
  };
}
