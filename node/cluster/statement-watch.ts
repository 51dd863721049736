import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { Logger } from '../../base/logger.ts';
import { schedule } from '../../base/scheduler.ts';
import { withinDeadline } from '../../base/within-deadline.ts';
import type { Rejection } from '../../mysql-bridge/replication/intake/intake-review.ts';
import type { MySqlServer } from '../../mysql-bridge/server/mysql-server.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { StatementCrashEvent } from '../../proxy/options.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import { BinlogWriters } from './binlog-writers.ts';
import { DeadlyStatements } from './deadly-statements.ts';
import type { Peers } from './peers.ts';
import type { StatementRequest, SuspectStatement } from './status/suspect-statement.ts';

/**
 * A statement that was cut off this shortly before MySQL's exit was noticed counts for the crash.
 */
const beforeMs = 5000;
/** Sessions may report their statements for this long after the crash. */
const afterMs = 1000;
/** Reports that arrive within this time are broadcast together. */
const gatherMs = 5;
/** A disk that hangs must not hide the suspects from the next leader. */
const reportMsMax = scaledDeadline(100);
const cutsMax = 10_000;
/** All commits wait while the session of a rejected statement reports it. */
const rejectMsMax = scaledDeadline(1000);

interface CutStatement {
  readonly digest: string;
  readonly connectionId: number | null;
  readonly atMs: number;
}

interface Death {
  readonly diedMs: number;
  /** The connection that crashed the server; null if it is unknown. */
  readonly culprit: number | null;
}

export interface StatementWatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly server: Pick<MySqlServer, 'crashedConnection' | 'onCrash'>;
  /** The proxy's sessions report and refuse statements. */
  readonly proxy: Pick<NodeProxy, 'setSuspects' | 'awaitWorkers' | 'announceKill'>;
  /** Suspects go to all other nodes, because a client may retry on any of them. */
  readonly peers: Pick<Peers, 'broadcastStatements' | 'suspectsOf'>;
  /** Whether this node has given up its server, and waits for the process to end. */
  readonly isFencing: () => boolean;
}

/**
 * Finds the statements that were running when this node's MySQL crashed, and refuses those that
 * were running at two crashes in the cluster. If MySQL's crash report names a connection, only its
 * statement counts. A statement that this node has had to roll back is refused at once.
 *
 * A leader whose MySQL crashes hands over before it knows what was running, so its report may reach
 * the successor too late. The successor therefore asks for it before it serves.
 */
export class StatementWatch {
  readonly #options: StatementWatchOptions;
  readonly #deadly = new DeadlyStatements();
  readonly #writers = new BinlogWriters();
  #cuts: CutStatement[] = [];
  readonly #stops: readonly (() => void)[];
  /** Deaths of this node's server for which sessions may still report their statements. */
  #openDeaths = 0;
  /** The leader that this node followed at the last change of Raft's status. */
  #followed: string | null = null;
  #inherited: Promise<void> = Promise.resolve();

  constructor(options: StatementWatchOptions) {
    this.#options = options;
    const expiry = schedule(options, 'refusedStatements', {
      run: () => {
        if (this.#deadly.all.length > 0 || !this.#writers.isEmpty) this.#merge([]);
      },
    });
    this.#stops = [options.server.onCrash(() => void this.#serverDied()), () => void expiry.stop()];
  }

  /** The statements that are refused now. */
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
  observeRaft({ role, leaderId }: Pick<RaftStatus, 'role' | 'leaderId'>): void {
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

  /** Receives a report from a session of this node. */
  receive({ kind, digest, connectionId = null }: StatementCrashEvent): void {
    if (kind === 'ended') {
      this.#allowEverywhere(digest);
      return;
    }
    const atMs = this.#options.clock.monotonicMs();
    if (this.#writers.cutOff(digest, connectionId, atMs)) {
      this.#options.logger.warn('statement-wrote-on-replica', { digest });
      this.#publish();
    }
    if (this.#cuts.length < cutsMax) this.#cuts.push({ digest, connectionId, atMs });
  }

  /**
   * Tells the client, and has all nodes refuse its command before the server is given up. Never
   * rejects.
   */
  async rejected(rejection: Rejection): Promise<void> {
    const { clock, peers, proxy } = this.#options;
    const { connectionId, reason, event } = rejection;
    const sinceMs = clock.monotonicMs();
    // The session ends, and reports its statement as cut off.
    const announced = proxy.announceKill(connectionId, { rejection: reason });
    await withinDeadline(announced, rejectMsMax, clock);
    const cut = this.#cuts.find((one) => one.connectionId === connectionId && one.atMs >= sinceMs);
    const digest = event === null ? cut?.digest : eventDigest(event);
    if (digest === undefined) return;
    this.#deadly.rejected(digest, rejection, clock.wallMs());
    this.#publish();
    const suspects = this.#deadly.all.filter((suspect) => suspect.digest === digest);
    peers.broadcastStatements({ kind: 'suspects', suspects });
  }

  /** The scheduled events that the next primary must disable. It then removes each from here. */
  readonly rejectedEvents = {
    has: (name: string): boolean => this.refused.some(({ digest }) => digest === eventDigest(name)),
    delete: (name: string): void => {
      if (this.rejectedEvents.has(name)) this.#allowEverywhere(eventDigest(name));
    },
  };

  /** This connection has written to the binlog of the read-only server, which is now restarted. */
  wroteOnReplica(connectionId: number): void {
    this.#writers.wrote(connectionId, this.#options.clock.monotonicMs());
  }

  /**
   * Broadcasts the known suspects at once and the rest as they arrive, because the next leader may
   * serve within a fraction of a second.
   */
  async #serverDied(): Promise<void> {
    const { clock } = this.#options;
    const diedMs = clock.monotonicMs();
    this.#openDeaths += 1;
    const death = { diedMs, culprit: await this.#culprit() };
    let blamed = this.#blame(death, new Set());
    while (clock.monotonicMs() - diedMs < afterMs) {
      await clock.delay(gatherMs);
      blamed = blamed.union(this.#blame(death, blamed));
    }
    this.#openDeaths -= 1;
  }

  async #culprit(): Promise<number | null> {
    const { clock, server } = this.#options;
    if (server.crashedConnection === undefined) return null;
    const read = server.crashedConnection().catch(() => null);
    const isRead = await withinDeadline(
      read.then(() => undefined),
      reportMsMax,
      clock,
    );
    return isRead ? await read : null;
  }

  /** Counts the crash for each statement that it cut off, except those in `already`. */
  #blame({ diedMs, culprit }: Death, already: ReadonlySet<string>): ReadonlySet<string> {
    const { clock, logger, peers } = this.#options;
    const near = this.#cuts
      .filter(({ atMs }) => atMs >= diedMs - beforeMs)
      .filter(({ connectionId }) => culprit === null || connectionId === culprit);
    this.#cuts = [];
    const digests = new Set(near.map(({ digest }) => digest).filter((one) => !already.has(one)));
    if (digests.size === 0) return digests;
    this.#deadly.died([...digests], clock.wallMs());
    const suspects = this.#deadly.all.filter(({ digest }) => digests.has(digest));
    this.#publish();
    peers.broadcastStatements({ kind: 'suspects', suspects });
    logger.warn('server-died-with', { statements: suspects.slice(0, 20) });
    return digests;
  }

  /** Applies a report from another node or an operator. */
  take(request: StatementRequest): void {
    if (request.kind === 'allow') this.#clear(request.digest);
    else this.#merge(request.suspects);
  }

  #allowEverywhere(digest: string): void {
    this.#clear(digest);
    this.#options.peers.broadcastStatements({ kind: 'allow', digest });
  }

  #clear(digest: string): void {
    const wasWriter = this.#writers.allow(digest);
    if (this.#deadly.clear(digest) || wasWriter) this.#publish();
  }

  #merge(suspects: readonly SuspectStatement[]): void {
    this.#deadly.merge(suspects, this.#options.clock.wallMs());
    this.#publish();
  }

  #publish(): void {
    const refused = new Set(this.refused.map(({ digest }) => digest));
    const { clock, proxy } = this.#options;
    const writers = this.#writers.refused(clock.monotonicMs());
    proxy.setSuspects([
      ...this.#deadly.all.map(({ digest, rejection }) => ({
        digest,
        rejection,
        isRefused: refused.has(digest),
      })),
      ...writers.map((digest) => ({ digest, isRefused: true, writesOnReplica: true })),
    ]);
  }
}

/** No statement has this digest. */
function eventDigest(quotedName: string): string {
  return `event ${quotedName}`;
}
