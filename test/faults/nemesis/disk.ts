import { setTimeout as delay } from 'node:timers/promises';
import type { Nemesis, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { isDead, lifeOf } from '../../support/processes.ts';
import type { DiskPart, FaultDisks, FaultSite } from '../site.ts';
import { type DiskFault, diskFaults } from './catalogue.ts';

/** A slow disk is imitated by repeated freezes. It works for this long between two of them. */
const slowWorkMs = 200;
/**
 * The deadline for a process to exit on a failed disk. Under load it writes several times a second.
 */
const diesMs = 60_000;
/**
 * The codes with which a node exits if it cannot write its log. Continuing, or retrying the sync,
 * could acknowledge entries that are not durable (HAZARDS R17).
 */
const logFailures: readonly string[] = ['LOG_STORE_FAILED', 'DATA_NOT_WRITABLE', 'DISK_FULL'];

/**
 * The disk of one node's log or server is full, hangs, is slow, or fails. A node that gave up is
 * started again in the end, as an operator would.
 */
export const disk: Nemesis<FaultSite> = {
  async strike({ site, variant, random, over }): Promise<StruckFault> {
    const { disks } = site;
    if (disks === null) throw new Error('nodes have no disks of their own here');
    const leader = await servingLeader(site);
    const others = site.nodes.filter((node) => node.id !== leader.id);
    const follower = others[random.below(0, others.length)]?.id ?? leader.id;
    const id = variant.startsWith('leader') ? leader.id : follower;
    const part: DiskPart = variant.includes('-log-') ? 'log' : 'mysql';
    const fault = diskFaults.find((name) => variant.endsWith(`-${name}`));
    if (fault === undefined) throw new Error(`no such variant: ${variant}`);
    const atMs = performance.now();
    const struck = await strikes[fault](site, { disks, id, part, over });
    return {
      atMs,
      confirmed: struck.confirmed,
      isMajorityWhole: true,
      detail: `disk of ${id}/${part} ${fault}; ${struck.detail}${leader.id} led in term ${leader.term}`,
      end: async () => {
        const ended = await struck.end();
        const isDown = site.givenUp.includes(id);
        if (isDown) await site.revive(id);
        const back = await allNodesBack(site);
        return {
          ...back,
          detail: `${ended.detail}${isDown ? `${id} was down and was started again; ` : ''}${back.detail}`,
          confirmed: back.confirmed && ended.isWell,
        };
      },
    };
  },
};

interface Struck {
  readonly confirmed: boolean;
  /** Empty, or ends with a semicolon. */
  readonly detail: string;
  end(): Promise<{ readonly detail: string; readonly isWell: boolean }>;
}

interface DiskTarget {
  readonly disks: FaultDisks;
  readonly id: string;
  readonly part: DiskPart;
  readonly over: AbortSignal;
}

const strikes: Readonly<
  Record<DiskFault, (site: FaultSite, target: DiskTarget) => Promise<Struck>>
> = {
  full: async (_site, { disks, id, part }) => ({
    confirmed: await disks.fill(id, part),
    detail: '',
    end: async () => ({ detail: '', isWell: await disks.free(id, part) }),
  }),
  hangs: async (_site, { disks, id, part }) => ({
    confirmed: await disks.freeze(id, part),
    detail: '',
    end: async () => ({ detail: '', isWell: await disks.thaw(id, part) }),
  }),
  slow: async (_site, target) => {
    const { disks, id, part } = target;
    const confirmed = await disks.freeze(id, part);
    const crawling = crawl(target);
    return {
      confirmed,
      detail: '',
      end: async () => {
        const detail = `hung ${await crawling} times; `;
        return { detail, isWell: await disks.thaw(id, part) };
      },
    };
  },
  fails,
};

/** Freezes the disk repeatedly, and returns the number of freezes. */
async function crawl({ disks, id, part, over }: DiskTarget): Promise<number> {
  let turns = 1;
  while (!over.aborted) {
    await disks.thaw(id, part);
    await delay(slowWorkMs, undefined, { signal: over }).catch(() => undefined);
    if (over.aborted) break;
    await disks.freeze(id, part);
    turns += 1;
  }
  return turns;
}

/**
 * The process that gets the I/O error must exit: the node for the log's disk, MySQL for its own.
 */
async function fails(site: FaultSite, { disks, id, part }: DiskTarget): Promise<Struck> {
  const status = await site.status(id);
  const pid = part === 'log' ? site.nodePid(id) : (status?.mysql.pid ?? null);
  if (pid === null) throw new Error(`${id} does not run`);
  const life = lifeOf(pid);
  const exitsBefore = site.exits(id).length;
  const isFailing = await disks.fail(id, part);
  const isGone = await eventually(
    async () => isDead(life) || null,
    `process ${pid} is gone`,
    diesMs,
  ).catch(() => false);
  const [why = null] = site.exits(id).slice(exitsBefore);
  const isStopped = isGone && (part === 'mysql' || (why !== null && logFailures.includes(why)));
  return {
    confirmed: isFailing && isStopped,
    detail: `process ${pid} ${isGone ? 'is gone' : 'LIVES ON'}${why === null ? '' : ` (${why})`}; `,
    end: async () => {
      await site.stop(id);
      return { detail: '', isWell: await disks.repair(id, part) };
    },
  };
}

/** Freezes the disk of a node's log, until the result is disposed of. */
export async function holdLog({ disks }: FaultSite, id: string): Promise<AsyncDisposable> {
  await disks?.freeze(id, 'log');
  return { [Symbol.asyncDispose]: async () => void (await disks?.thaw(id, 'log')) };
}
