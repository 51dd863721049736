import { cpSync } from 'node:fs';
import { expect } from 'vitest';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { waitingRole } from '../../node/cluster/status/cluster-summary.ts';
import type { NodeStatus } from '../../node/cluster/status/node-status.ts';
import { eventually } from '../support/eventually.ts';
import { LinkTap, tappedHost } from '../support/link-tap.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { ReleasedProgram } from '../support/released-program.ts';
import { mustSucceed } from '../support/run-command.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { verify } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

/** The last release, or this checkout. */
export type RolledVersion = 'old' | 'new';

const writes = 'shop.writes';
const linkPorts = ['raft', 'admin', 'forwardReadWrite', 'forwardReadOnly'] as const;

/** Nodes that each run one of two versions, and reach each other only through a tap. */
export class RolledCluster implements AsyncDisposable {
  readonly nodes: LoneNodes;
  readonly servers: readonly string[];
  readonly ids: readonly string[];
  readonly tap: LinkTap = new LinkTap();
  readonly released: ReleasedProgram = new ReleasedProgram();
  readonly #histories: WriteHistory[] = [];
  #tables = 0;

  private constructor(nodes: LoneNodes, servers: readonly string[], witnesses: readonly string[]) {
    this.nodes = nodes;
    this.servers = servers;
    this.ids = [...servers, ...witnesses];
    for (const id of witnesses) nodes.empty(id);
    for (const id of this.ids) {
      nodes.editMembers(id, this.ids, tappedHost);
      // With a short log, an empty node needs a copy of another one.
      nodes.configure(id, { witnesses, snapshots: { everyLogMiB: 1, mebibytesPerSecond: 1000 } });
    }
  }

  static async prepared(
    basePort: number,
    members: { readonly servers: readonly string[]; readonly witnesses: readonly string[] },
  ): Promise<RolledCluster> {
    const nodes = await LoneNodes.prepared(basePort);
    return new RolledCluster(nodes, members.servers, members.witnesses);
  }

  async create(version: RolledVersion): Promise<void> {
    for (const id of this.ids)
      for (const port of linkPorts) await this.tap.add(`${id} ${port}`, this.nodes.ports(id)[port]);
    // This fills the compile cache, which the nodes would otherwise all do at once.
    await this.released.run(['--help']);
    for (const id of this.ids) this.#start(id, version);
    await this.healthy();
    await this.run(
      'CREATE DATABASE shop',
      `CREATE TABLE ${writes} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`,
    );
  }

  /** Every mix of versions also replicates DDL on a table without a key. */
  async roll(ids: readonly string[], version: RolledVersion, load: Workload): Promise<void> {
    for (const id of ids) {
      await load.progress(20);
      await this.nodes.stop(id);
      this.#start(id, version);
      await this.healthy();
      const table = this.newTable();
      await this.run(
        `CREATE TABLE ${table} (v INT)`,
        `INSERT INTO ${table} VALUES (2), (1)`,
        `ALTER TABLE ${table} ADD PRIMARY KEY (v)`,
      );
    }
  }

  /** Starts the node on an empty directory, and waits until it votes with that disk. */
  async rebuild(id: string, version: RolledVersion): Promise<void> {
    const diskOf = ({ raft }: NodeStatus): string | undefined =>
      raft.membership.incoming.find((member) => member.id === id)?.disk;
    const lost = diskOf(await this.nodes.status(id));
    expect(lost).toBeDefined();
    await this.nodes.stop(id);
    this.nodes.empty(id);
    this.#start(id, version);
    await eventually(
      async () => (await this.healthy()).every((status) => diskOf(status) !== lost) || null,
      `${id} votes with its new disk`,
    );
  }

  /** During `act`, the node runs on a copy of its directory, on a disk that is full. */
  async whileDegraded(id: string, version: RolledVersion, act: () => Promise<void>): Promise<void> {
    const directory = this.nodes.directoryOf(id);
    await this.nodes.stop(id);
    using disk = await SmallDisk.mount(directory, 128);
    // The node would make room by deleting its reserve.
    const filter = (path: string): boolean => !path.endsWith('.spare');
    cpSync(directory, disk.reach(directory), { recursive: true, filter });
    disk.fill(0);
    this.#start(id, version, disk.launcher);
    const role = async (): Promise<string> => (await this.nodes.status(id)).mysql.role;
    await eventually(async () => (await role()) === waitingRole || null, `${id} is degraded`);
    await act();
    expect(await role()).toBe(waitingRole);
    await this.nodes.stop(id);
    this.#start(id, version);
    await this.healthy();
  }

  /** Clients write at every node during `act`. Then each server must have all writes so far. */
  async underLoad(act: (load: Workload) => Promise<void>): Promise<void> {
    await using load = new Workload({
      user: 'app',
      password: 'secret',
      ports: this.ids.map((id) => this.nodes.ports(id).readWrite),
      writers: 4,
      restMs: 250,
      table: writes,
      idPrefix: `${this.#histories.length}-`,
    });
    await load.progress(20);
    await act(load);
    await load.progress(20);
    const cluster = { appPassword: 'secret', settled: () => this.settled() };
    this.#histories.push(await load.stop());
    expect((await verify(cluster, writes, this.#histories)).violations).toEqual([]);
  }

  async lead(id: string): Promise<void> {
    await this.healthy();
    if (!(await this.nodes.primaries()).includes(id))
      await mustSucceed(['transfer', id, ...this.admin(id)]);
    await this.healthy();
  }

  /** Waits until all members vote and follow one leader, and all servers are healthy. */
  healthy(): Promise<readonly NodeStatus[]> {
    return eventually(async () => {
      const statuses = await Promise.all(this.ids.map((id) => this.nodes.status(id)));
      const primary = statuses.find(({ proxy }) => proxy.isGateOpen)?.node;
      for (const status of statuses) this.#assertHealthy(status, primary);
      return statuses;
    }, 'all nodes are healthy');
  }

  /** Waits until the servers have applied the log. Nobody may be writing. */
  settled(): Promise<readonly NodeStatus[]> {
    return eventually(async () => {
      const statuses = await Promise.all(this.servers.map((id) => this.nodes.status(id)));
      return isSettled(statuses) ? statuses : null;
    }, 'all servers have applied the log');
  }

  async run(...statements: readonly string[]): Promise<void> {
    await using app = await this.nodes.connect('n1');
    for (const sql of statements) await app.query(sql);
  }

  newTable(): string {
    this.#tables += 1;
    return `shop.t${this.#tables}`;
  }

  admin(id: string): readonly string[] {
    return ['--admin', this.nodes.adminAddress(id)];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.nodes[Symbol.asyncDispose]();
    this.tap[Symbol.dispose]();
    this.released[Symbol.dispose]();
  }

  #assertHealthy(status: NodeStatus, primary: string | undefined): void {
    const { node, raft, mysql, forwardingFaults = [] } = status;
    const { incoming, outgoing } = raft.membership;
    const areVoting = outgoing.length === 0 && incoming.every(({ kind }) => kind !== 'learner');
    const isServing = !this.servers.includes(node) || mysql.health === 'ok';
    if (raft.leaderId !== primary) throw new Error(`${node} follows ${raft.leaderId}`);
    if (forwardingFaults.length > 0) throw new Error(`${node} cannot forward everywhere`);
    if (!areVoting) throw new Error(`not all members vote at ${node}`);
    if (!isServing) throw new Error(`${node} is ${mysql.health}: ${mysql.complaints.join()}`);
  }

  #start(id: string, version: RolledVersion, launcher: readonly string[] = []): void {
    const program = version === 'old' ? this.released.main : undefined;
    this.nodes.start(id, program, [...launcher, process.execPath]);
  }
}
