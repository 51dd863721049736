import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { MySqlServer } from '../mysql-bridge/replication/server/mysql-server.ts';
import type { NodeProxy } from '../proxy/index.ts';
import type { StatementNews } from '../proxy/options.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import { DeadlyStatements } from './deadly-statements.ts';
import type { Peers } from './peers.ts';
import type { StatementRequest, SuspectStatement } from './status/statement-news.ts';

/** What sessions lost so shortly before a server was seen to end, they lost by it. */
const beforeMs = 5000;
/** So long the last of them may take to say so. */
const afterMs = 1000;
/** Those that say so together are told together. */
const gatherMs = 5;
const cutsMax = 10_000;
const expiryMs = 10_000;

export interface StatementWatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly server: Pick<MySqlServer, 'onCrash'>;
  /** Its sessions watch and refuse statements. */
  readonly proxy: Pick<NodeProxy, 'setSuspects' | 'awaitWorkers'>;
  /** Tells all other nodes: the statement may come to any of them next. */
  readonly peers: Pick<Peers, 'tellStatements' | 'suspectsOf'>;
  /** Whether this node has given up its server, and waits for the process to end. */
  readonly isFencing: () => boolean;
}

/**
 * Finds which statements ran when this node's server died, and keeps those that did so twice in the
 * cluster from the next server.
 *
 * A leader whose server dies hands over at once, before it knows what ran there, so its news may
 * reach the successor too late. The successor therefore asks it, and serves only after the answer.
 */
export class StatementWatch {
  readonly #options: StatementWatchOptions;
  readonly #deadly = new DeadlyStatements();
  #cuts: { readonly digest: string; readonly atMs: number }[] = [];
  readonly #stops: readonly (() => void)[];
  /** Deaths of this node's server for which sessions may still report their statements. */
  #openDeaths = 0;
  /** The leader that this node followed at the last change of Raft's status. */
  #followed: string | null = null;
  #inherited: Promise<void> = Promise.resolve();

  constructor(options: StatementWatchOptions) {
    this.#options = options;
    this.#stops = [
      options.server.onCrash(() => void this.#serverDied()),
      // A refusal ends without anybody saying so.
      options.clock.every(expiryMs, () => {
        if (this.#deadly.all.length > 0) this.#merge([]);
      }),
    ];
  }

  /** Those that do not pass now. */
  get refused(): readonly SuspectStatement[] {
    return this.#deadly.refused(this.#options.clock.wallMs());
  }

  close(): void {
    for (const stop of this.#stops) stop();
  }

  /** Settles when the leader that handed over to this node has answered, or failed to. */
  get inherited(): Promise<void> {
    return this.#inherited;
  }

  /**
   * Only a hand-over makes a follower campaign without a pre-vote, and shows that the leader was
   * alive a moment ago. To wait for a leader that has fallen silent would prolong the failover.
   */
  noteRaft({ role, leaderId }: Pick<RaftStatus, 'role' | 'leaderId'>): void {
    const predecessor = this.#followed;
    this.#followed = role === 'follower' ? leaderId : null;
    if (predecessor === null || (role !== 'candidate' && role !== 'leader')) return;
    this.#inherited = this.#options.peers.suspectsOf(predecessor).then((suspects) => {
      if (suspects.length > 0) this.#merge(suspects);
    });
  }

  /** All suspects, once a death of this node's server that is under way has been counted. */
  async suspects(): Promise<readonly SuspectStatement[]> {
    const { clock, proxy, isFencing } = this.#options;
    const endMs = clock.monotonicMs() + afterMs;
    // Workers answer in order: by now they have reported what the closing of the gate has cut off.
    await proxy.awaitWorkers();
    const isCounting = (): boolean =>
      this.#cuts.length > 0 && (isFencing() || this.#openDeaths > 0);
    while (isCounting() && clock.monotonicMs() < endMs) await clock.delay(gatherMs);
    return this.#deadly.all;
  }

  /** What a session of this node tells. */
  hear({ kind, digest }: StatementNews): void {
    if (kind === 'ended') {
      this.#clear(digest);
      this.#options.peers.tellStatements({ kind: 'allow', digest });
      return;
    }
    if (this.#cuts.length >= cutsMax) return;
    this.#cuts.push({ digest, atMs: this.#options.clock.monotonicMs() });
  }

  /**
   * The next leader may serve within a fraction of a second: what is known is told at once, and the
   * rest as it comes.
   */
  async #serverDied(): Promise<void> {
    const { clock } = this.#options;
    const diedMs = clock.monotonicMs();
    this.#openDeaths += 1;
    let blamed = this.#blame(diedMs, new Set());
    while (clock.monotonicMs() - diedMs < afterMs) {
      await clock.delay(gatherMs);
      blamed = blamed.union(this.#blame(diedMs, blamed));
    }
    this.#openDeaths -= 1;
  }

  /**
   * Counts one death for each statement that was cut by it, but for those that it was counted for
   * already.
   */
  #blame(diedMs: number, already: ReadonlySet<string>): ReadonlySet<string> {
    const { clock, logger, peers } = this.#options;
    const near = this.#cuts.filter(({ atMs }) => atMs >= diedMs - beforeMs);
    this.#cuts = [];
    const digests = new Set(near.map(({ digest }) => digest).filter((one) => !already.has(one)));
    if (digests.size === 0) return digests;
    this.#deadly.died([...digests], clock.wallMs());
    const suspects = this.#deadly.all.filter(({ digest }) => digests.has(digest));
    this.#publish();
    peers.tellStatements({ kind: 'suspects', suspects });
    logger.warn('server-died-with', { statements: suspects.slice(0, 20) });
    return digests;
  }

  /** What another node, or an operator, says. */
  take(request: StatementRequest): void {
    if (request.kind === 'allow') this.#clear(request.digest);
    else this.#merge(request.suspects);
  }

  #clear(digest: string): void {
    if (this.#deadly.clear(digest)) this.#publish();
  }

  #merge(suspects: readonly SuspectStatement[]): void {
    this.#deadly.merge(suspects, this.#options.clock.wallMs());
    this.#publish();
  }

  #publish(): void {
    const refused = new Set(this.refused.map(({ digest }) => digest));
    this.#options.proxy.setSuspects(
      this.#deadly.all.map(({ digest }) => ({ digest, isRefused: refused.has(digest) })),
    );
  }
}
