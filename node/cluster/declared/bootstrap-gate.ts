import type { Logger } from '../../../base/logger.ts';
import type { RaftNode } from '../../../raft/index.ts';
import type { ClusterOptions, Peers } from '../peers.ts';
import { ClusterView } from '../status/cluster-view.ts';
import type { ClusterStatus } from '../status/node-status.ts';
import {
  areReachedEmpty,
  awaitsBootstrap,
  type BootstrapBackup,
  type BootstrapReport,
  type BootstrapRequest,
  bootstrapObstacle,
  hasOutdatedList,
} from './bootstrap.ts';
import { notBootstrappedText } from './declared-problems.ts';

export interface BootstrapGateOptions extends Pick<ClusterOptions, 'self' | 'onRestart'> {
  readonly raft: Pick<RaftNode, 'permitBootstrap'>;
  readonly peers: Pick<Peers, 'status'>;
  /** Makes this node stop and restore the backup. Returns why this attempt has failed, or null. */
  readonly onRestore: (backup: BootstrapBackup) => string | null;
  readonly logger: Logger;
}

/**
 * Takes the request of `binraft bootstrap`. The permission is kept only in memory, so it cannot
 * outlive the data directory for which it was given.
 */
export class BootstrapGate {
  readonly #options: BootstrapGateOptions;
  #isAccepted = false;
  #explainedFor: string | null = null;
  #restartedFor = '';

  constructor(options: BootstrapGateOptions) {
    this.#options = options;
  }

  async request({ backup }: BootstrapRequest): Promise<BootstrapReport> {
    const { self, raft, peers, onRestore, logger } = this.#options;
    const view = new ClusterView(await peers.status());
    const list = view.statusOf(self)?.declared?.members ?? [];
    // Otherwise two requests to two nodes could create two clusters.
    if (list[0] !== self)
      return { outcome: 'failed', reason: `${self} is not the first of the declared members` };
    const obstacle = bootstrapObstacle(view, list);
    if (obstacle !== null) return obstacle;
    if (this.#isAccepted) return { outcome: 'wait', reason: `${self} is creating the cluster` };
    const failure = backup === undefined ? null : onRestore(backup);
    if (failure !== null) return { outcome: 'failed', reason: failure };
    if (backup === undefined) raft.permitBootstrap();
    this.#isAccepted = true;
    logger.info('bootstrap-accepted', { members: list, backup: backup?.target ?? null });
    return { outcome: 'accepted', reason: `${self} is creating the cluster` };
  }

  /** Takes the result of a poll of all members. */
  follow(cluster: ClusterStatus): void {
    const { self, onRestart } = this.#options;
    const view = new ClusterView(cluster);
    const own = view.statusOf(self);
    if (own === undefined || !areReachedEmpty(view)) return;
    this.#explain(view);
    const list = String(own.declared?.members);
    if (!hasOutdatedList(own) || list === this.#restartedFor) return;
    this.#restartedFor = list;
    void onRestart?.();
  }

  #explain(view: ClusterView): void {
    const { logger } = this.#options;
    const members = view.unreachable.map(({ id }) => id);
    if (members.join() === this.#explainedFor) return;
    this.#explainedFor = members.join();
    const advice =
      'For a new cluster, run `binraft bootstrap`. If the cluster had data, bring back its volumes or restore a backup.';
    if (awaitsBootstrap(view))
      logger.warn('bootstrap-awaited', { message: `${notBootstrappedText}. ${advice}` });
    else logger.info('members-awaited', { members });
  }
}
