import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { RoleState } from '../../replication/role/core/role-types.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { CompareError } from '../repair/compare-error.ts';
import { hasPrimaryData } from '../repair/core/primary-roles.ts';
import { announceKept } from './announce-kept.ts';
import { awaitWriters } from './await-writers.ts';
import { hashChosenRows } from './chosen-rows.ts';
import {
  type CheckTicket,
  type CompareAnswers,
  type CompareName,
  type CompareReply,
  type CompareRequest,
  compareMethod,
  compareRevision,
  type LogPoint,
} from './compare-protocol.ts';
import { CompareSession } from './compare-session.ts';
import { EntryZones } from './entry-zones.ts';
import type { PausableFeed } from './pausable-feed.ts';
import { readPage } from './row-pages.ts';
import { checkTablePages } from './table-pages.ts';
import type { TablespaceAges } from './tablespace-ages.ts';

/** The primary's intake, which can delay commits by withholding their acks. */
export interface AckHold {
  /** Withholds all acks until the returned function is called. */
  holdAcks(): () => void;
  /** Whether InnoDB has committed every acked transaction. */
  hasCommittedAcked(executed: GtidSet): boolean;
}

export interface ComparerParts {
  readonly node: string;
  readonly clock: Clock;
  readonly feed: PausableFeed;
  readonly ages: TablespaceAges;
  readonly raft: { readonly status: { readonly commitIndex: LogIndex } };
  readonly ledger: {
    caughtUpTo(index: LogIndex): Promise<void>;
    indexOfApplied(executed: GtidSet): Promise<LogIndex>;
  };
  role(): RoleState['kind'];
  intake(): AckHold | null;
  connect(): SqlConnection;
  ticket(): CheckTicket | undefined;
  kept(): readonly string[];
  prepare(request: CompareRequest<'prepare'>['with']): Promise<CompareAnswers['prepare']>;
  changed(request: CompareRequest<'changed'>['with']): Promise<CompareAnswers['changed']>;
  onFlush(): void;
  onDamage(damage: string): void;
  onRecord(record: unknown): Promise<void>;
  /** Throws CompareError. */
  onRepair(request: CompareRequest<'repair'>): Promise<CompareAnswers['repair']>;
  repairProgress(): number;
  /** The present comparison has ended, and so must its repair. */
  onEnd(): void;
  /** These handle the requests that follow a comparison. They throw CompareError. */
  onOutvoted(names: readonly string[]): Promise<void>;
  onVerified(request: CompareRequest<'verified'>['with']): void;
  onChecked(request: CompareRequest<'checked'>['with']): Promise<void>;
  onDiffers(request: CompareRequest<'differs'>['with']): Promise<void>;
  onDisputed(request: CompareRequest<'disputed'>['with']): Promise<void>;
  onReseed(request: CompareRequest<'reseed'>['with']): Promise<void>;
}

/**
 * A comparison ends after this long without a request, so that no view outlives its coordinator.
 */
const idleMsMax = scaledDeadline(30_000);
/** See `isYielding` of the request `begin`. */
const yieldMs = scaledDeadline(2000);
/** How long the applier may take to reach the requested GTIDs. */
const applyMsMax = scaledDeadline(4_000);
/**
 * Commits wait at most this long for the primary's view to open. After a failed attempt they run
 * freely for `ackPauseMs`.
 */
const ackHoldMs = 50;
const ackPauseMs = 100;
const ackAttempts = 20;
/** A switchover pauses commits anyway, and must be possible on a primary that is overloaded. */
const urgentAckHoldMs = scaledDeadline(500);

interface Comparison {
  readonly id: string;
  readonly isBackground: boolean;
  readonly isYielding: boolean;
  readonly isUrgent: boolean;
  readonly verifier: string | undefined;
  readonly session: CompareSession;
}

/**
 * Serves this node's side of comparisons, one at a time. It opens a read view at an exact log
 * index. On a follower it pauses the feed at that index. On a primary it withholds acks for a few
 * milliseconds, so that nothing commits while the view opens.
 */
export class Comparer {
  readonly #parts: ComparerParts;
  readonly #entryZones: EntryZones;
  #current: Comparison | null = null;
  #catchUpSteps = 0;
  /** Since when the present comparison has had no work for this node; Infinity while it has. */
  #unusedSinceMs = Infinity;
  #stopIdleTimer: () => void = () => undefined;

  constructor(parts: ComparerParts) {
    this.#parts = parts;
    this.#entryZones = new EntryZones(parts);
  }

  /** Returns an expected failure as a reply, instead of rejecting. */
  async reply(request: CompareRequest): Promise<CompareReply> {
    // A new primary that keeps asking must not keep the comparison of a dead one alive.
    const isOfCurrent = (): boolean => this.#current?.id === request.session;
    // The sender goes on asking while it waits, so its silence counts at any time.
    if (isOfCurrent()) this.#armIdleTimer();
    const isWork = request.name !== 'progress';
    if (isOfCurrent() && isWork) this.#unusedSinceMs = Infinity;
    try {
      return { answer: await this.#answer(request) };
    } catch (thrown) {
      if (!(thrown instanceof CompareError)) throw thrown;
      return { fault: { kind: thrown.kind, message: thrown.message } };
    } finally {
      if (isOfCurrent()) this.#armIdleTimer();
      if (isOfCurrent() && isWork) this.#unusedSinceMs = this.#parts.clock.monotonicMs();
    }
  }

  close(): void {
    this.#entryZones.close();
    this.#end();
  }

  async #answer(request: CompareRequest): Promise<CompareAnswers[CompareName]> {
    switch (request.name) {
      case 'begin':
        return await this.#begin(request.session, request.with);
      case 'rebuild':
        return await this.#rebuild(request.with.names);
      case 'repair':
        return await this.#parts.onRepair(request);
      case 'changed':
        return await this.#parts.changed(request.with);
      case 'entryZone':
        return await this.#entryZones.answer(request.with);
      case 'verified':
        this.#parts.onVerified(request.with);
        return {};
      case 'checked':
        await this.#parts.onChecked(request.with);
        return {};
      case 'differs':
        await this.#parts.onDiffers(request.with);
        return {};
      case 'disputed':
        await this.#parts.onDisputed(request.with);
        return {};
      case 'prepare':
        return await this.#parts.prepare(request.with);
      case 'flush':
        this.#parts.onFlush();
        return {};
      case 'kept':
        await announceKept(request.with.tables, this.#parts);
        return {};
      case 'record':
        await this.#parts.onRecord(request.with.record);
        return {};
      case 'reseed':
        await this.#parts.onReseed(request.with);
        return {};
      default:
        return await this.#answerInSession(request);
    }
  }

  async #answerInSession(request: CompareRequest): Promise<CompareAnswers[CompareName]> {
    const { session } = this.#comparison(request.session);
    switch (request.name) {
      case 'progress':
        return { work: session.progress + this.#catchUpSteps + this.#parts.repairProgress() };
      case 'hold':
        return { gtids: this.#parts.feed.hold().toString() };
      case 'lead':
        return await this.#lead(session, request.with);
      case 'view':
        return await this.#view(session);
      case 'join':
        return await this.#join(session, request.with);
      case 'objects':
        return { objects: await this.#objects(session, request.with) };
      case 'nextKey': {
        const { table, after: from, rows, keyTypes } = request.with;
        return await session.nextKey(table, from, rows, keyTypes);
      }
      case 'chosenRows':
        return await session.reading(request.with.table, (ask, plan) =>
          hashChosenRows(ask, plan, request.with),
        );
      case 'sample':
        return await session.sample(request.with);
      case 'rows': {
        const { table, range, offset } = request.with;
        return await session.reading(table, (ask, plan) => readPage(ask, plan, { range, offset }));
      }
      case 'hash':
        return await session.hash(request.with.table, request.with.range, request.with.isLatest);
      case 'awaitWriters':
        await session.current((ask) => awaitWriters(ask, request.with.table, this.#parts.clock));
        return {};
      case 'pages':
        return await this.#pages(session, request.with);
      case 'indexes':
        return { reads: await session.indexReads(request.with) };
      case 'end':
        this.#end();
        return {};
      default:
        throw new CompareError('unreachable', `${this.#parts.node} does not support that request`);
    }
  }

  /** An operator's comparison preempts a background one, and a round its own predecessor. */
  #isFreeFor({ isBackground, isUrgent, verifier }: CompareRequest<'begin'>['with']): boolean {
    const current = this.#current;
    if (current === null || (current.isBackground && !isBackground)) return true;
    if (verifier !== undefined && current.verifier === verifier) return true;
    const isUnused = this.#parts.clock.monotonicMs() - this.#unusedSinceMs >= yieldMs;
    return current.isYielding && (isUrgent || isUnused);
  }

  async #begin(
    id: string,
    request: CompareRequest<'begin'>['with'],
  ): Promise<CompareAnswers['begin']> {
    const { isBackground, method, isYielding = false, isUrgent = false, verifier } = request;
    if (method !== compareMethod) {
      throw new CompareError('never', `${this.#parts.node} runs another version of binraft`);
    }
    const role = this.#role();
    if (this.#current?.id !== id && !this.#isFreeFor(request)) {
      throw new CompareError('busy', `${this.#parts.node} is being compared by somebody else`);
    }
    this.#end();
    const { clock, connect, feed } = this.#parts;
    const session = new CompareSession(connect, clock);
    this.#current = { id, isBackground, isYielding, isUrgent, verifier, session };
    this.#unusedSinceMs = Infinity;
    try {
      await session.open();
      // Catch up first, so that no replica is paused while another one lags far behind.
      if (role === 'replica') await this.#catchUp(session, feed.committed, !isBackground);
      return {
        role,
        method,
        revision: compareRevision,
        serverUuid: session.serverUuid,
        ticket: isBackground ? undefined : this.#parts.ticket(),
        kept: this.#parts.kept(),
      };
    } catch (thrown) {
      // Another comparison may have taken its place meanwhile.
      if (this.#current?.session === session) this.#end();
      throw thrown;
    }
  }

  /**
   * Only an operator's comparison waits for a slow replica, because it blocks all other
   * comparisons.
   */
  async #catchUp(session: CompareSession, gtids: GtidSet, isPatient: boolean): Promise<void> {
    if (!isPatient) return await this.#apply(session, gtids);
    let before = await session.executed();
    while (!(await session.waitForExecuted(gtids, applyMsMax))) {
      const executed = await session.executed();
      if (executed.equals(before)) throw this.#lagError();
      before = executed;
      this.#catchUpSteps += 1;
    }
  }

  async #objects(
    session: CompareSession,
    request: CompareRequest<'objects'>['with'],
  ): Promise<CompareAnswers['objects']['objects']> {
    const { wanted, mentions, isListOnly, statementsAfter, updatesInventory } = request;
    if (updatesInventory) await session.current((ask) => this.#parts.ages.updateInventory(ask));
    const all = await session[isListOnly ? 'list' : 'definitions'](wanted, mentions);
    const objects = all.filter(({ kind }) => request.hasLibraries || kind !== 'library');
    if (isListOnly || statementsAfter === undefined) return objects;
    return await session.withRewritten(objects, statementsAfter, this.#parts.ages);
  }

  async #pages(
    session: CompareSession,
    request: CompareRequest<'pages'>['with'],
  ): Promise<CompareAnswers['pages']> {
    const answer = await session.current((ask) => checkTablePages(ask, request, this.#parts.clock));
    if (answer.damage !== undefined) this.#parts.onDamage(answer.damage);
    return answer;
  }

  async #lead(
    session: CompareSession,
    { behind }: CompareRequest<'lead'>['with'],
  ): Promise<LogPoint> {
    const { ledger, raft, clock } = this.#parts;
    const fed = new GtidSet();
    for (const text of behind) fed.addAll(GtidSet.parse(text));
    await this.#apply(session, fed);
    for (let attempt = 0; attempt < ackAttempts; attempt += 1) {
      const gtids = await this.#openQuietly(session);
      if (gtids !== null) {
        if (this.#role() !== 'primary') break;
        await ledger.caughtUpTo(raft.status.commitIndex);
        return { gtids: gtids.toString(), index: await ledger.indexOfApplied(gtids) };
      }
      await clock.delay(ackPauseMs);
    }
    throw new CompareError(
      'moment',
      `${this.#parts.node} found no pause between commits to begin the comparison`,
    );
  }

  /**
   * Opens the primary's view and returns its exact GTID set, or null after a timeout. InnoDB
   * commits a transaction shortly before its GTID appears in `gtid_executed`. The two agree once
   * acks are withheld and every acked GTID has appeared.
   */
  async #openQuietly(session: CompareSession): Promise<GtidSet | null> {
    const { clock } = this.#parts;
    const intake = this.#parts.intake();
    if (intake === null || this.#role() !== 'primary') {
      throw new CompareError('moment', `${this.#parts.node} is no longer the primary`);
    }
    const release = intake.holdAcks();
    const holdMs = this.#current?.isUrgent ? urgentAckHoldMs : ackHoldMs;
    const stopTimer = after(clock, holdMs, release);
    const endsMs = clock.monotonicMs() + holdMs;
    try {
      while (clock.monotonicMs() < endsMs) {
        const executed = await session.executed();
        if (!intake.hasCommittedAcked(executed)) continue;
        await session.openView();
        const isStill = (await session.executed()).equals(executed);
        return isStill && clock.monotonicMs() < endsMs ? executed : null;
      }
      return null;
    } finally {
      stopTimer();
      release();
    }
  }

  async #view(session: CompareSession): Promise<LogPoint> {
    const { feed, ledger } = this.#parts;
    const fed = feed.hold().clone();
    await this.#join(session, { gtids: fed.toString(), index: feed.ledgerIndex });
    return { gtids: fed.toString(), index: await ledger.indexOfApplied(fed) };
  }

  async #join(
    session: CompareSession,
    { gtids, index, isPinned }: Omit<CompareRequest<'join'>['with'], 'rowFormat'>,
  ): Promise<Record<string, never>> {
    const { feed, node } = this.#parts;
    const wanted = GtidSet.parse(gtids);
    try {
      feed.advanceTo(index);
      await this.#apply(session, wanted);
      const before = await session.executed();
      await session.openView();
      const isThere = before.equals(wanted) && (await session.executed()).equals(wanted);
      if (!isThere)
        throw new CompareError(
          'moment',
          `${node} applied further transactions before the comparison could begin`,
        );
      if (isPinned && this.#current?.session === session) feed.pin();
      return {};
    } finally {
      if (!feed.isPinned) feed.release();
    }
  }

  async #apply(session: CompareSession, gtids: GtidSet): Promise<void> {
    if (!(await session.waitForExecuted(gtids, applyMsMax))) throw this.#lagError();
  }

  #lagError(): CompareError {
    const message = `${this.#parts.node} is behind: its server did not apply the log within ${applyMsMax / 1000} s`;
    return new CompareError('moment', message);
  }

  async #rebuild(names: readonly string[]): Promise<Record<string, never>> {
    const { node } = this.#parts;
    if (this.#role() !== 'replica')
      throw new CompareError('moment', `${node} is no longer a replica`);
    await this.#parts.onOutvoted(names);
    this.#end();
    return {};
  }

  #role(): 'primary' | 'replica' {
    const role = this.#parts.role();
    if (role === 'replica') return role;
    if (hasPrimaryData(role)) return 'primary';
    throw new CompareError('moment', `the MySQL server of ${this.#parts.node} is ${role}`);
  }

  #comparison(id: string): Comparison {
    const current = this.#current;
    if (current?.id === id) return current;
    throw new CompareError('moment', `${this.#parts.node} has no such comparison any more`);
  }

  #armIdleTimer(): void {
    this.#stopIdleTimer();
    this.#stopIdleTimer = after(this.#parts.clock, idleMsMax, () => this.#end());
  }

  #end(): void {
    this.#stopIdleTimer();
    this.#parts.onEnd();
    this.#parts.feed.release();
    this.#current?.session.close();
    this.#current = null;
  }
}
