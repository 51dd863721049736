import { fineSpanText } from '../../base/span-text.ts';
import { ClusterView } from '../../node/cluster/status/cluster-view.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { isVoting } from '../../raft/core/membership.ts';
import { renderTable } from '../text/table.ts';

/** The table of zones in `binraft status`; empty unless the leader knows of several. */
export function renderZones(
  cluster: ClusterStatus,
  options: { readonly colours: boolean },
): string {
  const { leader, membership } = new ClusterView(cluster);
  const zones = leader?.zones ?? [];
  if (zones.every(({ nodes }) => nodes.length === membership.incoming.length)) return '';
  const voters = membership.incoming.filter(isVoting);
  const rows = zones.map(({ zone, nodes, lagSeconds }) => [
    zone,
    nodes.join(', '),
    String(voters.filter(({ id }) => nodes.includes(id)).length),
    lagText(lagSeconds),
  ]);
  return renderTable(['zone', 'nodes', 'votes', 'commits missing'], rows, options);
}

function lagText(seconds: number | null): string {
  if (seconds === null) return 'unknown';
  return seconds < 10 ? `${seconds} s` : fineSpanText(1000 * seconds);
}
