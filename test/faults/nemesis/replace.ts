import { messageOf } from '../../../base/errors.ts';
import type { Nemesis, Observation, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { fillLog, LogFlood } from '../../support/fill-log.ts';
import { kill } from '../../support/processes.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { restoreCloneRate } from '../site/cluster-files.ts';
import type { FaultNode, FaultSite } from '../site.ts';
import { consumerPace } from './consumer-pace.ts';
import { appSession, nodeOf, randomFollower } from './sql-faults.ts';

// A machine dies for good, and an empty one takes its place under a new name, by `binraft replace`.

/**
 * In the hardest variant the log grows faster than the clone is sent, and soon hits its limit.
 */
const seededMiBPerSecond = 5;
const writtenMiBPerSecond = 20;
/** A single session would mostly wait for syncs. */
const sessions = 4;
const partBytes = 1e7;
/** The log counts towards its limit only what has left its write buffer of 4 MiB. */
const countedMiB = 8;
/** The data grows during a run, and a throttled clone takes over three minutes for each GiB. */
const replaceMsMax = 900_000;

export const replace: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    const { site, variant } = strike;
    const isHard = variant === 'donor-killed';
    await compactLog(site);
    const leader = await servingLeader(site);
    const dead = variant === 'leader' ? nodeOf(site, leader.id) : randomFollower(strike, leader);
    const old = dead.id;
    const atMs = performance.now();
    const newcomer = await site.replaceMachine(
      old,
      isHard ? { mebibytesPerSecond: seededMiBPerSecond } : {},
    );
    const replaced = Promise.all([
      runAdminCommand(site, old, newcomer),
      isHard ? hinder(site, newcomer) : '',
    ]);
    const outcome = replaced.then(
      ([, hindrance]) => ({ hindrance, fault: null }),
      (thrown: unknown) => ({ hindrance: '', fault: messageOf(thrown) }),
    );
    return {
      atMs,
      confirmed: true,
      // With three nodes, the dead node and the donor are a majority.
      isMajorityWhole: !isHard || site.nodes.length > 3,
      detail: `${old} was killed and its disks emptied; ${newcomer.id} was started on another machine`,
      end: async () => {
        const seen = await seenReplaced(site, { old, id: newcomer.id, ...(await outcome) });
        if (!(isHard && seen.confirmed)) return seen;
        const restarted = await liftThrottle(site, newcomer);
        return restarted.confirmed ? { ...seen, atMs: restarted.atMs } : restarted;
      },
    };
  },
};

/** Compacts the log, so that a new node needs a clone. A light load would not fill it. */
async function compactLog(site: FaultSite): Promise<void> {
  const isCompacted = async (): Promise<true | null> => {
    const { id } = await servingLeader(site);
    return ((await site.status(id))?.raft.firstIndex ?? 1) > 1 || null;
  };
  if (await isCompacted()) return;
  const app = await appSession(site, (await servingLeader(site)).id);
  await fillLog(app, countedMiB).finally(() => app.destroy());
  await eventually(isCompacted, 'the log is compacted');
}

async function runAdminCommand(site: FaultSite, old: string, newcomer: FaultNode): Promise<void> {
  await eventually(() => site.status(newcomer.id), `${newcomer.id} answers`);
  const { id } = await servingLeader(site);
  const host = ['--host', newcomer.raftAddress];
  await mustSucceed(['replace', old, newcomer.id, ...host, ...site.asking(id)], {
    timeoutMs: replaceMsMax,
  });
}

/** Floods the log until the newcomer has its clone, and kills the donor on the way. */
async function hinder(site: FaultSite, { id }: FaultNode): Promise<string> {
  const connect = async () => await appSession(site, (await servingLeader(site)).id);
  const flood = new LogFlood(connect, writtenMiBPerSecond, sessions, consumerPace(site));
  const donorPast = (bytes: number): Promise<string> =>
    eventually(async () => {
      const fetching = (await site.status(id))?.snapshots?.fetching;
      return fetching && fetching.bytes > bytes ? fetching.donor : null;
    }, `${id} has ${bytes} bytes of a clone`);
  try {
    await donorPast(0);
    const rate = flood.meter();
    const donor = await donorPast(partBytes);
    const pid = site.nodePid(donor);
    if (pid === null) throw new Error(`the donor ${donor} does not run`);
    kill(pid, 'SIGKILL');
    await eventually(async () => seedings(site, id) > 0 || null, `${id} is seeded`, replaceMsMax);
    return `, while ${rate()} and its donor ${donor} was killed`;
  } finally {
    await flood.stop();
  }
}

/** The throttle would slow every later clone to or from the node, past its deadline. */
async function liftThrottle(site: FaultSite, node: FaultNode): Promise<Observation> {
  await site.stop(node.id);
  restoreCloneRate(node);
  site.start(node.id);
  return await allNodesBack(site);
}

async function seenReplaced(
  site: FaultSite,
  seen: Readonly<Record<'old' | 'id' | 'hindrance', string>> & { readonly fault: string | null },
): Promise<Observation> {
  const { old, id, hindrance, fault } = seen;
  const all = await allNodesBack(site);
  const leader = await site.status((await servingLeader(site)).id);
  const members = leader?.raft.membership.incoming ?? [];
  const voters = members.filter(({ kind }) => kind === 'voter').map((member) => String(member.id));
  const isSwapped =
    members.length === site.nodes.length && site.nodes.every((node) => voters.includes(node.id));
  const attempts = seedings(site, id);
  return {
    atMs: performance.now(),
    confirmed: fault === null && isSwapped && attempts === 1 && all.confirmed,
    detail:
      fault ??
      `${id} for ${old}, seeded in ${attempts} attempt${hindrance}; ${voters.join(', ')} vote`,
  };
}

function seedings(site: FaultSite, id: string): number {
  return site.logOf(id).split('server-from-snapshot').length - 1;
}
