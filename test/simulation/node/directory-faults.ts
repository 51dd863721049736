import { isDeepStrictEqual } from 'node:util';
import type { Random } from '../../../base/random.ts';
import type { MemberConfig } from '../../../node/config/config-schema.ts';
import { pickFrom } from '../kernel/random-streams.ts';
import { entryOnDisk } from '../kernel/sim-log-disk.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface DirectoryFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
  readonly count: (what: string) => void;
}

/**
 * Operator errors with a data directory or a `node.yaml`, on one node at a time (HAZARDS H27, N10).
 * Each ends by itself: the file is corrected, or the node is restarted.
 */
const faultsByKind: FaultTable<DirectoryFaultContext> = {
  'edit-members': editMembers,
  'empty-folder': emptyDirectory,
  'old-folder': copyDirectory,
  'hasty-restarts': ({ cluster, random }) => {
    let atUs = 0;
    for (const { node } of cluster.machines) {
      cluster.simulation.after(atUs, () => void node?.close().catch(() => undefined));
      atUs += random.below(100_000, 2_000_000);
    }
  },
};

export const directoryFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** The events that these faults must have produced. */
export const directoryCounts: readonly string[] = ['folders put back', 'wrong lists refused'];

/** Injects a fault of a data directory. Returns false for any other kind. */
export function strikeDirectory(kind: string, context: DirectoryFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/** The node starts again after `forUs`. */
export function emptyDirectory({
  cluster,
  machine,
  forUs,
}: Pick<DirectoryFaultContext, 'cluster' | 'machine' | 'forUs'>): void {
  // Alone in its file it would begin a cluster of one, see `mistakenList`.
  if (machine.mistake?.length === 1 || !cluster.mayRuin(machine)) return;
  cluster.hold(machine, 'its folder is emptied');
  machine.emptyDirectory();
  cluster.simulation.after(forUs, () => cluster.release(machine));
}

/** The time that an operator needs to notice and correct a mistake. */
const correctionUs: readonly [number, number] = [2_000_000, 15_000_000];
const copyUs = 300_000;
const pollUs = 200_000;
const pollsMax = 40;

/**
 * The operator means to change the members by the file, or mixes them up, and starts the node
 * again.
 */
export function editMembers({
  cluster,
  machine,
  random,
}: Pick<DirectoryFaultContext, 'cluster' | 'machine' | 'random'>): void {
  if (machine.mistake !== null) return;
  const right = cluster.addressesFor(machine);
  const mistake = mistakenList(right, machine, random);
  // New nodes that agree on a list rightly begin a cluster with it.
  if (cluster.machines.some((other) => isDeepStrictEqual(other.mistake, mistake))) return;
  if (mistake === null) return;
  const names = mistake.map(({ id, host }) => (id === host ? id : `${id} at ${host}`)).join(', ');
  cluster.simulation.log('operator', `has ${machine.id} name ${names}`, 'important');
  machine.mistake = mistake;
  machine.node?.process.kill('started again with another list of members');
  cluster.simulation.after(random.below(...correctionUs), () => cluster.correct(machine));
}

function mistakenList(
  right: readonly MemberConfig[],
  { id, disk }: Machine,
  random: Random,
): readonly MemberConfig[] | null {
  const others = right.filter((member) => member.id !== id);
  const [one, other] = [pickFrom(random, others), pickFrom(random, others)];
  const isLogEmpty = disk.content.entries.length === 0;
  switch (random.below(0, 4)) {
    case 0:
      return [...right, { ...one, id: 'n99', host: 'n99' }];
    case 1:
      return others.length < 2 ? null : right.filter((member) => member !== one);
    case 2:
      // An empty node that lists only itself would rightly bootstrap a cluster of one.
      return isLogEmpty ? null : right.filter((member) => member.id === id);
    default:
      if (one === other) return null;
      return right.map((member) => {
        if (member === one) return { ...member, host: other.host };
        return member === other ? { ...member, host: one.host } : member;
      });
  }
}

/** Copies the directory of a stopped node, and restores the copy later. */
function copyDirectory(context: DirectoryFaultContext): void {
  const { cluster, machine, forUs } = context;
  if (!machine.isWhole) return;
  // Only an operator knows of such a write once its server has ended (docs/developing/sql.md).
  if (machine.mysqld.program?.disk.engine.current('schema', 'unlogged')) return;
  cluster.hold(machine, 'its folder is copied');
  const isCopied = machine.copyDirectory();
  cluster.simulation.after(copyUs, () => {
    cluster.release(machine);
    if (isCopied) cluster.simulation.after(copyUs + forUs, () => putBack(context));
  });
}

function putBack({ cluster, machine, count }: DirectoryFaultContext): void {
  if (cluster.isHealed || !machine.isSupervised) return;
  cluster.hold(machine, 'an old copy of its folder is put back');
  let polls = 0;
  const poll = (): void => {
    polls += 1;
    const isOver = cluster.isHealed || !machine.isHeld || polls > pollsMax;
    if (!isOver && !mayForget(cluster, machine)) {
      cluster.simulation.after(pollUs, poll);
      return;
    }
    if (!isOver && machine.restoreDirectory()) count('folders put back');
    cluster.release(machine);
  };
  poll();
}

/**
 * An old copy goes unnoticed if the leader that counted on it is gone
 * (docs/operating/replace-node.md). So all other nodes must have the lost entries, and no candidate
 * may still ask for a lost vote.
 */
function mayForget(cluster: SimCluster, machine: Machine): boolean {
  const { entries, hardState } = machine.disk.content;
  const newest = entries.at(-1);
  if (newest === undefined || !cluster.mayRuin(machine)) return false;
  return cluster.machines.every((other) => {
    if (other === machine) return true;
    const status = other.raft?.status;
    const isSettled =
      status !== undefined && status.leaderId !== null && status.term >= hardState.term;
    return isSettled && entryOnDisk(other.disk, newest.index)?.term === newest.term;
  });
}
