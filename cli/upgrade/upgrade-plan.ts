import type { ClusterSummary } from '../../node/cluster/status/cluster-summary.ts';
import type { ClusterStatus } from '../../node/cluster/status/node-status.ts';
import { serversOf } from '../../node/cluster/status/version-order.ts';
import { asTyped } from '../text/own-command.ts';
import { wrap } from '../text/status-text.ts';
import { renderTable } from '../text/table.ts';

/**
 * `binraft upgrade --plan`: the order in which to upgrade MySQL, and until when a rollback is
 * possible.
 */
export function upgradePlan(
  cluster: ClusterStatus,
  summary: Pick<ClusterSummary, 'failuresSurvived' | 'primary'>,
): string {
  const servers = serversOf(cluster);
  const [oldest = '', newest = ''] = [servers[0], servers.at(-1)].map(
    (status) => status?.mysql.version,
  );
  const left = servers
    .filter(({ mysql }) => oldest === newest || mysql.version !== newest)
    .map(({ node }) => node)
    .toSorted((one, other) => Number(one === summary.primary) - Number(other === summary.primary));
  const rows = servers.map(({ node, mysql }) => [
    node,
    mysql.version,
    mysql.role,
    left.includes(node) ? String(left.indexOf(node) + 1) : 'done',
  ]);
  const canRollBack = summary.primary === null || left.includes(summary.primary);
  // Equal versions look the same before an upgrade and after it.
  const isUnderWay = oldest !== newest;
  const paragraphs = [
    ...(isUnderWay ? [] : [equalVersionsText(cluster, newest)]),
    summary.failuresSurvived === 0
      ? `Do not upgrade now: stopping one more node would stop writes. See \`${asTyped('binraft status')}\`.`
      : `${isUnderWay ? 'Next is' : 'Begin with'} ${left[0]}: stop the node, install the newer MySQL or set mysql.mysqld, and start the node. Continue when it is healthy.`,
    canRollBack
      ? `You can roll back until a newer MySQL becomes the primary, which happens at the latest when ${left.at(-1)} stops: rebuild the node with MySQL ${oldest} and an empty data directory. After that, you can only restore a backup.`
      : `${summary.primary} is the primary with MySQL ${newest}: to roll back, you must restore a backup.`,
  ];
  const table = renderTable(
    ['node', 'MySQL', 'role', 'turn'],
    rows.toSorted((one, other) => String(one[3]).localeCompare(String(other[3]))),
    { colours: false },
  );
  return [table, ...paragraphs.map((text) => wrap(text).join('\n'))].join('\n\n');
}

function equalVersionsText({ nodes }: ClusterStatus, version: string): string {
  const [who, conclusion] = nodes.every(({ kind }) => kind === 'reached')
    ? ['Every node', 'the upgrade is complete']
    : ['Every node that answers', 'these nodes are done'];
  return `${who} runs MySQL ${version}. If that is the version you want, ${conclusion}. The rest of this plan is for a newer version.`;
}
