import { assertNever } from '../../base/assert.ts';
import { AccountShare } from '../account-share.ts';
import type { AdmissionEvent, AdmissionRequest, SharedAccount } from '../admission-messages.ts';
import { AccountQueue, type HeldSession } from './account-queue.ts';
import type { MainRequests } from './main-requests.ts';

export interface WorkerAdmissionOptions {
  readonly worker: number;
  /** Whether the main thread has a server whose accounts can have settings. */
  readonly hasServer: boolean;
  readonly main: MainRequests;
  readonly post: (request: AdmissionRequest) => void;
  /** The monotonic clock, exact at each call. */
  readonly readNowMs: () => number;
  /** Whether the running command of this connection has committed something. */
  readonly hasCommitted: (connectionId: number) => boolean;
}

/** The state of admission control that all sessions of one worker share. */
export class WorkerAdmission {
  readonly readNowMs: () => number;
  readonly hasCommitted: (connectionId: number) => boolean;
  readonly #options: WorkerAdmissionOptions;
  #accounts = new Map<string, AccountQueue>();
  /** The sessions that have waited for the replica since the main thread was asked to refresh. */
  #stale = new Set<HeldSession>();
  #isRefreshAsked = false;
  /** By user: the sum of the shares of all commits in a drill, less the commits that were cut. */
  readonly #cutsDue = new Map<string, number>();

  constructor(options: WorkerAdmissionOptions) {
    this.#options = options;
    this.readNowMs = options.readNowMs;
    this.hasCommitted = options.hasCommitted;
  }

  /** Undefined for an account without settings. */
  accountOf(user: string): AccountQueue | undefined {
    return this.#accounts.size === 0 ? undefined : this.#accounts.get(user);
  }

  /** Calls back once this worker has the settings that the server has now. */
  readSettings(onDone: () => void): void {
    if (!this.#options.hasServer) onDone();
    else void this.#options.main.ask('readSettings', null).then(onDone);
  }

  killQuery(connectionId: number, onDone: () => void): void {
    void this.#options.main.ask('killQuery', connectionId).then(onDone);
  }

  /** Retries the session when the replica is fresher. One request serves all that wait. */
  awaitFreshness(session: HeldSession): void {
    this.#stale.add(session);
    if (this.#isRefreshAsked) return;
    this.#isRefreshAsked = true;
    this.#options.post({ kind: 'refresh' });
  }

  forget(session: HeldSession): void {
    this.#stale.delete(session);
  }

  /** Counts a commit in a drill, and returns true for `share` of them, evenly spread. */
  isCutDue(user: string, share: number): boolean {
    const due = (this.#cutsDue.get(user) ?? 0) + share;
    const isDue = due >= 1 - Number.EPSILON;
    this.#cutsDue.set(user, isDue ? due - 1 : due);
    return isDue;
  }

  receive(event: AdmissionEvent): void {
    switch (event.kind) {
      case 'accounts':
        this.#accounts = new Map(event.accounts.map((each) => [each.user, this.#queueOf(each)]));
        this.#cutsDue.clear();
        break;
      case 'fresher':
        this.#retryStale();
        break;
      case 'slot-offered':
        this.#accounts.get(event.user)?.offerSlot();
        break;
      default:
        assertNever(event);
    }
  }

  #queueOf({ user, settings, buffer }: SharedAccount): AccountQueue {
    const { post, worker } = this.#options;
    const offerTo = (next: number): void => post({ kind: 'offer-slot', user, worker: next });
    const queue =
      this.#accounts.get(user) ??
      new AccountQueue({ share: new AccountShare(buffer), worker, offerTo });
    queue.settings = settings;
    return queue;
  }

  #retryStale(): void {
    const sessions = this.#stale;
    this.#stale = new Set();
    this.#isRefreshAsked = false;
    for (const session of sessions) session.retry();
  }
}
