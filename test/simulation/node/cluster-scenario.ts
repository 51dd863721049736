import type { RoleState } from '../../../mysql-bridge/replication/role/core/role-types.ts';
import { checkCutDecided } from '../checkers/cut-decided.ts';
import { checkEngines } from '../checkers/engines.ts';
import { FlowChecker } from '../checkers/flow.ts';
import { GateChecker } from '../checkers/gates.ts';
import { checkGoodCopyRemains } from '../checkers/good-copy.ts';
import { checkHistories } from '../checkers/histories.ts';
import { PrefixChecker } from '../checkers/prefix-reads.ts';
import { ReactionChecker } from '../checkers/reactions.ts';
import { RebuildChecker } from '../checkers/rebuilds.ts';
import { SingleExecutionChecker } from '../checkers/single-execution.ts';
import { SnapshotChecker, snapshotCounts } from '../checkers/snapshots.ts';
import { UnloggedChecker } from '../checkers/unlogged-writes.ts';
import { VisibilityChecker } from '../checkers/visibility.ts';
import type { Fate } from '../clients/app.ts';
import { FreshReads } from '../clients/fresh-reads.ts';
import { tables } from '../clients/workloads.ts';
import { networkOf } from '../kernel/planned-network.ts';
import { knobOf, type RunPlan, type RunReport, type Scenario } from '../kernel/scenario.ts';
import { Simulation } from '../kernel/simulation.ts';
import type { Trace } from '../kernel/trace.ts';
import { secondsOf } from '../mysql/sql-text.ts';
import { adminFaultKinds } from './admin-faults.ts';
import { applierFaultKinds } from './applier-faults.ts';
import { ClusterApps } from './cluster-apps.ts';
import { diskOf, drawClusterPlan, nodeSettingsOf, warmUpMs } from './cluster-plan.ts';
import { CommittedLog } from './committed-log.ts';
import { damageFaultKinds } from './damage-faults.ts';
import { drawDamagePlan } from './damage-plan.ts';
import { declaredFaultKinds } from './declared-faults.ts';
import { drawDeclaredPlan, orchestrationOf } from './declared-plan.ts';
import { directoryCounts, directoryFaultKinds } from './directory-faults.ts';
import { diskFaultKinds } from './disk-faults.ts';
import { attendSmallDisks } from './disk-operator.ts';
import { ClusterFaults, faultKinds, sequenceKinds } from './faults.ts';
import { drawFlowPlan, missingInFlow } from './flow-plan.ts';
import { primaryHangKinds } from './hang-faults.ts';
import { drawLastCopyPlan, lastCopyFaultKinds } from './last-copy-faults.ts';
import { LastCopyOperator } from './last-copy-operator.ts';
import type { Machine } from './machine.ts';
import { memberFaultKinds } from './member-faults.ts';
import { drawReactionsPlan, harmlessKinds } from './reactions-plan.ts';
import { isRepaired, repairFaultKinds } from './repair-faults.ts';
import { attendRepairs } from './repair-operator.ts';
import { drawRepairPlan } from './repair-plan.ts';
import { SimCluster } from './sim-cluster.ts';
import type { SimNode } from './sim-node.ts';
import { lastTransfer, sitesFaultKinds } from './sites-faults.ts';
import { drawSitesPlan } from './sites-plan.ts';
import { cloneFaultKinds, snapshotFaultKinds } from './snapshot-faults.ts';
import { strayFaultKinds } from './stray-faults.ts';

/**
 * A healed cluster must serve within so long (HAZARDS C10): back-offs of 10 s, an election, a
 * rebuild.
 */
const recoveryMsMax = 45_000;
/** All servers must have applied everything this long after the last statement. */
const drainMsMax = 30_000;
/** Repairs take turns, and a refused transaction is retried only once a minute. */
const repairMsMax = 150_000;
const operationsAfterHeal = 20;
const sliceUs = 200_000;

/**
 * A whole cluster: real Raft, bridge and proxy on simulated disks, networks and servers, with
 * applications that write down what they see. First with faults, then healed.
 */
export const clusterScenario: Scenario = {
  name: 'cluster',
  draw: (seed, overrides) => drawClusterPlan('cluster', seed, overrides),
  run: (plan, trace) => new ClusterRun(plan, trace).run(),
  missingIn,
};

/** The same cluster with servers that diverge, refuse entries or are damaged. */
export const repairScenario: Scenario = {
  ...clusterScenario,
  name: 'repair',
  draw: drawRepairPlan,
  missingIn: missingOf([...repairFaultKinds, 'repairs']),
};

/** The same cluster with servers that crash or cannot start, for their files or another reason. */
export const damageScenario: Scenario = {
  ...clusterScenario,
  name: 'damage',
  draw: drawDamagePlan,
  missingIn: missingOf([...damageFaultKinds, 'rebuilds']),
};

/** The same cluster with causes that make all nodes mark their data for rebuild. */
export const lastCopyScenario: Scenario = {
  ...clusterScenario,
  name: 'last-copy',
  draw: drawLastCopyPlan,
  missingIn: missingOf([...lastCopyFaultKinds, 'requests to keep marked data']),
};

/** The same cluster with slow replicas under a sustained load. */
export const flowScenario: Scenario = {
  ...clusterScenario,
  name: 'flow',
  draw: drawFlowPlan,
  missingIn: missingInFlow,
};

/** The same cluster under faults that pass, and then with a primary that cannot commit. */
export const reactionsScenario: Scenario = {
  ...clusterScenario,
  name: 'reactions',
  draw: drawReactionsPlan,
  missingIn: missingOf([...harmlessKinds, ...primaryHangKinds]),
};

/** The same cluster with declared members, which no operator adds, removes or rebuilds. */
export const declaredScenario: Scenario = {
  ...clusterScenario,
  name: 'declared',
  draw: drawDeclaredPlan,
  missingIn: missingOf([
    ...declaredFaultKinds,
    'scale-ups',
    'scale-downs',
    'damaged logs discarded',
  ]),
};

/** Six nodes in two zones, between which `binraft transfer --zone` moves the votes. */
export const sitesScenario: Scenario = {
  ...clusterScenario,
  name: 'sites',
  draw: drawSitesPlan,
  missingIn: missingOf([
    ...sitesFaultKinds,
    'zone transfers complete',
    'zone transfers interrupted',
  ]),
};

function missingOf(names: readonly string[]): typeof missingIn {
  return (totals, runs) =>
    names.filter((name) => runs >= runsMin && !totals[name]).map((name) => `no ${name}`);
}

/** The events that membership changes must have produced. */
const churnCounts = [
  'member-changes',
  'nodes-joined',
  'witnesses-joined',
  'nodes-stopped',
  'lost-nodes-replaced',
  'promotions of newcomers',
  'witnesses',
  'transactions of fragments',
  'checkpoints used',
];

/** Fewer runs say nothing about the rest. */
const runsMin = 50;
/** Changes of members are in a third of the plans only. */
const churnRunsMin = 150;

/** Many runs together: every kind of fault struck, and many of them a leader. */
function missingIn(totals: Readonly<Record<string, number>>, runs: number): string[] {
  if (runs < runsMin) return [];
  const of = (name: string): number => totals[name] ?? 0;
  const ofChurn =
    runs < churnRunsMin
      ? []
      : [
          ...memberFaultKinds,
          ...diskFaultKinds,
          ...adminFaultKinds,
          ...sequenceKinds,
          ...applierFaultKinds,
          ...directoryFaultKinds,
          ...directoryCounts,
          ...strayFaultKinds,
          'strays started',
          ...churnCounts,
          ...snapshotFaultKinds,
          ...cloneFaultKinds,
          ...snapshotCounts,
        ];
  const missing = [...faultKinds, ...ofChurn]
    .filter((name) => of(name) === 0)
    .map((name) => `no ${name}`);
  if (of('commits') < 50 * runs) missing.push(`only ${of('commits')} commits`);
  if (of('promotions') < 2 * runs) missing.push(`only ${of('promotions')} promotions`);
  if (of('at the leader') < runs) missing.push(`only ${of('at the leader')} faults hit a leader`);
  if (of('prefix reads') < 20 * runs) missing.push(`only ${of('prefix reads')} stale reads`);
  if (of('fresh reads') < 5 * runs) missing.push(`only ${of('fresh reads')} fresh reads`);
  if (of('transfer handed-over') < runs / 20) missing.push('hardly a transfer');
  return missing;
}

class ClusterRun {
  readonly #plan: RunPlan;
  readonly #simulation: Simulation;
  readonly #log: CommittedLog;
  readonly #visibility: VisibilityChecker;
  readonly #prefix: PrefixChecker;
  readonly #fresh: FreshReads;
  readonly #statements: SingleExecutionChecker;
  readonly #gates: GateChecker;
  readonly #rebuilds: RebuildChecker;
  readonly #unlogged: UnloggedChecker;
  readonly #cluster: SimCluster;
  readonly #flow: FlowChecker;
  readonly #reactions: ReactionChecker | null;
  readonly #apps: ClusterApps;
  readonly #faults: ClusterFaults;
  readonly #operator: LastCopyOperator;
  readonly #fates: Record<Fate, number> = { ok: 0, fail: 0, info: 0 };
  readonly #counts = new Map<string, number>();
  #elections = 0;
  #recoveryMs = 0;

  constructor(plan: RunPlan, trace: Trace) {
    this.#plan = plan;
    const simulation = new Simulation({ seed: plan.seed, trace });
    this.#simulation = simulation;
    this.#log = new CommittedLog(simulation);
    this.#visibility = new VisibilityChecker(simulation, this.#log);
    this.#prefix = new PrefixChecker(simulation, this.#log, tables.set);
    this.#fresh = new FreshReads((text) => simulation.violated('C12', text));
    this.#statements = new SingleExecutionChecker(simulation);
    this.#gates = new GateChecker(simulation);
    this.#rebuilds = new RebuildChecker(simulation);
    this.#unlogged = new UnloggedChecker(simulation, (host) =>
      this.#cluster.machines.find(({ mysqld }) => mysqld === host),
    );
    this.#cluster = this.#buildCluster();
    this.#operator = new LastCopyOperator(this.#cluster, (what) => this.#count(what));
    this.#flow = new FlowChecker(this.#cluster, this.#log);
    this.#reactions = plan.scenario === 'reactions' ? new ReactionChecker(this.#cluster) : null;
    this.#apps = new ClusterApps({
      cluster: this.#cluster,
      thinkMs: knobOf(plan, 'thinkMs') || 400,
      // Only a patient client sees what a shutdown of mysqld releases.
      statementTimeoutMs: plan.faults.some(({ kind }) => kind.startsWith('shutdown-'))
        ? 12_000
        : 8_000,
      largeBytes: knobOf(plan, 'largeBytes') || 100,
      transactionReaders: knobOf(plan, 'transactionReaders'),
      isConfirmedOnce: knobOf(plan, 'isConfirmedOnce') === 1,
      fresh: knobOf(plan, 'hasLimits') === 1 ? this.#fresh : null,
      observer: {
        acknowledged: (client, gtid) =>
          this.#log.claim(gtid, 'G3', { who: `${client} was told OK for` }),
        sawSet: (reader, connection, keys) => this.#prefix.saw({ reader, connection, keys }),
        wroteReadOnly: (client, came) => this.#wroteReadOnly(client, came),
        ended: (fate) => {
          this.#fates[fate] += 1;
        },
      },
    });
    this.#faults = new ClusterFaults(this.#cluster, (kind) => {
      this.#rebuilds.struck(kind);
      this.#flow.struck(kind);
      this.#reactions?.struck(kind);
      if (adminFaultKinds.includes(kind)) this.#unlogged.expect();
    });
  }

  async run(): Promise<RunReport> {
    const { faultyMs, faults } = this.#plan;
    const simulation = this.#simulation;
    if (knobOf(this.#plan, 'beginsMistaken') === 1) this.#faults.beginMistaken();
    this.#cluster.startAll();
    this.#apps.start();
    if (this.#plan.scenario === 'flow') this.#flow.start();
    if (this.#plan.scenario === 'last-copy') this.#operator.attend();
    this.#faults.schedule(faults.map((fault) => ({ ...fault, atMs: fault.atMs + warmUpMs })));
    await simulation.run({ untilUs: (warmUpMs + faultyMs) * 1000 });
    await this.#recover();
    if (this.#plan.scenario === 'sites') await this.#transferOnceMore();
    await this.#drain();
    this.#checkOutcome();
    const report = this.#report();
    simulation.end();
    return report;
  }

  /** Second phase: healed, a majority must serve within bounded time (C10). */
  async #recover(): Promise<void> {
    if (this.#simulation.violation !== null) return;
    const begunUs = this.#simulation.nowUs;
    this.#simulation.log('phase', 'healed', 'important');
    this.#faults.healAll();
    if (this.#plan.scenario !== 'last-copy') this.#operator.attend();
    if (nodeSettingsOf(this.#plan).hasSmallDisks) attendSmallDisks(this.#cluster);
    if (['repair', 'damage'].includes(this.#plan.scenario)) await this.#repair();
    const isAsDeclared = (): boolean => this.#cluster.orchestrator?.isAtRest ?? true;
    await this.#until(isAsDeclared, repairMsMax, () => `not as declared: ${this.#describe()}`);
    const wanted = this.#fates.ok + operationsAfterHeal;
    const isServing = (): boolean =>
      this.#fates.ok >= wanted &&
      this.#log.transactions.length >= this.#leastCommits &&
      this.#cluster.primary !== null;
    await this.#until(isServing, recoveryMsMax, () => `not served: ${this.#describe()}`);
    this.#recoveryMs = Math.round((this.#simulation.nowUs - begunUs) / 1000);
  }

  async #transferOnceMore(): Promise<void> {
    const fault = lastTransfer(this.#cluster, this.#plan.seed % 3 === 0 ? 'east' : 'west');
    await this.#until(
      () => fault() === null,
      repairMsMax,
      () => `${fault()}: ${this.#describe()}`,
    );
  }

  /** A healthy majority gets a primary again (C10), and then all servers become equal. */
  async #repair(): Promise<void> {
    const cluster = this.#cluster;
    attendRepairs(cluster);
    await this.#until(
      () => cluster.primary !== null,
      repairMsMax,
      () => `no primary: ${this.#describe()}`,
    );
    const isOver = (): boolean => isRepaired(this.#databases()) && this.#isDrained();
    await this.#until(isOver, repairMsMax, () => `not repaired: ${this.#describe()}`);
  }

  /** No waiter is stuck, every server applies everything, and everybody can read it. */
  async #drain(): Promise<void> {
    const simulation = this.#simulation;
    if (this.#hasEnded) return;
    simulation.log('phase', 'drains', 'important');
    for (const end of this.#cluster.readers) end();
    let isStopped = false;
    void this.#apps.stop().then(() => {
      isStopped = true;
    });
    await this.#until(
      () => isStopped,
      drainMsMax,
      () => `operations hang: ${this.#describe()}`,
    );
    await this.#untilDrained();
    const ids = this.#databases().map(({ id }) => id);
    let reads = 0;
    for (const id of ids) {
      for (const isReadOnly of [false, true]) {
        void this.#apps.readAll(id, { isReadOnly }).then(() => {
          reads += 1;
        });
      }
    }
    const isRead = (): boolean => reads === 2 * ids.length;
    await this.#until(isRead, drainMsMax, () => `last reads: ${reads} of ${2 * ids.length}`);
    // What a client gave up may have waited for a disk or a lock until now, and has committed
    // since.
    await this.#untilDrained();
  }

  get #hasEnded(): boolean {
    return this.#simulation.violation !== null || this.#operator.hasLeftModel;
  }

  #checkOutcome(): void {
    if (this.#hasEnded) return;
    this.#log.checkAll();
    this.#prefix.checkAll();
    const servers = this.#databases().map(({ mysqld }) => mysqld);
    checkEngines(this.#simulation, this.#log.transactions, servers);
    checkHistories(this.#simulation, this.#apps.histories);
    this.#checkActivity();
  }

  /** The minimum number of commits. If faults prevent them, they are due after the heal. */
  get #leastCommits(): number {
    return Math.floor((warmUpMs + this.#plan.faultyMs) / 6_000) + 5;
  }

  /** A run in which little happened proves little (C11). */
  #checkActivity(): void {
    const simulation = this.#simulation;
    const commits = this.#log.transactions.length;
    const leastCommits = this.#leastCommits;
    simulation.check(commits >= leastCommits, 'C11', () => `only ${commits} commits`);
    simulation.check(this.#gates.promotions >= 1, 'C11', () => 'nobody was ever promoted');
    const { ok } = this.#fates;
    simulation.check(ok >= leastCommits, 'C11', () => `only ${ok} operations ended well`);
  }

  async #until(isOver: () => boolean, msMax: number, why: () => string): Promise<void> {
    const simulation = this.#simulation;
    const untilUs = simulation.nowUs + msMax * 1000;
    while (!this.#hasEnded && !isOver()) {
      if (simulation.nowUs >= untilUs) {
        simulation.violated('C10', `${msMax} ms are over: ${why()}`);
        return;
      }
      await simulation.run({ untilUs: simulation.nowUs + sliceUs });
    }
  }

  /** The servers that must end up equal: the members of the last configuration. */
  #databases(): readonly Machine[] {
    const members = this.#cluster.operator.settledNodes ?? [];
    return members.filter(({ isWitness }) => !isWitness);
  }

  /** Waits until all commits are applied everywhere, and the membership is stable. */
  async #untilDrained(): Promise<void> {
    const isOver = (): boolean => this.#isDrained();
    // Rebuilds take turns, and each may have to run the long statements of the log again.
    const seconds = sum(
      this.#log.transactions.map(({ content }) => secondsOf(content.schemaChange)),
    );
    const msMax =
      drainMsMax + 1000 * seconds * Math.min(this.#rebuilds.count, this.#plan.nodeCount);
    await this.#until(isOver, msMax, () => `not drained: ${this.#describe()}`);
  }

  #isDrained(): boolean {
    const { transactions, commitIndexMax } = this.#log;
    const members = this.#cluster.operator.settledNodes;
    if (members === null) return false;
    return members.every(({ node, mysqld, isWitness }) => {
      if (isWitness) return node?.raft?.status.commitIndex === commitIndexMax;
      const kind = node?.bridge?.state.kind;
      const engine = mysqld.program?.disk.engine;
      return (
        (kind === 'primary' || kind === 'replica') &&
        node?.raft?.status.commitIndex === commitIndexMax &&
        engine?.gtids.count === BigInt(transactions.length)
      );
    });
  }

  #describe(): string {
    return this.#cluster.machines
      .map(({ id, node, mysqld }) => {
        const status = node?.raft?.status;
        const state = node?.bridge?.status;
        const role = `${status?.role ?? 'down'} term ${status?.term} commit ${status?.commitIndex}`;
        const count = mysqld.program?.disk.engine.gtids.count;
        return `${id} ${role}, ${state?.state.kind} (${state?.reason}), ${count} executed`;
      })
      .join('; ');
  }

  /**
   * An administrator who lifts the protection of a server lifts it for its sessions too, until the
   * node process notices: a write may be taken into a transaction then, but it never commits.
   */
  #wroteReadOnly(client: string, came: 'taken' | 'committed'): void {
    const lifts = ['errant-write', ...adminFaultKinds];
    const isUnprotected =
      came === 'taken' && lifts.some((kind) => this.#faults.counts[kind] !== undefined);
    this.#simulation.check(
      isUnprotected,
      'S4',
      () => `a write of ${client} by the read-only port was ${came}`,
    );
  }

  #buildCluster(): SimCluster {
    const plan = this.#plan;
    const renewals = [
      ...memberFaultKinds,
      ...directoryFaultKinds,
      'emptied-behind-leader',
      ...lastCopyFaultKinds,
      ...repairFaultKinds,
      ...damageFaultKinds,
      ...declaredFaultKinds,
    ];
    const snapshots = new SnapshotChecker({
      simulation: this.#simulation,
      log: this.#log,
      machines: () => this.#cluster.machines,
      isEverybodyHeld:
        knobOf(plan, 'heldLogBytes') === 0 &&
        plan.faults.every(({ kind }) => !renewals.includes(kind)),
      count: (what) => this.#count(what),
    });
    const cluster = new SimCluster({
      simulation: this.#simulation,
      nodeCount: plan.nodeCount,
      hasWitness: knobOf(plan, 'hasWitness') === 1,
      isCopyUnguarded: knobOf(plan, 'isCopyUnguarded') === 1,
      mayGoWithoutSnapshots: knobOf(plan, 'snapshotEveryBytes') > 0,
      orchestration: orchestrationOf(plan),
      disk: diskOf(plan),
      settings: nodeSettingsOf(plan),
      binlogBytesMax: knobOf(plan, 'binlogBytesMax') || 1_073_741_824,
      applierWorkers: knobOf(plan, 'applierWorkers') || 4,
      largeEventMs: knobOf(plan, 'largeEventMs'),
      log: this.#log,
      observers: {
        server: {
          committed: (host, effect) => {
            if (effect.gtid === null && this.#unlogged.wrote(host)) return;
            const machine = this.#cluster.machines.find(({ mysqld }) => mysqld === host);
            this.#visibility.committed(
              host,
              effect,
              (machine?.raft?.status ?? machine?.disk.content)?.firstIndex,
            );
          },
          started: (host) => this.#visibility.started(host),
          applierFailed: (host, error) => this.#rebuilds.applierFailed(host.name, error),
        },
        dump: this.#visibility,
        snapshotStorage: snapshots,
        statement: this.#statements,
        onRaft: (_, raft) => {
          snapshots.watch(raft);
          let role = raft.status.role;
          raft.onChange((status) => {
            if (status.role === 'leader' && role !== 'leader') this.#elections += 1;
            role = status.role;
          });
        },
        onGate: (node) => this.#gates.poll(node),
        onRole: (node, state) => this.#onRole(node, state),
      },
      count: (what) => this.#count(what),
    });
    cluster.network.setConditions(networkOf(plan));
    return cluster;
  }

  #onRole(node: SimNode, state: RoleState): void {
    const status = node.bridge?.status;
    if (state.kind === 'joining') this.#visibility.trusted(node.id);
    if (state.kind === 'cutting') this.#cuts(node);
    this.#reactions?.changed(node.id, state, status?.reason ?? '');
    this.#rebuilds.changed(node.id, state, status?.reason ?? '');
    if (state.kind !== 'fencing' || status?.repair.state !== 'rebuilding') return;
    this.#count('repairs');
    checkGoodCopyRemains(this.#cluster, this.#cluster.machine(node.id));
  }

  #cuts({ id, raft }: SimNode): void {
    const disk = this.#cluster.machines.find((machine) => machine.id === id)?.mysqld.program?.disk;
    if (disk === undefined || raft === null) return;
    const { commitIndex } = raft.status;
    checkCutDecided(this.#simulation, this.#log, { id, commitIndex, disk });
  }

  #count(what: string): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
  }

  /** The promotions of nodes that were added during the run. */
  get #promotionsOfNewcomers(): number {
    const { incoming } = this.#cluster.operator.initial;
    return this.#gates.owners.filter((owner) => incoming.every(({ id }) => id !== owner)).length;
  }

  #report(): RunReport {
    const simulation = this.#simulation;
    const { violation, trace } = simulation;
    const checkpoints = this.#cluster.operator.everyMember.map(
      ({ checkpoint }) => checkpoint.counts,
    );
    return {
      hash: trace.hash,
      eventCount: simulation.eventCount,
      simulatedMs: Math.round(simulation.nowUs / 1000),
      violation: violation === null ? null : { rule: violation.rule, message: violation.message },
      counts: {
        commits: this.#log.transactions.length,
        elections: this.#elections,
        promotions: this.#gates.promotions,
        rebuilds: this.#rebuilds.count,
        'row repairs': sum(this.#cluster.machines.map(({ mysqld }) => mysqld.rowRepairs)),
        statements: this.#statements.count,
        'operations ok': this.#fates.ok,
        'operations failed': this.#fates.fail,
        'operations unknown': this.#fates.info,
        ...this.#visibility.counts,
        ...this.#unlogged.counts,
        ...this.#flow.counts,
        'prefix reads': this.#prefix.count,
        'fresh reads': this.#fresh.count,
        'recovery ms': this.#recoveryMs,
        'promotions of newcomers': this.#promotionsOfNewcomers,
        witnesses: knobOf(this.#plan, 'hasWitness'),
        'checkpoints used': sum(checkpoints.map(({ used }) => used)),
        'checkpoints refused': sum(checkpoints.map(({ refused }) => refused)),
        'transactions of fragments': this.#log.fragmentedCount,
        'abandoned fragments': this.#log.abandonedCount,
        ...Object.fromEntries(this.#counts),
        ...this.#faults.counts,
      },
    };
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
