import { codeOf } from '../../../base/errors.ts';
import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import type { MemberConfig } from '../../../node/config/config-schema.ts';
import { deriveServerId } from '../../../node/identity/secrets.ts';
import { portNames } from '../../../proxy/options.ts';
import { type Member, voterMember } from '../../../raft/core/membership.ts';
import { nodeId } from '../../../raft/core/types.ts';
import type { RaftNode } from '../../../raft/index.ts';
import { describeBriefly } from '../../raft/describe.ts';
import type { RaftChecker } from '../checkers/raft-checker.ts';
import { Connections } from '../kernel/connections.ts';
import { Datagrams } from '../kernel/datagrams.ts';
import { Network } from '../kernel/network.ts';
import { SimHost } from '../kernel/sim-host.ts';
import { type DiskConditions, goodDisk, SimLogDisk } from '../kernel/sim-log-disk.ts';
import { Processes, type SimProcess } from '../kernel/sim-process.ts';
import type { Simulation } from '../kernel/simulation.ts';
import { RaftCluster } from '../raft/raft-cluster.ts';
import { listenForAdmin } from './admin-port.ts';
import type { ByteConnections } from './byte-socket.ts';
import type { CommittedLog } from './committed-log.ts';
import { Greetings } from './greetings.ts';
import { LastCopy, type LastCopyOptions } from './last-copy.ts';
import { Machine } from './machine.ts';
import { MysqldHost, type ServerObserver } from './mysqld-host.ts';
import { Orchestrator, type OrchestratorOptions } from './orchestrator.ts';
import { raftCheckers } from './raft-checkers.ts';
import { type DumpObserver, listenForDumps } from './sim-dump.ts';
import { checkExit, SimNode, type SimNodeOptions } from './sim-node.ts';
import type { SnapshotObserver } from './sim-snapshot-storage.ts';
import { sourceLinkOf } from './sim-source.ts';
import { portNumbers } from './sim-workers.ts';
import type { NodeSettings, Wires } from './sim-world.ts';
import { listenForClients, type StatementObserver } from './sql-front.ts';
import type { StreamMessage } from './stream-transport.ts';

export interface ClusterObservers {
  readonly server: ServerObserver;
  readonly dump: DumpObserver;
  readonly snapshotStorage: SnapshotObserver;
  readonly statement: StatementObserver;
  /** A node has opened its log. */
  readonly onRaft: (node: SimNode, raft: RaftNode) => void;
  readonly onGate: (node: SimNode) => void;
  readonly onRole: (node: SimNode, state: RoleState) => void;
}

export interface SimClusterOptions extends LastCopyOptions {
  readonly simulation: Simulation;
  readonly nodeCount: number;
  /** Whether the last of the first nodes keeps the log only. */
  readonly hasWitness: boolean;
  /** The conditions of the disks under the Raft logs. */
  readonly disk: DiskConditions;
  readonly settings: NodeSettings;
  readonly binlogBytesMax: number;
  readonly applierWorkers: number;
  /** The time that a dump needs for a large event. */
  readonly largeEventMs: number;
  readonly log: CommittedLog;
  readonly observers: ClusterObservers;
  /** Null unless the members are declared. */
  readonly orchestration: Omit<OrchestratorOptions, 'count' | 'log'> | null;
  /** Counts what the operator did. */
  readonly count: (what: string) => void;
}

const clusterId = 'simulated';
/** The limit on additional members at one time. */
const newcomersMax = 2;
/** A supervisor waits so long before it starts a dead node process again. */
const restartMs: readonly [number, number] = [100, 1_500];

/**
 * The machines of a run, the network between them, and a supervisor on each that starts its node
 * process again.
 */
export class SimCluster {
  readonly simulation: Simulation;
  readonly processes: Processes;
  readonly network: Network;
  readonly wires: Wires;
  /** The simulated operator, who knows all machines, and adds, replaces and removes them. */
  readonly operator: RaftCluster<Machine>;
  /** Functions that end the transactions of the blocking readers. */
  readonly readers: (() => void)[] = [];
  /** No applier can create these tables, until an operator replaces the statement. */
  readonly refusedTables = new Set<string>();
  /** An operator has chosen whose data to keep, so other results may be discarded. */
  hasChosen = false;
  readonly lastCopy: LastCopy;
  readonly orchestrator: Orchestrator | null;
  /** When each node last began to accept writes. */
  readonly gateOpenedUs = new Map<string, number>();
  readonly #options: SimClusterOptions;
  /** Where each node's ports are. Everybody's settings name every node there ever will be. */
  readonly #addresses: MemberConfig[] = [];
  readonly #raftCheckers: readonly RaftChecker[];
  #diskConditions: DiskConditions;
  #isHealed = false;

  constructor(options: SimClusterOptions) {
    const { simulation, nodeCount, hasWitness, count } = options;
    this.#options = options;
    this.lastCopy = new LastCopy(this, options);
    this.#diskConditions = options.disk;
    this.simulation = simulation;
    this.processes = new Processes(simulation);
    this.network = new Network({ simulation, processes: this.processes });
    this.wires = wiresOf(this.network);
    this.operator = new RaftCluster<Machine>({
      simulation,
      nodeCount,
      hasWitness,
      isDeclared: options.orchestration !== null,
      membersMax: nodeCount + newcomersMax,
      create: (member, initialMembers) => this.#buildMachine(member, initialMembers),
      count,
    });
    const { operator } = this;
    this.orchestrator =
      options.orchestration && new Orchestrator(this, { ...options, ...options.orchestration });
    this.#raftCheckers = raftCheckers(simulation, operator.initial, () => operator.everyMember);
  }

  /** Nothing fails any more, and nobody meddles. */
  get isHealed(): boolean {
    return this.#isHealed;
  }

  get isLeaseOn(): boolean {
    return this.#options.settings.readMode === 'lease';
  }

  /** Those that were not stopped for good, in the order in which they came. */
  get machines(): readonly Machine[] {
    return this.operator.members;
  }

  get ids(): readonly string[] {
    return this.machines.map(({ id }) => id);
  }

  /** The nodes that applications know. */
  get proxyIds(): readonly string[] {
    return this.machines.filter((one) => !one.isWitness && !one.isScaledAway).map(({ id }) => id);
  }

  machine(id: string): Machine {
    const found = this.machines.find((machine) => machine.id === id);
    if (found === undefined) throw new Error(`there is no machine ${id}`);
    return found;
  }

  /** The machine that considers itself the leader in the newest term. */
  get leader(): Machine | null {
    let best: Machine | null = null;
    let bestTerm = -1;
    for (const machine of this.machines) {
      const status = machine.raft?.status;
      if (status?.role !== 'leader' || status.term <= bestTerm) continue;
      best = machine;
      bestTerm = status.term;
    }
    return best;
  }

  mayRuin(victim: Machine): boolean {
    // An empty node rightly joins the first cluster whose leader reaches it.
    if (this.machines.some(({ stray }) => stray?.isDead === false)) return false;
    return this.operator.mayRuin(victim) && this.lastCopy.outlives('machine', victim);
  }

  /** The machine whose gate is open under the newest term. */
  get primary(): Machine | null {
    let best: Machine | null = null;
    for (const machine of this.machines) {
      const term = machine.node?.openTerm ?? null;
      if (term !== null && term > (best?.node?.openTerm ?? -1)) best = machine;
    }
    return best;
  }

  startAll(): void {
    this.operator.start();
    this.orchestrator?.start();
  }

  /** Network and disks, also those of machines to come, are good from now on. */
  heal(): void {
    this.#isHealed = true;
    this.network.heal();
    this.#diskConditions = goodDisk;
    for (const { disk } of this.machines) disk.heal();
  }

  /** Stops both of its processes, and keeps them stopped, for somebody who changes their files. */
  hold(machine: Machine, why: string): void {
    this.simulation.log('operator', `stops ${machine.id}: ${why}`, 'important');
    machine.isHeld = true;
    machine.node?.process.kill(why);
    machine.mysqld.process?.kill(why);
  }

  release(machine: Machine): void {
    machine.isHeld = false;
    this.start(machine);
  }

  /** The members as `node.yaml` should name them. */
  addressesFor({ id }: Machine): readonly MemberConfig[] {
    const members = this.operator.settledMembership ?? this.operator.initial;
    return this.#addresses.filter(
      (configured) =>
        configured.id === id || members.incoming.some((member) => member.id === configured.id),
    );
  }

  /** Somebody puts the file right, and starts the node again. */
  correct(machine: Machine): void {
    if (machine.mistake === null) return;
    machine.mistake = null;
    machine.node?.process.kill('started again with the right list of members');
  }

  /** Starts the node process of this machine, unless it runs. */
  start(machine: Machine): void {
    if (machine.node !== null || !machine.isSupervised) return;
    machine.stray?.kill('its own folder is put back');
    const process = this.processes.start(machine.host, 'sidecar');
    process.onDeath(() => {
      machine.node = null;
      this.#restartLater(machine);
    });
    const node = new SimNode(this.nodeOptions(machine, process));
    machine.node = node;
    const isFileWrong = machine.mistake !== null;
    node.open().catch((thrown: unknown) => {
      if (codeOf(thrown) === 'CONFIG_INVALID') this.#options.count('wrong lists refused');
      checkExit(process, thrown, isFileWrong);
    });
  }

  /** The files, wires and checkers of a node process on this machine. */
  nodeOptions(machine: Machine, process: SimProcess): SimNodeOptions {
    const { settings, log, observers } = this.#options;
    return {
      process,
      disk: machine.disk,
      mysqld: machine.mysqld,
      checkpoint: machine.checkpoint,
      stateFiles: machine.stateFiles,
      snapshotStorage: { disk: machine.snapshotDisk, observer: observers.snapshotStorage },
      isWitness: machine.isWitness,
      ...this.#membersAtStart(machine),
      isFileWrong: machine.mistake !== null,
      wires: this.wires,
      settings,
      log,
      dumpObserver: observers.dump,
      raftCheckers: this.#raftCheckers,
      onRaft: observers.onRaft,
      onGate: (opened) => {
        this.gateOpenedUs.set(opened.id, this.simulation.nowUs);
        observers.onGate(opened);
      },
      onRole: observers.onRole,
    };
  }

  /** A process for clients, on a machine of its own. */
  startClients(): SimProcess {
    const host = new SimHost(this.simulation, 'clients');
    return this.processes.start(host, 'apps');
  }

  #membersAtStart(
    machine: Machine,
  ): Pick<SimNodeOptions, 'addresses' | 'declaration' | 'initialMembers'> {
    const { orchestrator } = this;
    if (orchestrator === null) {
      const addresses = machine.mistake ?? this.#addresses;
      return { initialMembers: this.#initialMembersOf(machine), addresses, declaration: null };
    }
    orchestrator.refreshFile(machine);
    const ids = [...new Set([...machine.declared, ...machine.keptMembers])];
    return {
      initialMembers: ids.map((id) => voterMember(nodeId(id))),
      addresses: ids.map(addressesOf),
      declaration: {
        read: () => machine.declared.map(addressesOf),
        keep: (members) => {
          machine.keptMembers = members.map(({ id }) => id);
        },
        discardData: () => orchestrator.discard(machine),
      },
    };
  }

  #initialMembersOf({ initialMembers, mistake }: Machine): readonly Member[] {
    if (mistake === null || initialMembers.length === 0) return initialMembers;
    return mistake.map(
      ({ id }) => initialMembers.find((member) => member.id === id) ?? voterMember(nodeId(id)),
    );
  }

  #restartLater(machine: Machine): void {
    const random = this.simulation.random(`supervisor ${machine.id}`);
    this.simulation.after(random.below(...restartMs) * 1000, () => this.start(machine));
  }

  #buildMachine(member: Member, initialMembers: readonly Member[]): Machine {
    const { simulation, observers, binlogBytesMax, applierWorkers, largeEventMs } = this.#options;
    const { id, kind, promotion } = member;
    const host = new SimHost(simulation, id);
    const mysqld = new MysqldHost({
      simulation,
      processes: this.processes,
      host,
      serverId: deriveServerId(clusterId, id),
      binlogBytesMax,
      applierWorkers,
      refusedTables: this.refusedTables,
      source: sourceLinkOf(this.wires.source, `${id}/sidecar`),
      observer: observers.server,
    });
    mysqld.onReady((process) => {
      listenForAdmin(mysqld, process, this.wires.admin);
      listenForDumps(mysqld, process, { connections: this.wires.dump, largeEventMs });
      const parts = { connections: this.wires.proxy.mysql, observer: observers.statement };
      listenForClients(mysqld, process, parts);
    });
    this.#addresses.push(addressesOf(id));
    return new Machine({
      simulation,
      id,
      isWitness: kind === 'witness' || promotion === 'witness',
      initialMembers,
      host,
      disk: new SimLogDisk(simulation, id, this.#diskConditions),
      mysqld,
      start: (machine) => this.start(machine),
      membership: () => this.operator.settledMembership,
    });
  }
}

function addressesOf(id: string): MemberConfig {
  return {
    id,
    host: id,
    raftPort: portNumbers.unused,
    adminPort: portNumbers.unused,
    forwardReadWritePort: portNumbers.forwardReadWrite,
    forwardReadOnlyPort: portNumbers.forwardReadOnly,
  };
}

function wiresOf(network: Network): Wires {
  const bytes = (protocol: string): ByteConnections =>
    new Connections(network, {
      protocol,
      isOfWorkers: protocol === 'mysql',
      describe: (frame) => (frame === 'fin' ? 'fin' : `${(frame as Uint8Array).length} B`),
    });
  const named = (protocol: string) => ({ protocol, describe: kindOf });
  const [readWrite, readOnly, forwardReadWrite, forwardReadOnly] = portNames.map(bytes);
  if (!readWrite || !readOnly || !forwardReadWrite || !forwardReadOnly) {
    throw new Error('a proxy has four ports');
  }
  return {
    network,
    raft: new Datagrams<StreamMessage>(network, {
      protocol: 'raft',
      describe: ({ message }) => describeBriefly(message),
    }),
    greetings: new Greetings(),
    admin: new Connections(network, named('admin')),
    dump: new Connections(network, named('dump')),
    source: new Connections(network, named('source')),
    status: new Connections(network, named('status')),
    proxy: {
      ports: { readWrite, readOnly, forwardReadWrite, forwardReadOnly },
      mysql: bytes('mysql'),
      probes: bytes('probe'),
    },
  };
}

/** Names a message for the trace. */
function kindOf(message: unknown): string {
  if (typeof message !== 'object' || message === null) return '';
  if ('statement' in message) return kindOf(message.statement);
  if ('kind' in message && typeof message.kind === 'string') return message.kind;
  return '';
}
