import { assert } from '../base/assert.ts';
import { backgroundTasks } from '../base/background-tasks.ts';
import type { Clock } from '../base/clock.ts';
import { type CheckReporting, RepeatedCheck } from '../base/failing-checks.ts';
import { endOnAssertion } from '../base/fatal.ts';
import type { Logger } from '../base/logger.ts';
import { schedule } from '../base/scheduler.ts';
import type {
  ConsumerAccess,
  ConsumerIdentity,
} from '../mysql-bridge/consumers/consumer-access.ts';
import { ConsumerList } from '../mysql-bridge/consumers/consumer-list.ts';
import type { Raft } from '../raft/raft-api.ts';
import type { PeerAccess } from './admin/client/peer-request.ts';
import { type AccessReport, requestAccess } from './admin/consumer-routes.ts';
import type { ClusterWatch } from './cluster/cluster-watch.ts';
import { type ClusterStatus, reachedOf } from './cluster/status/node-status.ts';
import type { AccountFiles, NamedAccounts } from './config/account-files.ts';
import type { MemberConfig } from './config/config-schema.ts';
import type { FlagFile } from './directory/flag-file.ts';

export interface AccessWatchOptions extends CheckReporting {
  readonly members: readonly MemberConfig[];
  readonly files: Pick<AccountFiles, 'current'>;
  /** Remembers a locked administrator over a restart. Without it, nothing is watched. */
  readonly mark: FlagFile | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The primary shows a change only some time after Raft has committed it. */
const settleMs = 5000;

/**
 * Keeps asking the primary whether the administrator and this node's consumers still have access.
 * It needs no MySQL on this node. While no primary answers, the administrator stays as it was.
 */
export class AccessWatch {
  readonly consumers: ConsumerList;
  readonly #check: RepeatedCheck;
  readonly #options: AccessWatchOptions;
  readonly #listeners: (() => void)[] = [];
  #access: PeerAccess | null = null;
  #leaderId: string | null = null;
  #newestStatement: (() => number) | null = null;
  #seenIndex: number | null = null;
  #changedMs = 0;
  #isLocked: boolean;
  #isMarked: boolean;

  constructor(options: AccessWatchOptions) {
    this.#options = options;
    const { everyMs } = backgroundTasks.access;
    this.#check = new RepeatedCheck('the check of the access of consumers', everyMs, options);
    this.consumers = new ConsumerList(options.clock, options.logger);
    this.#isMarked = options.mark?.wasSetAtStart ?? false;
    this.#isLocked = this.#isMarked;
  }

  /** True also if its account was dropped. */
  get isAdministratorLocked(): boolean {
    return this.#isLocked;
  }

  /** The accounts whose password files open the binlog port and the gRPC port now. */
  get fileAccounts(): Pick<NamedAccounts, 'administrator' | 'binlog'> {
    const { administrator, binlog } = this.#options.files.current;
    return { binlog, administrator: this.#isLocked ? null : administrator };
  }

  /** Calls back whenever `fileAccounts` may have changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  announceChange(): void {
    for (const listener of this.#listeners) listener();
    this.#sweep();
  }

  /** Watches until the returned function is called. */
  start(
    watch: Pick<ClusterWatch, 'onLeaderChange' | 'subscribe' | 'writes'>,
    access: PeerAccess,
    raft: Pick<Raft, 'status'> | null,
  ): () => void {
    const { clock, mark } = this.#options;
    if (mark === undefined) return () => undefined;
    this.#access = access;
    watch.subscribe((cluster) => {
      this.#leaderId = newestLeaderOf(cluster);
    });
    watch.onLeaderChange(() => {
      this.#leaderId = raft?.status.leaderId ?? this.#leaderId;
    });
    const tasks = [
      schedule({ clock }, 'consumers', { run: () => this.#sweep() }),
      schedule({ clock }, 'access', {
        run: () =>
          this.#check
            .run(() => this.#review(mark))
            .catch((thrown: unknown) => {
              endOnAssertion(thrown);
              // The status explains why no primary answers, and the next poll asks again.
              if (raft?.status.role !== 'leader' || !watch.writes.arePossible) this.#check.forget();
              this.#seenIndex = null;
            }),
        isUrgent: () => this.#mayHaveChanged(raft) || this.consumers.listed.length > 0,
      }),
    ];
    return () => {
      for (const task of tasks) void task.stop();
    };
  }

  /** Without this, any committed entry counts as a possible change of an account. */
  followStatements(newestIndex: () => number): void {
    this.#newestStatement = newestIndex;
  }

  #mayHaveChanged(raft: Pick<Raft, 'status'> | null): boolean {
    if (raft === null || raft.status.leaderId === null) return true;
    const index = this.#newestStatement?.() ?? raft.status.commitIndex;
    const nowMs = this.#options.clock.monotonicMs();
    if (index !== this.#seenIndex) this.#changedMs = nowMs;
    this.#seenIndex = index;
    return nowMs - this.#changedMs < settleMs;
  }

  /** Throws if no leader is known. */
  leader(): MemberConfig {
    const leader = this.#options.members.find(({ id }) => id === this.#leaderId);
    if (leader === undefined) throw new Error('this node knows no leader');
    return leader;
  }

  async readAccess(identity: ConsumerIdentity): Promise<ConsumerAccess> {
    const [access] = (await this.#ask([identity])).accounts;
    if (access === undefined) throw new Error('the answer lacks the account');
    return access;
  }

  async #ask(identities: readonly ConsumerIdentity[]): Promise<AccessReport> {
    const leader = this.leader();
    assert(this.#access !== null, 'a leader is known only after the start');
    return await requestAccess(leader, identities, this.#access);
  }

  async #review(mark: FlagFile): Promise<void> {
    await this.consumers.review(async (identities) => {
      const { administrator, accounts } = await this.#ask(identities);
      if (administrator !== null) this.#updateAdministrator(administrator);
      return accounts;
    });
    if (this.#isMarked === this.#isLocked) return;
    await mark.write(this.#isLocked);
    this.#isMarked = this.#isLocked;
  }

  #updateAdministrator({ user, isLocked }: NonNullable<AccessReport['administrator']>): void {
    const { files, logger } = this.#options;
    if (user !== files.current.administrator?.user || isLocked === this.#isLocked) return;
    this.#isLocked = isLocked;
    if (isLocked) logger.warn('administrator-locked', { user });
    else logger.info('administrator-unlocked', { user });
    this.announceChange();
  }

  #sweep(): void {
    this.consumers.sweep(Object.values(this.fileAccounts).filter((account) => account !== null));
  }
}

function newestLeaderOf(cluster: ClusterStatus): string | null {
  const views = reachedOf(cluster).filter(({ raft }) => raft.leaderId !== null);
  const [newest] = views.toSorted((one, other) => other.raft.term - one.raft.term);
  return newest?.raft.leaderId ?? null;
}
