import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf, OperationalError } from '../../base/errors.ts';
import { visibleLine } from '../../base/visible-text.ts';
import { newestBackups } from '../../node/cluster/status/backup-status.ts';
import { reachedOf, withoutRelays } from '../../node/cluster/status/node-status.ts';
import { type AdminAddress, answerOf, askNode, fetchCluster } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';
import { findLogNodes } from './cluster-log.ts';

const answerTimeoutMs = scaledDeadline(10_000);

/** `binraft backup forget`. Rejects with ADMIN_REFUSED while a node may still know the target. */
export async function runForget(
  { target, admin }: { readonly target: string; readonly admin: AdminAddress },
  { terminal }: { readonly terminal: Terminal },
): Promise<void> {
  const cluster = withoutRelays(await fetchCluster(admin));
  const statuses = reachedOf(cluster);
  const knowing = statuses.filter(({ backups }) => backups?.some((one) => one.target === target));
  if (knowing.length === 0) {
    const names = newestBackups(statuses).map((one) => one.target);
    const message = `no node that answers knows a backup ${target}. They know: ${names.join(', ') || 'none'}`;
    throw new OperationalError('ADMIN_REFUSED', visibleLine(message));
  }
  const nodes = await findLogNodes(new Map([['', admin]]));
  const failures = cluster.nodes
    .filter(({ kind }) => kind === 'unreachable')
    .map(({ id }) => `${id}: it does not answer`);
  for (const { node } of knowing)
    await forgetAt(nodes.find(({ id }) => id === node)?.address, target).then(
      () => terminal.line(`${node} has forgotten the backup ${visibleLine(target)}.`),
      (thrown: unknown) => failures.push(`${node}: ${messageOf(thrown)}`),
    );
  if (failures.length === 0) return;
  const message = `some nodes may still report this backup. Correct that, and repeat the command:\n${failures.join('\n')}`;
  throw new OperationalError('ADMIN_REFUSED', message);
}

async function forgetAt(address: AdminAddress | undefined, target: string): Promise<void> {
  if (address === undefined) throw new Error('it is not ready');
  const question = { body: { target }, timeoutMs: answerTimeoutMs };
  await answerOf(await askNode(address, '/backup/forget', question));
}
