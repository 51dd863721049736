import { RepeatedCheck } from '../base/failing-checks.ts';
import { endOnAssertion } from '../base/fatal.ts';
import { MemberHolds, witnessHold } from '../mysql-bridge/storage/snapshot/core/log-holds.ts';
import type { LogHold } from '../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { NodeProxy } from '../proxy/index.ts';
import { logIndex } from '../raft/core/types.ts';
import { witnessRole } from './cluster/status/cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from './cluster/status/node-status.ts';
import { dataPath } from './directory/layout.ts';
import type { Lifetime } from './lifetime.ts';
import type { NodeOptions } from './node-options.ts';
import { type ControlPlane, NodeShell } from './shell.ts';
import type { DiskSpaceWatch } from './status/disk-space-watch.ts';
import { withAddresses } from './status/node-status-view.ts';
import { admissionProblem, freeSpaceProblem } from './status/own-problems.ts';
import { PortRoutes } from './status/port-routes.ts';
import {
  buildRaft,
  type Consensus,
  linkStatus,
  openLog,
  raftWiring,
  removedNodes,
} from './wiring/raft-wiring.ts';
import { snapshotLimits, snapshotPeers } from './wiring/snapshot-wiring.ts';
import { buildDiskSpaceWatch } from './wiring/space-wiring.ts';
import { localMemberWithoutServer, noBackend, noServerStatus } from './without-server.ts';
import type { World } from './world.ts';

/**
 * Starts a witness: a member without MySQL that votes, stores the Raft log and forwards clients.
 * Rejects with FatalError or OperationalError. The caller must close `lifetime` in any case.
 */
export async function startWitness(options: NodeOptions, lifetime: Lifetime): Promise<void> {
  const shell = await NodeShell.create(options, lifetime);
  const wiring = raftWiring(options, shell);
  const consensus = buildRaft(await openLog(wiring), wiring);
  await new Witness(shell, consensus, options.world).open();
}

class Witness {
  readonly #shell: NodeShell;
  readonly #consensus: Consensus;
  readonly #proxy: NodeProxy;
  readonly #disk: DiskSpaceWatch;
  readonly #control: ControlPlane;
  readonly #routes: PortRoutes;
  readonly #holds = new MemberHolds();
  readonly #since: string;
  #logHold: LogHold | null = null;

  constructor(shell: NodeShell, consensus: Consensus, world: World) {
    const { config, clock, lifetime } = shell;
    this.#shell = shell;
    this.#consensus = consensus;
    this.#since = new Date(clock.wallMs()).toISOString();
    this.#proxy = shell.createProxy(noBackend, consensus.raft);
    this.#disk = buildDiskSpaceWatch(shell, world);
    const local = localMemberWithoutServer(shell, {
      proxy: this.#proxy,
      status: () => this.#status(),
      reason: `${config.node} is a witness, and no other node leads`,
    });
    this.#control = shell.createControlPlane(local, consensus.hasLeft);
    this.#routes = lifetime.own(
      new PortRoutes({
        shell,
        raft: consensus.raft,
        control: this.#control,
        freshness: null,
        onChange: () => this.#publishView(),
      }),
    );
    const { pollMs } = { ...snapshotLimits(config), ...world.sizes?.snapshots };
    const check = new RepeatedCheck('the compaction of the log', pollMs, shell);
    const measure = (): Promise<number> => world.freeBytes(dataPath(config.dataDirectory, 'log'));
    this.#control.watch.subscribeEvery(pollMs, (cluster) => {
      check.run(async () => this.#compact(cluster, await measure())).catch(endOnAssertion);
    });
  }

  async open(): Promise<void> {
    const { raft, store } = this.#consensus;
    await this.#shell.openClientPorts(this.#proxy);
    // Raft makes a witness hand over as soon as it is elected.
    this.#shell.openDrain(this.#proxy, () => Promise.resolve(null));
    await this.#shell.openAdminPort(this.#control, { entries: store.repairer });
    raft.onChange((status) => {
      this.#proxy.followRaft(status);
      this.#publishView();
    });
    raft.onProgress(() => this.#proxy.followCommits(raft.progress.commitIndex));
    await raft.open();
    this.#shell.startPolling(this.#control, raft);
  }

  /** Drops the part of the log that no member can need from this witness any more. */
  async #compact(cluster: ClusterStatus, freeBytes: number): Promise<void> {
    const { raft, store } = this.#consensus;
    const disk = { freeBytes, logBytes: await store.bytesAfter(0) };
    const peers = snapshotPeers(cluster, raft.status);
    this.#logHold = witnessHold(peers, this.#holds.observe(peers, raft.status), disk);
    raft.compact(logIndex(this.#logHold.index));
  }

  #publishView(): void {
    const { config } = this.#shell;
    const { raft } = this.#consensus;
    this.#proxy.setView({
      removedNodes: removedNodes(config, raft),
      ...this.#routes.view({ kind: 'undecided' }),
    });
  }

  #status(): NodeStatus {
    const raft = this.#consensus.raft.status;
    const facts = { waitsFor: raft.waitsFor, disk: this.#disk.status };
    const common = this.#shell.status(this.#proxy, { isGateOpen: false });
    return {
      ...common,
      ...linkStatus(this.#consensus.transport),
      raft: withAddresses(raft, this.#shell.config.members),
      disk: facts.disk,
      mysql: {
        ...noServerStatus,
        role: witnessRole,
        reason: 'it runs no MySQL',
        since: this.#since,
        health: raft.leaderId === null ? 'degraded' : 'ok',
        complaints: [],
      },
      problems: [...admissionProblem(facts), ...freeSpaceProblem(facts), ...common.problems],
      snapshots: {
        isTaking: false,
        held: [],
        fault: null,
        fetching: null,
        wantedFrom: null,
        suspicions: {},
        readers: [],
        logHold: this.#logHold,
      },
    };
  }
}
