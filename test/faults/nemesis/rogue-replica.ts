import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SystemClock } from '../../../base/clock.ts';
import type { Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import type { ServingLeader } from '../../../cli/scratch/serving-leader.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { DumpClient } from '../../../mysql-bridge/server/client/dump-client.ts';
import { socketPathFor } from '../../../mysql-bridge/server/process/socket-path.ts';
import { eventually } from '../../support/eventually.ts';
import { isDead, lifeOf } from '../../support/processes.ts';
import type { FaultNode, FaultSite } from '../site.ts';
import { nodeOf, replacedFault, runningReplica } from './sql-faults.ts';

// Attaches a second semisynchronous replica directly to a node's MySQL (HAZARDS H11), which only an
// administrator can do. It acknowledges a position far beyond the end of the binlog. MySQL trusts
// that, so commits no longer wait.

const farAhead = { file: 'binlog.2147483647', offset: 4n };
/**
 * Long enough for one poll of the replica count. With less, MySQL might not receive the ack, and
 * the fault would have no effect.
 */
const stayMs = 400;
const loginTimeoutMs = 10_000;
const attachMsMax = 30_000;
const rogueServerId = 4_294_967_000;
const rogueUuid = '0badc0de-0000-4000-8000-00000000beef';

/** The replica keeps acknowledging until it is disconnected. */
export async function rogueLeader(
  { site }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  return await strikeRogue({ site, node: nodeOf(site, leader.id), pid: leader.mysqldPid });
}

/** The replica leaves, but its ack stays in effect. */
export async function rogueThatLeaves(
  { site }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const node = nodeOf(site, leader.id);
  return await strikeRogue({ site, node, pid: leader.mysqldPid, leaves: true });
}

/** A follower gets no writes, but semisync would no longer block one. */
export async function rogueFollower(strike: Strike<FaultSite>): Promise<StruckFault> {
  const { site } = strike;
  const { node, pid } = await runningReplica(strike);
  return await strikeRogue({ site, node, pid });
}

interface RogueStrike {
  readonly site: Strike<FaultSite>['site'];
  readonly node: FaultNode;
  readonly pid: number;
  readonly leaves?: boolean;
}

async function strikeRogue({ site, node, pid, leaves = false }: RogueStrike): Promise<StruckFault> {
  const server = lifeOf(pid);
  const atMs = performance.now();
  const rogue = await attach(node);
  if (leaves) {
    await delay(stayMs);
    await rogue.close();
  }
  const fault = await replacedFault(site, {
    atMs,
    isReplaced: () => isDead(server),
    detail: `a second replica ${leaves ? 'came and went' : 'acknowledges'} on ${node.id}, process ${pid}`,
  });
  await rogue.close();
  return fault;
}

/**
 * Retries if a transaction is applied and purged between reading the server's GTIDs and starting
 * the dump.
 */
async function attach(node: FaultNode): Promise<DumpClient> {
  return await eventually(() => attachOnce(node), `${node.id} takes a second replica`, attachMsMax);
}

async function attachOnce(node: FaultNode): Promise<DumpClient> {
  const directory = join(node.directory, 'mysql');
  const rogue = await DumpClient.open({
    endpoint: { kind: 'unix', path: socketPathFor(directory) },
    account: {
      user: 'root',
      password: readFileSync(join(directory, 'root.password'), 'utf8').trim(),
    },
    serverId: rogueServerId,
    replicaUuid: rogueUuid,
    heartbeatPeriodMs: 1_000,
    isSemisync: true,
    loginTimeoutMs,
    clock: new SystemClock(),
  });
  const executed = GtidSet.parse(await rogue.executedGtids());
  // MySQL ignores a replica's acks until it has sent the first event.
  const attached = Promise.withResolvers<void>();
  rogue.start(executed.encode(), {
    onPieces: () => {
      rogue.sendAck(farAhead);
      attached.resolve();
    },
    onEnd: (error) => attached.reject(error),
  });
  try {
    await attached.promise;
    return rogue;
  } catch (thrown) {
    await rogue.close();
    throw thrown;
  }
}
