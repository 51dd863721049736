import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import type { FinishReport } from '../../node/cluster/finish-upgrade.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';

const timeoutMs = scaledDeadline(120_000);

/**
 * `binraft upgrade --finish`. Rejects with ADMIN_UPGRADE_NOT_FINISHED unless all members run one
 * version.
 */
export async function runFinishUpgrade(address: AdminAddress, terminal: Terminal): Promise<void> {
  // This refuses nodes that are too old.
  await fetchCluster(address);
  const response = await askNode(address, '/finish-upgrade', { body: {}, timeoutMs });
  const { outcome, reason } = (await answerOf(response)) as FinishReport;
  if (outcome !== 'finished') {
    const message = `${reason}. Every member must be running, and have the new version`;
    throw new OperationalError('ADMIN_UPGRADE_NOT_FINISHED', message, { retryable: true });
  }
  terminal.line(`The upgrade is finished on ${reason}.`);
}
