import type { Clock } from '../../base/clock.ts';
import { addressText } from '../../base/host.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import {
  type ClusterSummary,
  summarize,
  waitingRole,
} from '../../node/cluster/status/cluster-summary.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { ownMember } from '../../node/config/own-member.ts';
import { adminAddressOf } from '../../node/config/own-node.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { ownCommand } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import type { Terminal } from '../text/terminal.ts';

const pollMs = 500;

/**
 * Prints each reason why writes are not possible yet once, and then where to connect. Resolves
 * after that, or when `signal` aborts. Never rejects.
 */
export async function reportWhenReady(
  config: NodeConfig,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  let printed = '';
  while (!signal.aborted) {
    // A node may not answer yet, while it opens its ports or waits for disk space.
    const cluster = await fetchCluster(adminAddressOf(config)).catch(() => null);
    const summary = cluster && summarize(cluster, clock.wallMs());
    const obstacle =
      summary && (isWaitingToBeAdded(cluster) ? waitingToBeAddedText(config) : obstacleOf(summary));
    if (summary !== null && obstacle === null) {
      if (!signal.aborted) terminal.line(readyText(config, summary));
      return;
    }
    const reason = obstacle ?? printed;
    if (reason !== printed) terminal.line(`… no writes yet: ${reason}`);
    printed = reason;
    await clock.delay(pollMs, { signal }).catch(() => undefined);
  }
}

function isWaitingToBeAdded(cluster: ClusterStatus | null): boolean {
  const own = cluster && reachedOf(cluster).find(({ node }) => node === cluster.askedNode);
  return (
    own?.raft.membership.incoming.length === 0 &&
    own.raft.leaderId === null &&
    own.mysql.role !== waitingRole
  );
}

function waitingToBeAddedText(config: NodeConfig): string {
  const { id, host, raftPort } = ownMember(config);
  return `this node waits to be added; unless \`binraft invite\` is still running, run this on a member: ${ownCommand} add ${id} --host ${addressText(host, raftPort)}`;
}

/** Why an application cannot write yet. A new primary takes writes before it has its accounts. */
export function obstacleOf({
  reason,
  problems,
}: Pick<ClusterSummary, 'reason' | 'problems'>): string | null {
  return reason ?? problems.find(({ code }) => code === 'no-app-account')?.text ?? null;
}

/** Describes where applications connect, with the name by which other hosts know this one. */
export function readyText(
  config: NodeConfig,
  { primary }: Pick<ClusterSummary, 'primary'>,
): string {
  const { listen, accounts, node } = config;
  const { host } = ownMember(config);
  const { app } = accounts;
  const login =
    app === null
      ? '--user=… --password'
      : `--user=${quoteForShell(app.user)} --password="$(cat ${quoteForShell(shortPath(app.passwordFile))})"`;
  return [
    '',
    `${node} is ready. Writes are possible, on ${primary ?? 'another node'}.`,
    '',
    `  read-write  ${addressText(host, listen.readWritePort)}  leads to the primary, wherever it is`,
    `  read-only   ${addressText(host, listen.readOnlyPort)}`,
    `  web page    http://${addressText(host, ownMember(config).adminPort)}/`,
    '',
    `  mysql --host=${host} --port=${listen.readWritePort} ${login}`,
    '',
    ...(config.tls === null ? [verifyText(dataPath(config.dataDirectory, 'authority'))] : []),
    `Ctrl-C stops this node. \`${ownCommand} status\` shows the cluster.`,
  ].join('\n');
}

export function verifyText(authorityPath: string): string {
  const path = quoteForShell(shortPath(authorityPath));
  return `To verify the server, add --ssl-mode=VERIFY_IDENTITY --ssl-ca=${path}`;
}
