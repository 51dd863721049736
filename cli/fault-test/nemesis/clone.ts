import { setTimeout as delay } from 'node:timers/promises';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { NodeStatus } from '../../../node/cluster/status/node-status.ts';
import { eventually } from '../../scratch/eventually.ts';
import { servingLeader, statuses } from '../../scratch/serving-leader.ts';
import { connectTo } from '../../scratch/sql-target.ts';
import { watchEvents } from '../node-events.ts';
import type { ProvokedWork } from './aimed.ts';
import { killNode } from './disruptions.ts';
import type { Strike } from './nemesis.ts';
import { allNodesBack } from './recovery.ts';
import type { OperatedSite } from './site.ts';
import { shuffled } from './topology.ts';

/**
 * `snapshots` of `node.yaml`. Nodes copy data as they do by default, but they compact their logs
 * within seconds, and the clone of an almost empty server lasts long enough to be hit.
 */
export const smallLog = { everyLogMiB: 1, heldLogMiB: 8, mebibytesPerSecond: 20 } as const;

const stepTimeoutMs = scaledDeadline(300_000);
/** A login that prepares a fault waits its turn behind the load, such as a large transaction. */
export const loginTimeoutMs: number = scaledDeadline(30_000);
/** A node decides about compaction every five seconds. */
const compactionTimeoutMs = scaledDeadline(20_000);
/** A new snapshot retains the log beyond its limit, for ten times the time that it took. */
const snapshotHoldMsMax = scaledDeadline(900_000);
const twoPollsMs = 12_000;
const absencesMax = 3;
/** Takes the log past the size at which it is compacted. */
export const compactedAfterMiB: number = 4 * smallLog.everyLogMiB;

/** Makes a replica clone another node. `cause` makes that necessary. */
export async function provokeClone<Site extends OperatedSite>(
  { site, random }: Strike<Site>,
  cause: (site: Site, id: string) => Promise<void>,
): Promise<ProvokedWork> {
  const leader = await servingLeader(site);
  const replicas = site.nodes.map(({ id }) => id).filter((id) => id !== leader.id);
  const [recipient = ''] = shuffled(replicas, random);
  const logged = watchEvents(site, recipient);
  await cause(site, recipient);
  let donor = leader.id;
  const hasData = async (): Promise<true | null> => {
    const copy = (await site.status(recipient))?.snapshots?.fetching;
    donor = copy?.donor ?? donor;
    // A node that holds the snapshot of a backup needs no clone. The fault then counts as a miss.
    const hasCopy = logged('clone-received') + logged('server-from-snapshot') > 0;
    // The first few bytes are those of the login.
    return (copy?.bytes ?? 0) > 1e6 || hasCopy || null;
  };
  await eventually(hasData, `${recipient} clones another node`, stepTimeoutMs);
  return {
    text: `${recipient} clones ${donor}`,
    roles: { recipient, donor },
    isUnfinished: () => logged('clone-begun') > 0 && logged('clone-received') === 0,
    async finish() {
      const isRebuilt = async (): Promise<true | null> =>
        (await site.status(recipient))?.mysql.hasCaughtUp || null;
      await eventually(isRebuilt, `${recipient} has a clone, and has caught up`, stepTimeoutMs);
      const attempts = logged('clone-begun');
      if (attempts === 0) return `${recipient} was rebuilt from a snapshot, without a clone`;
      return `${recipient} has its clone, at attempt ${attempts}`;
    },
  };
}

/** Keeps a node down until the others have compacted log entries that it lacks. */
export async function leaveBehind(site: OperatedSite, id: string): Promise<void> {
  for (let absence = 1; absence <= absencesMax; absence += 1) {
    await killNode(site, id);
    if (await exceedHeldLog(site).finally(() => site.start(id))) return;
    // No limit applies to a node that left while it was catching up, as after an earlier fault.
    await allNodesBack(site);
    await delay(twoPollsMs);
  }
  throw new Error(`the log was not compacted while ${id} was down`);
}

/** Like `compactLogs`, but passes the limit of the held log, and waits for snapshots' holds. */
async function exceedHeldLog(site: OperatedSite): Promise<boolean> {
  const lastIndex = await extendLog(site, site.heldLogMiB + compactedAfterMiB);
  const endMs = performance.now() + snapshotHoldMsMax;
  do {
    if (await isSoonCompacted(site, lastIndex)) return true;
  } while (performance.now() < endMs && isHeldForSnapshot(await statuses(site), lastIndex));
  return false;
}

/** Whether a snapshot is the reason why some node keeps the entry after `index`. */
function isHeldForSnapshot(running: readonly NodeStatus[], index: number): boolean {
  const all = running.flatMap(({ snapshots }) => snapshots ?? []);
  const holds = new Set(all.map(({ logHold }) => logHold?.index));
  const copies = all.flatMap(({ held, taking }) => [...held, ...(taking ? [taking] : [])]);
  return copies.some((one) => one.index <= index && holds.has(one.index));
}

/** Grows the log, and returns whether all running nodes then compact what it had before. */
export async function compactLogs(site: OperatedSite, mebibytes: number): Promise<boolean> {
  return await isSoonCompacted(site, await extendLog(site, mebibytes));
}

/** Returns the index at which the log ended before. */
async function extendLog(site: OperatedSite, mebibytes: number): Promise<number> {
  const lastIndex = Math.max(...(await statuses(site)).map(({ raft }) => raft.lastIndex));
  await eventually(() => growLog(site, mebibytes), 'the log grows', stepTimeoutMs);
  return lastIndex;
}

async function isSoonCompacted(site: OperatedSite, lastIndex: number): Promise<boolean> {
  const isCompacted = async (): Promise<true | null> => {
    const running = await statuses(site);
    const isPast = running.every(({ raft }) => raft.firstIndex > lastIndex + 1);
    return (isPast && running.length >= site.nodes.length - 1) || null;
  };
  return await eventually(isCompacted, 'compaction', compactionTimeoutMs).catch(() => false);
}

/** The log gets a row of half a MiB before and after each update, so the tables do not grow. */
async function growLog(site: OperatedSite, mebibytes: number): Promise<true> {
  await runOnPrimary(site, [
    'CREATE DATABASE IF NOT EXISTS filler',
    'CREATE TABLE IF NOT EXISTS filler.log (id INT PRIMARY KEY, n INT, body LONGBLOB)',
    'INSERT IGNORE INTO filler.log VALUES (1, 0, REPEAT(RANDOM_BYTES(1024), 512))',
    ...Array<string>(mebibytes).fill('UPDATE filler.log SET n = n + 1'),
  ]);
  return true;
}

export async function runOnPrimary(
  site: OperatedSite,
  statements: readonly string[],
): Promise<void> {
  const { host, readWritePort: port } = site.node((await servingLeader(site)).id);
  const session = await connectTo({ host, port }, site.target, { connectTimeout: loginTimeoutMs });
  try {
    for (const sql of statements) await session.query({ sql, timeout: stepTimeoutMs });
  } finally {
    session.destroy();
  }
}
