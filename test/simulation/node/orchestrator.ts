import type { Random } from '../../../base/random.ts';
import { runBootstrap } from '../../../cli/bootstrap/bootstrap.ts';
import { isVoting, type Member } from '../../../raft/core/membership.ts';
import { happens } from '../kernel/random-streams.ts';
import { SimHost } from '../kernel/sim-host.ts';
import type { CommittedLog } from './committed-log.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';
import { SimClusterLink } from './status-port.ts';

export interface OrchestratorOptions {
  /** When `binraft bootstrap` is run. */
  readonly bootstrapMs: number;
  /** How late a running node may see a new `node.yaml`. */
  readonly fileDelayMsMax: number;
  /** Nothing but scaling happens, so the running voters must always be a majority. */
  readonly isCalm: boolean;
  readonly log: CommittedLog;
  readonly count: (what: string) => void;
}

const inspectionUs = 100_000;
const graceUs = 30_000_000;
const sizeMin = 3;

/**
 * Runs declared members as a StatefulSet does: it starts and stops nodes and distributes one file,
 * and never asks for a membership change. It also checks G12, C15 and C16.
 */
export class Orchestrator {
  readonly #cluster: SimCluster;
  readonly #options: OrchestratorOptions;
  #size: number;
  #hasBootstrapRun = false;

  constructor(cluster: SimCluster, options: OrchestratorOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#size = cluster.machines.length;
    for (const machine of cluster.machines) machine.declared = this.#list;
  }

  get #list(): readonly string[] {
    return this.#cluster.ids.slice(0, this.#size);
  }

  /** Whether the declared nodes all vote, and no other node is a member. */
  get #isSettled(): boolean {
    const members = this.#cluster.operator.settledMembership?.incoming ?? [];
    return (
      members.length === this.#size &&
      members.every((one) => isVoting(one) && this.#list.includes(one.id))
    );
  }

  start(): void {
    this.#cluster.simulation.after(this.#options.bootstrapMs * 1000, () => this.#bootstrap());
    this.#inspect();
  }

  /** Goes from three nodes to five, or back. A rollout may begin at the same moment. */
  scale(random: Random): void {
    const { machines } = this.#cluster;
    if (machines.every(({ disk }) => disk.content.lastIndex === 0)) return;
    if (this.#options.isCalm && !this.isAtRest) return;
    const isDown = this.#size > sizeMin;
    if (isDown && !this.#cluster.lastCopy.risk('machine', ...machines.slice(sizeMin))) return;
    this.#options.count(isDown ? 'scale-downs' : 'scale-ups');
    this.#resize(isDown ? sizeMin : 5, random);
    const rolled = machines[sizeMin - 1];
    if (rolled !== undefined && happens(random, 500)) this.#terminate(rolled);
  }

  /** One node's file names only that node for a while. */
  misdeclare(machine: Machine, forUs: number): void {
    if (this.#cluster.machines.some(({ declared }) => declared.length === 1)) return;
    machine.declared = [machine.id];
    this.#cluster.simulation.after(forUs, () => this.refreshFile(machine));
  }

  refreshFile(machine: Machine): void {
    machine.declared = this.#list;
  }

  /** The product has decided to delete this machine's data. */
  discard(machine: Machine): void {
    const { machines, simulation } = this.#cluster;
    const index = Math.min(this.#options.log.commitIndexMax, machine.disk.content.lastIndex);
    const holders = machines.filter(
      (one) => one !== machine && one.disk.content.lastIndex >= index,
    );
    simulation.check(
      holders.length >= 2 && !machine.isDamageShared,
      'G12',
      () => `${machine.id} discards entry ${index} without a majority of other copies`,
    );
    this.#options.count('damaged logs discarded');
    this.#cluster.hold(machine, 'it discards its data');
    machine.emptyDirectory();
    simulation.after(inspectionUs, () => this.#cluster.release(machine));
  }

  /** Whether exactly the declared nodes run, vote and have the current file. */
  get isAtRest(): boolean {
    const isAsDeclared = ({ declared, isScaledAway, node }: Machine): boolean =>
      isScaledAway
        ? node === null
        : declared.length === this.#size &&
          node?.isClosing === false &&
          ['primary', 'replica'].includes(node.bridge?.state.kind ?? '');
    return this.#isSettled && this.#cluster.machines.every(isAsDeclared);
  }

  #resize(size: number, random: Random): void {
    const { operator, simulation } = this.#cluster;
    simulation.log('operator', `declares ${size} members`, 'important');
    while (operator.members.length < size) operator.provide('voter');
    this.#size = size;
    for (const [position, machine] of operator.members.entries()) {
      machine.isScaledAway = position >= size;
      if (machine.isScaledAway) this.#terminate(machine);
      else {
        const delayUs = random.below(0, this.#options.fileDelayMsMax + 1) * 1000;
        simulation.after(delayUs, () => this.refreshFile(machine));
        machine.start();
      }
    }
  }

  #terminate({ node }: Machine): void {
    node?.process.enter(() => void node.close().catch(() => undefined));
    this.#cluster.simulation.after(graceUs, () => node?.process.kill('its grace period is over'));
  }

  #bootstrap(): void {
    const { processes, simulation, wires } = this.#cluster;
    const process = processes.start(new SimHost(simulation, 'job'), 'bootstrap');
    this.#hasBootstrapRun = true;
    void runBootstrap({
      clusterId: 'simulated',
      readMembers: () => this.#list.map((id) => ({ id, host: id, adminPort: 0 })),
      request: {},
      timeoutMs: Number.POSITIVE_INFINITY,
      link: new SimClusterLink({ process, connections: wires.status }),
      terminal: { line: (text) => simulation.log('job', text, 'important') },
      clock: process.clock,
    });
  }

  #inspect(): void {
    const { machines, simulation, leader, isHealed } = this.#cluster;
    simulation.after(inspectionUs, () => this.#inspect());
    const isEmpty = machines.every(({ disk }) => disk.content.lastIndex === 0);
    simulation.check(
      this.#hasBootstrapRun || isEmpty,
      'C16',
      () => 'empty nodes have created a cluster by themselves',
    );
    const members = leader?.raft?.status.membership.incoming;
    if (members !== undefined) this.#checkMembers(members);
    else if (isHealed && this.#needsSurplusNodes)
      this.#resize(machines.length, simulation.random('operator'));
  }

  #checkMembers(members: readonly Member[]): void {
    const { ids, simulation } = this.#cluster;
    const kept = members.filter((one) => isVoting(one) || one.promotion !== null);
    const hasFirst = ids.slice(0, sizeMin).every((id) => members.some((one) => one.id === id));
    const describe = (): string => members.map(({ id, kind }) => `${id} ${kind}`).join(', ');
    simulation.check(
      hasFirst && kept.length >= sizeMin,
      'C15',
      () => `too few are left: ${describe()}`,
    );
    const isRunning =
      !this.#options.isCalm || this.#hasMajority(members, ({ node }) => node !== null);
    simulation.check(isRunning, 'C15', () => `scaling has stopped a majority of ${describe()}`);
  }

  /** A scale-down during an outage can stop voters that are needed. The operator then undoes it. */
  get #needsSurplusNodes(): boolean {
    const { machines } = this.#cluster;
    const votes = ({ isScaledAway, raft }: Machine): boolean =>
      !isScaledAway && raft?.status.waitsFor === null;
    const sets = machines.flatMap(
      ({ raft }) => Object.values(raft?.status.membership ?? {}) as (readonly Member[])[],
    );
    return (
      this.#size < machines.length &&
      sets.some((set) => set.length > 0 && !this.#hasMajority(set, votes))
    );
  }

  #hasMajority(members: readonly Member[], counts: (machine: Machine) => boolean): boolean {
    const voters = members.filter(isVoting).map(({ id }) => this.#cluster.machine(id));
    return 2 * voters.filter(counts).length > voters.length;
  }
}
