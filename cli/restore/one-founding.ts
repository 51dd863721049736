import { scaledDeadline } from '../../base/deadline.ts';
import { stateFile } from '../../base/state-file.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import type { MemberConfig, NodeConfig } from '../../node/config/config-schema.ts';
import { configurationsOf } from '../../node/config/known-members.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { areRelated, currentOrigin, type LogOrigin } from '../../raft/origin/log-origin.ts';
import { readOriginRecord } from '../../raft/origin/origin-file.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import type { SurvivingNode } from './surviving-node.ts';

// One cluster id must have one history. The nodes enforce that when they connect (`raft/origin/`);
// these checks refuse earlier, before any data is copied.

const timeoutMs = scaledDeadline(2000);

/** Rejects with RESTORE_FOLDER_TAKEN if another member answers, and has a log already. */
export async function refuseSecondFounding({
  clusterId,
  members,
  node,
}: NodeConfig): Promise<void> {
  const statuses = await Promise.all(members.filter(({ id }) => id !== node).map(statusOf));
  const running = statuses.flatMap((status) =>
    status?.clusterId === clusterId && status.raft.lastIndex > 0 ? [status.node] : [],
  );
  if (running.length === 0) return;
  throw new BackupError(
    'RESTORE_FOLDER_TAKEN',
    `the cluster ${clusterId} exists already, and runs on ${running.join(' and ')}: ${node} would begin a second history under its id. To give ${node} the data of that cluster, start it as it is. For other data, create a new cluster with \`binraft init\``,
  );
}

/** Rejects with RESTORE_REFUSED unless all logs descend from the same founding. */
export async function refuseMixedHistories(nodes: readonly SurvivingNode[]): Promise<void> {
  const origins = await Promise.all(nodes.map(originOf));
  const [first, ...others] = nodes.flatMap(({ directory }, at) => {
    const origin = origins[at];
    return origin ? [{ directory, origin }] : [];
  });
  const foreign = first && others.find(({ origin }) => !areRelated(origin, first.origin));
  if (first === undefined || foreign === undefined) return;
  throw new BackupError(
    'RESTORE_REFUSED',
    `${first.directory} and ${foreign.directory} hold different clusters that were created with the same cluster id: give the directories of only one of them`,
  );
}

async function statusOf({ host, adminPort }: MemberConfig): Promise<NodeStatus | null> {
  const asked = askNode({ host, port: adminPort }, '/status', { timeoutMs }).then(answerOf);
  const status = (await asked.catch(() => null)) as Partial<NodeStatus> | null;
  return status?.raft === undefined ? null : (status as NodeStatus);
}

/** Null for an empty log. */
async function originOf({ directory, store }: SurvivingNode): Promise<LogOrigin | null> {
  const newest = configurationsOf(store.opened).at(-1);
  if (newest === undefined) return null;
  const record = await readOriginRecord(stateFile(dataPath(directory, 'origin'))).catch(() => null);
  return currentOrigin(record?.disk === store.disk.id ? record.origin : null, newest);
}
