import type { ClusterSummary } from '../../cluster/status/cluster-summary.ts';
import type { ClusterStatus } from '../../cluster/status/node-status.ts';
import { serversOf } from '../../cluster/status/version-order.ts';
import { asTyped } from '../text/own-command.ts';
import { wrap } from '../text/status-text.ts';
import { renderTable } from '../text/table.ts';

/** `binraft upgrade --plan`: in which order MySQL is upgraded, and until when one can go back. */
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
  const isBackOpen = summary.primary === null || left.includes(summary.primary);
  const paragraphs = [
    summary.failuresSurvived === 0
      ? `Not now, unless writes may pause: no further node may fail. See \`${asTyped('binraft status')}\`.`
      : `Next is ${left[0]}: stop it in order, install the newer MySQL or set mysql.mysqld, and start it. Go on when it is healthy.`,
    isBackOpen
      ? `There is a way back until a newer MySQL takes writes, at the latest when ${left.at(-1)} stops: give the node MySQL ${oldest} and an empty folder. After that, only a backup leads back.`
      : `${summary.primary} takes writes with MySQL ${newest}: only a backup leads back.`,
  ];
  const table = renderTable(
    ['node', 'MySQL', 'role', 'turn'],
    rows.toSorted((one, other) => String(one[3]).localeCompare(String(other[3]))),
    { colours: false },
  );
  return [table, ...paragraphs.map((text) => wrap(text).join('\n'))].join('\n\n');
}
