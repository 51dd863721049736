import { isDeepStrictEqual } from 'node:util';
import { assert } from '../base/assert.ts';
import { backgroundTasks } from '../base/background-tasks.ts';
import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { type CheckReporting, RepeatedCheck } from '../base/failing-checks.ts';
import { endOnAssertion } from '../base/fatal.ts';
import { schedule } from '../base/scheduler.ts';
import { withinDeadline } from '../base/within-deadline.ts';
import type {
  ConsumerAccess,
  ConsumerIdentity,
} from '../mysql-bridge/consumers/consumer-access.ts';
import { ConsumerList } from '../mysql-bridge/consumers/consumer-list.ts';
import type { InternalAccount } from '../mysql-bridge/server/mysql-server.ts';
import type { Raft } from '../raft/raft-api.ts';
import type { ReplicatedAdministrator } from './admin/administrators.ts';
import type { PeerAccess } from './admin/client/peer-request.ts';
import { type AccessReport, requestAccess } from './admin/consumer-routes.ts';
import type { ClusterWatch } from './cluster/cluster-watch.ts';
import { type ClusterStatus, reachedOf } from './cluster/status/node-status.ts';
import type { MemberConfig } from './config/config-schema.ts';
import { KnownAccounts, type KnownAccountsOptions } from './known-accounts.ts';

export interface AccessWatchOptions extends CheckReporting, KnownAccountsOptions {
  readonly members: readonly MemberConfig[];
  readonly clock: Clock;
}

/** The primary shows a change only some time after Raft has committed it. */
const settleMs = 5000;
/** A login at the admin port waits this long for the primary. */
const loginWaitMs = scaledDeadline(1000);
/** The pause between questions until a primary has first described the administrator. */
const firstAnswerMs = 200;

/**
 * Keeps asking the primary whether the administrator and this node's consumers still have access.
 * It needs no MySQL on this node. While no primary answers, the administrator stays as it was.
 */
export class AccessWatch implements ReplicatedAdministrator {
  readonly known: KnownAccounts;
  readonly consumers: ConsumerList;
  readonly #check: RepeatedCheck;
  readonly #options: AccessWatchOptions;
  readonly #listeners: (() => void)[] = [];
  #access: PeerAccess | null = null;
  #leaderId: string | null = null;
  #newestStatement: (() => number) | null = null;
  #seenIndex: number | null = null;
  #changedMs = 0;
  #askedCount = 0;
  /** The number of the newest question that has ended, and whether it was answered. */
  #newest = { number: 0, isAnswered: false };
  #updates: Promise<void> = Promise.resolve();
  #refreshing: Promise<void> = Promise.resolve();
  #nextRefresh: Promise<void> | null = null;

  constructor(options: AccessWatchOptions) {
    this.#options = options;
    const { everyMs } = backgroundTasks.access;
    this.#check = new RepeatedCheck('the check of the access of consumers', everyMs, options);
    this.consumers = new ConsumerList(options.clock, options.logger);
    this.known = new KnownAccounts(options);
  }

  get isLocked(): boolean {
    return this.known.isLocked;
  }

  get logRefusal(): ReplicatedAdministrator['logRefusal'] {
    if (!this.known.isConfirmed) return 'unconfirmed';
    return this.known.lacks === 'REPLICATION SLAVE' ? 'revoked' : null;
  }

  /** The primary has answered the last question. */
  get isAnswered(): boolean {
    return this.#newest.isAnswered;
  }

  isPassword(password: string): Promise<boolean> {
    return this.known.isAdministratorsPassword(password);
  }

  /** Does not wait for a primary that has failed to answer, so an outage slows no login. */
  async refresh(): Promise<void> {
    if (this.#access === null || (this.known.isConfirmed && !this.isAnswered)) return;
    await withinDeadline(this.#askSoon(), loginWaitMs, this.#options.clock);
  }

  /** Whether this is still the administrator's account as its file has it. Never rejects. */
  async isFileValid({ user, password }: InternalAccount): Promise<boolean> {
    await this.refresh();
    const { administrator } = this.known.admitted;
    return administrator?.user === user && administrator.password === password;
  }

  /** Calls back whenever the valid or the admitted accounts of `known` have changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  filesChanged(): void {
    void this.#update(() => this.known.checkFiles());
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
            .run(() => this.#review())
            .catch((thrown: unknown) => {
              endOnAssertion(thrown);
              // The status explains why no primary answers, and the next poll asks again.
              if (raft?.status.role !== 'leader' || !watch.writes.arePossible) this.#check.forget();
              this.#seenIndex = null;
            }),
        isUrgent: () => this.#mayHaveChanged(raft) || this.consumers.listed.length > 0,
      }),
    ];
    const stopHurry = clock.every(firstAnswerMs, () => {
      if (this.known.isConfirmed) stopHurry();
      else void this.#askSoon();
    });
    return () => {
      stopHurry();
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

  /** Callers share one question, which begins after their call. Never rejects. */
  #askSoon(): Promise<void> {
    this.#nextRefresh ??= this.#refreshing.then(() => {
      this.#nextRefresh = null;
      this.#refreshing = this.#ask([]).then(() => undefined, endOnAssertion);
      return this.#refreshing;
    });
    return this.#nextRefresh;
  }

  async #ask(identities: readonly ConsumerIdentity[]): Promise<AccessReport> {
    const leader = this.leader();
    assert(this.#access !== null, 'a leader is known only after the start');
    this.#askedCount += 1;
    const number = this.#askedCount;
    let report: AccessReport | undefined;
    try {
      report = await requestAccess(leader, identities, this.#access);
      return report;
    } finally {
      // A late answer to an earlier question must not bring back a password.
      if (number > this.#newest.number) {
        const answer = report;
        this.#newest = { number, isAnswered: answer !== undefined };
        if (answer !== undefined) void this.#update(() => this.known.take(answer));
      }
      await this.#updates;
    }
  }

  async #review(): Promise<void> {
    await this.consumers.review(async (identities) => (await this.#ask(identities)).accounts);
    await this.known.store();
  }

  /** Runs one change of `known` at a time. Never rejects. */
  #update(change: () => Promise<void>): Promise<void> {
    const accounts = (): unknown => [this.known.valid, this.known.admitted];
    const update = async (): Promise<void> => {
      const before = accounts();
      await change();
      if (isDeepStrictEqual(before, accounts())) return;
      for (const listener of this.#listeners) listener();
      this.#sweep();
    };
    this.#updates = this.#updates.then(update).catch(endOnAssertion);
    return this.#updates;
  }

  #sweep(): void {
    this.consumers.sweep(Object.values(this.known.admitted).filter((account) => account !== null));
  }
}

function newestLeaderOf(cluster: ClusterStatus): string | null {
  const views = reachedOf(cluster).filter(({ raft }) => raft.leaderId !== null);
  const [newest] = views.toSorted((one, other) => other.raft.term - one.raft.term);
  return newest?.raft.leaderId ?? null;
}
