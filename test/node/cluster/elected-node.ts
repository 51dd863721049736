import { silentLogger } from '../../../base/logger.ts';
import { PromotionCheck } from '../../../node/cluster/promotion-check.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
} from '../../../node/cluster/status/node-status.ts';
import { settle } from '../../mysql-bridge/replication/role/bridge-fakes.ts';
import { ArrayRaft } from '../../support/array-raft.ts';
import { FakeClock } from '../../support/fake-clock.ts';

export function statusIn(cluster: ClusterStatus, id: string): NodeStatus {
  const status = reachedOf(cluster).find(({ node }) => node === id);
  if (status === undefined) throw new Error(`${id} does not answer`);
  return status;
}

/** The promotion check of one node, in a cluster whose status the test sets. */
export class ElectedNode {
  readonly clock: FakeClock = new FakeClock();
  cluster: ClusterStatus;
  polls = 0;
  areTransfersIgnored = false;
  readonly #raft: ArrayRaft;
  readonly #check: PromotionCheck;
  #term = new AbortController();

  constructor(self: string, cluster: ClusterStatus) {
    this.cluster = cluster;
    const { raft } = statusIn(cluster, self);
    const peers = raft.peers.map((peer) =>
      reachedOf(cluster).some(({ node }) => node === peer.id)
        ? peer
        : { ...peer, appliedIndex: null },
    );
    this.#raft = new ArrayRaft([], { ...raft, peers });
    this.#raft.transferLeadership = (target?: string) => {
      if (this.areTransfersIgnored) return Promise.reject(new Error('it did not take over'));
      this.#term.abort(target);
      return Promise.resolve();
    };
    this.#check = new PromotionCheck({
      raft: this.#raft,
      local: { status: () => statusIn(this.cluster, self) },
      peers: {
        status: () => {
          this.polls += 1;
          return Promise.resolve(this.cluster);
        },
      },
      clock: this.clock,
      logger: silentLogger,
    });
    this.#check.update({ ...cluster, askedNode: self });
  }

  /** Makes the node the leader. Returns who is to be the primary, and after how many seconds. */
  async lead(by: 'election' | 'transfer'): Promise<readonly [string, number]> {
    this.#term = new AbortController();
    const { signal } = this.#term;
    this.#raft.change({ role: by === 'election' ? 'pre-candidate' : 'follower' });
    for (const role of ['candidate', 'leader'] as const) this.#raft.change({ role });
    let primary = '';
    const chosen = this.#check.run(signal).then(
      () => this.#raft.status.id,
      () => signal.reason,
    );
    void chosen.then((id) => {
      primary = id;
    });
    for (let ms = 0; ms < 60_000; ms += 100) {
      await settle();
      if (primary !== '') return [primary, Math.round(ms / 1000)];
      this.clock.advance(100);
    }
    throw new Error('no node has become the primary');
  }
}
