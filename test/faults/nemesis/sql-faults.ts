import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { loginTimeoutMs } from '../../../cli/fault-test/nemesis/clone.ts';
import type { Observation, Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import {
  type ServingLeader,
  servingLeader,
  statuses,
} from '../../../cli/scratch/serving-leader.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../../support/eventually.ts';
import type { FaultNode, FaultSite } from '../site.ts';

// Helpers of the SQL nemeses: they repeat a statement, and check that a server is stopped.

/** The pause between two kills or log rotations, which lets other work get through. */
const stormPauseMs = 100;
const seenMs = 60_000;

export function randomFollower(
  { site, random }: Strike<FaultSite>,
  leader: ServingLeader,
): FaultNode {
  const others = site.nodes.filter(({ id }) => id !== leader.id);
  const follower = others[random.below(0, others.length)];
  if (follower === undefined) throw new Error('nobody follows');
  return follower;
}

/** A random replica whose node answers. An overlapping fault can keep another away for minutes. */
export async function runningReplica({
  site,
  random,
}: Strike<FaultSite>): Promise<{ readonly node: FaultNode; readonly pid: number }> {
  const replicas = await eventually(
    async () => {
      const found = (await statuses(site)).flatMap(({ node, mysql: { role, pid } }) =>
        role === 'replica' && pid !== null ? [{ node: nodeOf(site, node), pid }] : [],
      );
      return found.length === 0 ? null : found;
    },
    'a node runs a replica',
    seenMs,
  );
  const replica = replicas[random.below(0, replicas.length)];
  if (replica === undefined) throw new Error('nobody follows');
  return replica;
}

export interface Storm {
  readonly done: number;
  readonly failed: number;
}

/** Repeats an action until the fault ends. Failures are counted, because the primary may change. */
export function repeat(
  over: AbortSignal,
  once: (turn: number) => Promise<boolean>,
): { readonly counts: Storm; readonly ended: Promise<void> } {
  const counts = { done: 0, failed: 0 };
  const run = async (): Promise<void> => {
    for (let turn = 0; !over.aborted; turn += 1) {
      const done = await once(turn).catch(() => false);
      counts[done ? 'done' : 'failed'] += 1;
      await delay(stormPauseMs, undefined, { signal: over }).catch(() => undefined);
    }
  };
  return { counts, ended: run() };
}

export interface StormOptions {
  readonly atMs: number;
  readonly storm: ReturnType<typeof repeat>;
  readonly detail: string;
  close(): void;
}

export async function stormFault(
  site: FaultSite,
  { atMs, storm, detail, close }: StormOptions,
): Promise<StruckFault> {
  const { counts, ended } = storm;
  const seen = await eventually(
    async () => counts.done > 0 || null,
    'it took effect',
    seenMs,
  ).catch(() => false);
  return {
    atMs,
    confirmed: seen,
    isMajorityWhole: true,
    detail: `${detail}; ${seen ? 'seen' : 'NOT seen'}`,
    end: async (): Promise<Observation> => {
      await ended;
      close();
      const back = await allNodesBack(site);
      return { ...back, detail: `${counts.done} times, ${counts.failed} failed; ${back.detail}` };
    },
  };
}

export async function replacedFault(
  site: FaultSite,
  options: { readonly atMs: number; readonly detail: string; isReplaced(): boolean },
): Promise<StruckFault> {
  const { atMs, detail, isReplaced } = options;
  const gone = await eventually(
    async () => isReplaced() || null,
    'that server is gone',
    seenMs,
  ).catch(() => false);
  return {
    atMs,
    confirmed: gone,
    isMajorityWhole: true,
    detail: `${detail}: ${gone ? 'that server is gone' : 'that server lives on'}`,
    end: () => allNodesBack(site),
  };
}

export async function appSession(site: FaultSite, id: string): Promise<Connection> {
  const { host, readWritePort } = nodeOf(site, id);
  const session = await createConnection({
    host,
    port: readWritePort,
    user: site.appUser,
    password: site.appPassword,
    connectTimeout: loginTimeoutMs,
  });
  // Errors of an idle session surface at the next statement.
  session.on('error', () => undefined);
  return session;
}

/**
 * Opens a session on the leader, and runs a statement that does no harm if it is repeated. It tries
 * again if that fails, because an overlapping fault may change the leader meanwhile.
 */
export async function leaderSession(
  site: FaultSite,
  statement: string,
): Promise<{ readonly leader: ServingLeader; readonly session: Connection }> {
  const open = async () => {
    const leader = await servingLeader(site);
    const session = await appSession(site, leader.id);
    try {
      await session.query(statement);
      return { leader, session };
    } catch (thrown) {
      session.destroy();
      throw thrown;
    }
  };
  return await eventually(open, `the leader runs ${statement}`, seenMs);
}

export function nodeOf(site: FaultSite, id: string): FaultNode {
  const found = site.nodes.find((node) => node.id === id);
  if (found === undefined) throw new Error(`no node ${id}`);
  return found;
}
