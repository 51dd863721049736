import { encodeChecked } from '../../../base/checked-json.ts';
import type { Random } from '../../../base/random.ts';
import { dataPath } from '../../../node/directory/layout.ts';
import type { DiskId } from '../../../raft/core/disk.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { isWithoutState, type Member, type Membership } from '../../../raft/core/membership.ts';
import { encodeMembership } from '../../../raft/core/membership-codec.ts';
import { logIndex, term } from '../../../raft/core/types.ts';
import type { LogBatch } from '../../../raft/log-store.ts';
import { originOfFounding } from '../../../raft/origin/log-origin.ts';
import type { OriginRecord } from '../../../raft/origin/origin-file.ts';
import { happens } from '../kernel/random-streams.ts';
import { SimLogDisk } from '../kernel/sim-log-disk.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';
import { checkExit, SimNode } from './sim-node.ts';
import { SnapshotDisk } from './sim-snapshot-storage.ts';

interface StrayFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
  readonly count: (what: string) => void;
}

/** A log that was founded under the cluster's id, and has nothing else in common with it. */
interface StrayLog {
  readonly first: Membership;
  readonly batch: LogBatch;
}

/** A node runs for a while on the directory of another cluster with the same id (HAZARDS N16). */
const faultsByKind: FaultTable<StrayFaultContext> = {
  'stray-founder': (context) => runStray(context, restoredLog),
  'stray-folder': (context) => runStray(context, bootstrappedLog),
};

export const strayFaultKinds: readonly string[] = Object.keys(faultsByKind);

export function strikeStray(kind: string, context: StrayFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/** The stray runs as a witness does, because only its log matters. No checker watches it. */
function runStray(
  context: StrayFaultContext,
  logOf: (context: StrayFaultContext, own: DiskId) => StrayLog,
): void {
  const { cluster, machine, random, forUs, count } = context;
  const { simulation, machines, operator } = cluster;
  const haveLogs = machines.every((one) => one.isWhole && one.disk.content.lastIndex > 0);
  const isFirst = operator.initial.incoming.some(({ id }) => id === machine.id);
  if (!haveLogs || !isFirst || machine.mistake !== null || !machine.isSupervised) return;
  if (!cluster.mayRuin(machine)) return;
  cluster.hold(machine, 'it gets the folder of another cluster');
  const disk = new SimLogDisk(simulation, `stray ${machine.id}`);
  const { first, batch } = logOf(context, disk.identity.id);
  disk.content.apply(batch);
  // Version 0.5.0 recorded no origin.
  const origin = happens(random, 300) ? null : originOfFounding(first);
  const record: OriginRecord = { disk: disk.identity.id, origin, foreignPeers: [] };
  const process = cluster.processes.start(machine.host, 'sidecar');
  machine.stray = process;
  const usual = cluster.nodeOptions(machine, process);
  const node = new SimNode({
    ...usual,
    disk,
    stateFiles: new Map([[dataPath('node', 'origin'), encodeChecked(record)]]),
    snapshotStorage: { ...usual.snapshotStorage, disk: new SnapshotDisk() },
    isWitness: true,
    raftCheckers: [],
    log: { watch: () => undefined },
    onRaft: () => count('strays started'),
  });
  node.open().catch((thrown: unknown) => checkExit(process, thrown, false));
  simulation.after(2_000_000 + forUs, () => {
    if (!process.isDead) cluster.release(machine);
  });
}

/** As `adopt`, `restore` and `recover` write it: the only voter, far beyond the cluster's log. */
function restoredLog({ cluster, machine }: StrayFaultContext, own: DiskId): StrayLog {
  const incoming = cluster.operator.initial.incoming.map((member): Member => {
    if (member.id === machine.id) return { ...member, kind: 'voter', address: null, disk: own };
    const promotion = isWithoutState(member) ? 'witness' : 'voter';
    return { ...member, kind: 'learner', address: null, promotion };
  });
  const first = { incoming, outgoing: [] };
  const last = { index: logIndex(1_000_000_000), term: term(1) };
  const snapshot = { last, membership: { index: last.index, membership: first } };
  const hardState = { term: last.term, votedFor: null };
  return { first, batch: { hardState, truncateFrom: null, snapshot, entries: [] } };
}

/** As a cluster of the same nodes leaves it. Its log may be the longer one, in a later term. */
function bootstrappedLog({ cluster, machine, random }: StrayFaultContext, own: DiskId): StrayLog {
  const incoming = cluster.operator.initial.incoming.map((member): Member => {
    const other = new SimLogDisk(cluster.simulation, `stray ${member.id}`).identity.id;
    return { ...member, address: null, disk: member.id === machine.id ? own : other };
  });
  const first = { incoming, outgoing: [] };
  const { hardState, lastIndex } = machine.disk.content;
  const newest = term(random.below(1, hardState.term + 3));
  const entries = Array.from({ length: random.below(1, 2 * lastIndex + 1) }, (_, at): Entry => {
    const index = logIndex(at + 1);
    return at === 0
      ? { index, term: term(1), kind: EntryKind.membership, payload: encodeMembership(first) }
      : { index, term: newest, kind: EntryKind.noOp, payload: new Uint8Array() };
  });
  const batch = { hardState: { term: newest, votedFor: null }, truncateFrom: null, snapshot: null };
  return { first, batch: { ...batch, entries } };
}
