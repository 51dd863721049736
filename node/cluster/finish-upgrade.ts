import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { allMembers } from '../../raft/core/membership.ts';
import type { RequireTlsReport } from '../../raft/index.ts';
import type { FormatSwitch } from './format-switch.ts';
import type { Peers } from './peers.ts';
import { leadersOf } from './status/cluster-summary.ts';
import { type ClusterStatus, reachedOf } from './status/node-status.ts';
import { releaseOf } from './status/release.ts';

/** How `binraft upgrade --finish` ended. */
export interface FinishReport {
  /**
   * `finished`: every member reports the new formats. `refused`: nothing was changed. `unknown`:
   * some members have not confirmed the change; the request can be repeated.
   */
  readonly outcome: 'finished' | 'refused' | 'unknown';
  readonly reason: string;
}

export interface FinishParts {
  readonly formats: FormatSwitch;
  readonly peers: Pick<Peers, 'status'>;
  readonly requireTls: () => Promise<RequireTlsReport>;
  readonly clock: Clock;
}

/** Time for each member to poll the cluster several times. */
const followMsMax = scaledDeadline(30_000);
const pauseMs = 500;

/**
 * Ends an upgrade. Any node can do it: it switches its own formats on, and the other members follow
 * at their next poll. So an interruption leaves either no node switched, or soon all of them.
 */
export async function finishUpgrade(parts: FinishParts): Promise<FinishReport> {
  const { formats, peers, clock } = parts;
  const { newest } = formats.status;
  const cluster = await peers.status();
  const [leader] = leadersOf(reachedOf(cluster));
  if (leader === undefined) return { outcome: 'refused', reason: 'no leader is elected' };
  const members = allMembers(leader.raft.membership).map(({ id }) => id);
  const obstacles = members.flatMap((id) => obstacleAt(id, cluster, newest) ?? []);
  if (obstacles.length > 0) return { outcome: 'refused', reason: obstacles.join('; ') };

  const tls = await parts.requireTls();
  if (tls.outcome !== 'required') return { outcome: tls.outcome, reason: tls.reason };
  try {
    await formats.switchOn();
  } catch (thrown) {
    const reason = `${cluster.askedNode} cannot write to its data directory: ${messageOf(thrown)}`;
    return { outcome: 'unknown', reason };
  }

  const deadlineMs = clock.monotonicMs() + followMsMax;
  const waiting = new Set<string>(members);
  for (;;) {
    for (const { node, format } of reachedOf(await peers.status()))
      if (format?.current === newest) waiting.delete(node);
    if (waiting.size === 0) return { outcome: 'finished', reason: members.join(', ') };
    if (clock.monotonicMs() >= deadlineMs)
      return { outcome: 'unknown', reason: `no confirmation from ${[...waiting].join(', ')}` };
    await clock.delay(pauseMs);
  }
}

/** Why this member cannot switch to the format `wanted`; null if it can. */
function obstacleAt(id: string, cluster: ClusterStatus, wanted: number): string | null {
  const status = reachedOf(cluster).find(({ node }) => node === id);
  if (status === undefined) return `${id} does not answer`;
  if (status.format?.newest === wanted) return null;
  const isSameRelease = reachedOf(cluster).some(
    ({ node, version }) => node === cluster.askedNode && version === status.version,
  );
  return isSameRelease
    ? `${id} cannot run now: ${status.mysql.reason}`
    : `${id} runs version ${releaseOf(status)}`;
}
