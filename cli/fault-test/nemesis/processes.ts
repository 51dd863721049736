import { assertNever } from '../../../base/assert.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { Random } from '../../../base/random.ts';
import { eventually } from '../../scratch/eventually.ts';
import {
  isDead,
  isPaused,
  isPausedOrDead,
  lifeOf,
  type ProcessLife,
  kill as signal,
} from '../../scratch/processes.ts';
import { servingLeader } from '../../scratch/serving-leader.ts';
import { nodesText } from './headlines.ts';
import type { Nemesis, Observation, StruckFault } from './nemesis.ts';
import { allNodesBack } from './recovery.ts';
import type { NemesisSite } from './site.ts';
import { shuffled } from './topology.ts';
import { type ProcessPart, processVariant, type Victims } from './variants.ts';

/** SIGKILL. The supervisor restarts a node process, and a node process restarts its mysqld. */
export const kill: Nemesis = {
  strike: ({ site, variant, random }) => strikeProcesses(site, { variant, random, how: 'SIGKILL' }),
};

/**
 * SIGTERM. A node process hands leadership over and stops. A mysqld shuts down without its node
 * having asked for that (HAZARDS H2).
 */
export const terminate: Nemesis = {
  strike: ({ site, variant, random }) => strikeProcesses(site, { variant, random, how: 'SIGTERM' }),
};

/** SIGSTOP, and SIGCONT at the end. To the other nodes, the process hangs. */
export const pause: Nemesis = {
  strike: ({ site, variant, random }) => strikeProcesses(site, { variant, random, how: 'SIGSTOP' }),
};

interface ProcessStrike {
  readonly variant: string;
  readonly random: Random;
  readonly how: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP';
}

interface Victim extends ProcessLife {
  readonly name: string;
}

/** A graceful stop waits for a switchover and for mysqld. */
const exitTimeoutMs = scaledDeadline(120_000);
/** A server may have to recover from a crash and catch up. */
const restartTimeoutMs = scaledDeadline(180_000);

const actions = { SIGKILL: 'Kill', SIGTERM: 'Shutdown', SIGSTOP: 'Pause' } as const;
const partNames = { sidecar: 'binraft', mysqld: 'mysqld', both: 'binraft and mysqld' } as const;

async function strikeProcesses(site: NemesisSite, strike: ProcessStrike): Promise<StruckFault> {
  const { whom, part } = processVariant(strike.variant);
  const leader = await servingLeader(site);
  const ids = choose(site, { whom, leader: leader.id, random: strike.random });
  const found = await victimsOf(site, ids, part);
  const atMs = performance.now();
  const struck = await strikeAll(found, strike.how);
  const names = found.map(({ name, pid }) => `${name} (${pid})`).join(', ');
  const isMajorityWhole = whom === 'leader' || whom === 'follower';
  const effect = isMajorityWhole ? '' : '; no majority is left';
  return {
    atMs,
    detail: `${strike.how} to ${names}; ${leader.id} led in term ${leader.term}; ${struck ? 'took effect' : 'NOT seen'}`,
    headline: `${actions[strike.how]}: ${partNames[part]} on ${nodesText(ids, leader.id)}${effect}`,
    confirmed: struck && found.length >= ids.length,
    isMajorityWhole,
    end: () => (strike.how === 'SIGSTOP' ? resume(site, found) : allNodesBack(site, found)),
  };
}

function choose(
  site: NemesisSite,
  { whom, leader, random }: { whom: Victims; leader: string; random: Random },
): readonly string[] {
  const ids = shuffled(
    site.nodes.map(({ id }) => id),
    random,
  );
  switch (whom) {
    case 'leader':
      return [leader];
    case 'follower':
      return ids.filter((id) => id !== leader).slice(0, 1);
    case 'majority':
      return ids.slice(0, Math.floor(ids.length / 2) + 1);
    case 'all':
      return ids;
    default:
      return assertNever(whom);
  }
}

/** Finds the processes, and waits for any that an overlapping fault has just killed. */
async function victimsOf(
  site: NemesisSite,
  ids: readonly string[],
  part: ProcessPart,
): Promise<readonly Victim[]> {
  const found = ids.map((id) =>
    eventually(
      async () => {
        const status = await site.status(id);
        const pid = site.nodePid(id);
        if (status === null || pid === null || status.mysql.pid === null) return null;
        const node: Victim = { ...lifeOf(pid), name: `${id}/binraft` };
        const server: Victim = { ...lifeOf(status.mysql.pid), name: `${id}/mysqld` };
        return part === 'both' ? [node, server] : part === 'sidecar' ? [node] : [server];
      },
      `${id} runs`,
      restartTimeoutMs,
    ),
  );
  return (await Promise.all(found)).flat();
}

/** Signals all processes at once, and returns whether the signal took effect on each. */
async function strikeAll(
  found: readonly Victim[],
  how: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP',
): Promise<boolean> {
  for (const { pid } of found) signal(pid, how);
  const tookEffect = eventually(
    async () =>
      (how === 'SIGSTOP' ? found.every(({ pid }) => isPausedOrDead(pid)) : found.every(isDead)) ||
      null,
    `every process has reacted to ${how}`,
    exitTimeoutMs,
  );
  return await tookEffect.catch(() => false);
}

async function resume(site: NemesisSite, found: readonly Victim[]): Promise<Observation> {
  const stillStopped = found.filter((victim) => isPaused(victim.pid));
  const atMs = performance.now();
  for (const { pid } of found) signal(pid, 'SIGCONT');
  const back = await allNodesBack(site);
  const detail = `SIGCONT to ${stillStopped.length} of ${found.length} that were still paused; ${back.detail}`;
  return { ...back, atMs, detail };
}
