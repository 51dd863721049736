import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { FinishReport } from '../../node/cluster/finish-upgrade.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { releaseOf } from '../../node/cluster/status/release.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';

const timeoutMs = scaledDeadline(120_000);

/**
 * `binraft upgrade --finish`: switches all nodes to the formats of this release, for good. Rejects
 * with ADMIN_UPGRADE_NOT_FINISHED unless every member has confirmed that.
 */
export async function runFinishUpgrade(address: AdminAddress, terminal: Terminal): Promise<void> {
  const { outcome, reason } = await askToFinish(address);
  if (outcome === 'finished') {
    terminal.line(`The upgrade is finished on ${reason}. No node can go back to 0.2.0 or earlier.`);
    return;
  }
  const what =
    outcome === 'refused'
      ? `nothing was changed: ${reason}. Every member must be running, and have the new version`
      : `${reason}. Repeat the command, and do not go back to an older version`;
  throw new OperationalError('ADMIN_UPGRADE_NOT_FINISHED', what, { retryable: true });
}

/** Version 0.1.0 does not know the request, so the node's version is checked first. */
async function askToFinish(address: AdminAddress): Promise<FinishReport> {
  const cluster = await fetchCluster(address);
  const asked = reachedOf(cluster).find(({ node }) => node === cluster.askedNode);
  if (asked?.version === '0.1.0')
    return { outcome: 'refused', reason: `${asked.node} runs version ${releaseOf(asked)}` };
  const response = await askNode(address, '/finish-upgrade', { body: {}, timeoutMs });
  return (await answerOf(response)) as FinishReport;
}
