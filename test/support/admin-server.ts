import { SystemClock } from '../../base/clock.ts';
import { AdminServer, type AdminServerOptions } from '../../node/admin/admin-server.ts';
import { HttpClusterLink } from '../../node/admin/client/http-cluster-link.ts';
import { Operations } from '../../node/cluster/operations.ts';
import { Peers } from '../../node/cluster/peers.ts';

/** An admin port with the real control plane behind it, for a node that the test plays. */
export function adminServer(
  options: Omit<AdminServerOptions, 'peers' | 'operations' | 'clock'>,
): AdminServer {
  const clock = new SystemClock();
  const link = new HttpClusterLink(options.access, clock);
  const cluster = { ...options, hasLeft: () => false, link, clock };
  const peers = new Peers(cluster);
  return new AdminServer({ ...options, clock, peers, operations: new Operations(cluster, peers) });
}
