import { assertNever } from '../../../base/assert.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { isCuredByCopy } from '../../replication/role/core/applier-errors.ts';
import type { ReplicationStop } from '../../replication/role/core/applier-policy.ts';
import { writableTerm } from '../../replication/role/core/role-machine.ts';
import type { RebuildCause, RoleState } from '../../replication/role/core/role-types.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { MySqlExit, RebuildMark } from '../../server/mysql-server.ts';
import { CompareError } from './compare-error.ts';
import type { RebuildStart } from './copy-source.ts';
import type { Symptom } from './core/damage-types.ts';
import { expectDeletable, expectReplaceable, type PresentData } from './core/deletion-rules.ts';
import { RepairMachine } from './core/repair-machine.ts';
import type {
  MarkFacts,
  RepairEffect,
  RepairFacts,
  RepairInput,
  ReseedRequest,
} from './core/repair-types.ts';
import { damageInErrorLog } from './core/server-exit.ts';
import { mayReseed } from './core/verdict.ts';
import { DamageWatch } from './damage-watch.ts';
import { keepMarkedData, UnfitDataError } from './keep-marked-data.ts';
import type { RepairParts } from './repair-parts.ts';
import { ReplayRecord } from './replay-record.ts';

const pollMs = 1000;
/** A primary that crashed has this long to come back before a replica with flawed data may lead. */
const leadPatienceMs = scaledDeadline(15_000);
const namesShownMax = 20;
const wholeLog: RebuildStart = { kind: 'ready', copy: null };

type CopyAtHand = RebuildStart | { readonly kind: 'wait'; readonly reason: null };

/** What repairs need of the bridge. */
export interface RepairedServer {
  state(): RoleState;
  appliedIndex(): number;
  /** The role machine then kills the server, and calls `Repairs.rebuild`. */
  markForRebuild(finding: RebuildCause): void;
  transfer(target: string): Promise<unknown>;
  setMayLead(mayLead: boolean): void;
}

/** The shell around the repair machine: gathers its inputs, and runs its effects. */
export class Repairs {
  readonly damageWatch: DamageWatch;
  readonly #parts: RepairParts;
  readonly #server: RepairedServer;
  readonly #machine = new RepairMachine({ leadPatienceMs });
  readonly #replay: ReplayRecord;
  readonly #closing = new AbortController();
  #isPolling = false;

  constructor(parts: RepairParts, server: RepairedServer) {
    this.#parts = parts;
    this.#server = server;
    this.#replay = new ReplayRecord(parts);
    this.damageWatch = new DamageWatch(parts, {
      isReplaying: () => this.#machine.state.kind === 'replaying',
      onDamage: (reason) => this.damaged(reason),
      onSymptom: (symptom) => this.#onSymptom(symptom),
    });
  }

  get current(): Pick<RepairMachine, 'stage' | 'status' | 'reseedRequest'> {
    return this.#machine;
  }

  async open(): Promise<void> {
    const { reseed, damage } = this.#parts.records?.saved.record ?? {};
    if (await this.#replay.open()) this.#machine.step({ kind: 'replaced' });
    if (reseed) this.#machine.step({ kind: 'found', cause: { kind: 'overruled', ...reseed } });
    if (damage) this.#machine.step({ kind: 'found', cause: { kind: 'damaged', reason: damage } });
    this.#publish();
    await this.damageWatch.open();
  }

  close(): void {
    this.damageWatch.close();
    this.#closing.abort(new Error('this node is stopping'));
  }

  /** See `ReplayRecord.covers`. */
  isReplayed(gtid: string): boolean {
    return this.#replay.covers(gtid);
  }

  async executed(executed: GtidSet): Promise<void> {
    if (await this.#replay.completes(executed)) this.#step({ kind: 'replayed' });
  }

  /** See the input `differs`. It starts no repair. */
  differs(isOutranked: boolean): void {
    this.#machine.step({ kind: 'differs', isOutranked });
    this.#server.setMayLead(this.#machine.status.mayLead);
  }

  /**
   * A replica that awaited a reseed makes its own result of a statement the right one. Copies of
   * the former primary have the other result, so no server may be built from them any more.
   */
  promoted(): void {
    const { copies, logger, raft } = this.#parts;
    const index = raft.status.commitIndex;
    if (this.#machine.reseedRequest !== null)
      copies
        ?.forbidReplay({ first: index, last: index })
        .catch((thrown) => logger.warn('verification-failed', { reason: messageOf(thrown) }));
    this.#step({ kind: 'promoted' });
  }

  /**
   * Reports a transaction that keeps failing, or null once it is applied or retried in another
   * form.
   */
  stuck(replicationStop: ReplicationStop | null): void {
    if (replicationStop === null) {
      this.#step({ kind: 'gone', cause: 'stuck' });
      return;
    }
    const cause = {
      kind: 'stuck',
      replicationStop,
      isCuredByCopy: isCuredByCopy(replicationStop),
    } as const;
    this.#step({ kind: 'found', cause });
  }

  /** Reports damaged pages, or null when a copy of the server had none. */
  damaged(reason: string | null): void {
    if (reason === null) {
      this.#step({ kind: 'gone', cause: 'damaged' });
      return;
    }
    this.#parts.logger.error('pages-damaged', { reason });
    this.#step({ kind: 'found', cause: { kind: 'damaged', reason } });
  }

  /** Reports the end of a server process, and returns why it has ended. */
  exited(exit: MySqlExit): string {
    const damage = damageInErrorLog(exit.lastErrors);
    if (damage !== null) this.damaged(damage);
    return this.damageWatch.exited(exit);
  }

  #onSymptom(symptom: Symptom | null): void {
    if (symptom !== null) this.#parts.logger.error('pages-damaged', { reason: symptom.reason });
    this.#step({ kind: 'symptom', symptom });
  }

  /** Rejects with CompareError if a rebuild has already failed to cure one of these objects. */
  async outvoted(names: readonly string[]): Promise<void> {
    const { clock, raft, records } = this.#parts;
    const earlier = await records?.rebuilds.earlierOf(names, clock.wallMs());
    if (this.#machine.status.cause === 'outvoted') return;
    if (earlier) {
      throw new CompareError(
        'never',
        `${raft.status.id} was rebuilt for ${earlier} before, and differs again`,
      );
    }
    const shown = names.slice(0, namesShownMax).join(', ');
    const reason = `it differs from the primary and from most nodes in ${shown}`;
    this.#step({ kind: 'found', cause: { kind: 'outvoted', reason, names } });
  }

  /**
   * Accepts the primary's request for a reseed. Rejects with CompareError if the request is
   * outdated, or a reseed has already failed.
   */
  async overruled(request: ReseedRequest): Promise<void> {
    const { primary, reason, fromIndex, isChosen = false } = request;
    const origin = await this.#parts.copies?.origin();
    const { id, leaderId } = this.#parts.raft.status;
    if (this.#server.state().kind !== 'replica' || leaderId !== primary)
      throw new CompareError('moment', `${id} is not a replica of ${primary} now`);
    if (!isChosen && origin?.takenBy === primary && origin.index >= fromIndex)
      throw new CompareError('never', 'its data is already a later copy of the primary');
    await this.#reseed({
      kind: 'reseed',
      request: { reason, fromIndex, isStuck: false, primary },
      trustedIndex: request.after,
      barrier: isChosen ? { first: fromIndex, last: fromIndex } : null,
    });
  }

  /** Begins to keep data that is marked for rebuild. Returns false if it is not marked. */
  keep(): boolean {
    if (this.#machine.status.marked === undefined) return false;
    this.#step({ kind: 'keep-asked' });
    return true;
  }

  /**
   * Replaces the data of a server that is marked for rebuild, once it has a copy, disk space and
   * its turn, unless an operator keeps it first. Rejects if the signal aborts, or no data directory
   * can be made.
   */
  async rebuild(signal: AbortSignal): Promise<void> {
    const { copies, logger, server } = this.#parts;
    const copy = await this.#untilReplaceable(signal);
    if (copy === 'kept') return;
    const mark = await server.rebuildMark();
    const present = await this.#presentData();
    signal.throwIfAborted();
    expectReplaceable(present, this.#hasTurn);
    await this.#replay.write('');
    // Data that is merely old, such as that of a new node, is not worth setting aside.
    if (mark?.isOutdated === true && copy?.movableFrom !== undefined && !this.#wasPrimary) {
      expectDeletable(present, null);
      await copies?.deleteData();
    }
    try {
      await server.rebuild(copy);
    } catch (thrown) {
      if (copy !== null && thrown instanceof SnapshotDamagedError) await copies?.discard(copy);
      throw thrown;
    }
    if (copy !== null) logger.warn('server-from-snapshot', { index: copy.manifest.index });
    this.#replay.replaced({ isFromSnapshot: copy !== null });
    this.#step({ kind: 'replaced' });
    this.damageWatch.replaced();
  }

  async #untilReplaceable(signal: AbortSignal): Promise<SnapshotCopy | 'kept' | null> {
    const { clock, copies, server } = this.#parts;
    let mark = await server.rebuildMark();
    this.#step({ kind: 'found', cause: { kind: 'condemned' } });
    if (mark?.isInCopies === true) await copies?.distrust(mark.atMs);
    for (;;) {
      const { start, facts } = await this.#factsWhenMarked(mark);
      const effects = this.#step({ kind: 'poll', facts });
      signal.throwIfAborted();
      for (const effect of effects) await this.#carryOut(effect, facts);
      if (this.#machine.status.cause !== 'condemned') return 'kept';
      if (start.kind === 'ready' && this.#hasTurn && facts.spaceFault === null) return start.copy;
      if (effects.length === 0) await clock.delay(pollMs, { signal });
      // An operator may have put back data that was set aside.
      mark = (await server.rebuildMark()) ?? mark;
    }
  }

  get #wasPrimary(): boolean {
    return (this.#parts.records?.saved.record.ledUpTo ?? null) !== null;
  }

  get #hasTurn(): boolean {
    return this.#machine.state.kind === 'rebuilding';
  }

  async #factsWhenMarked(
    mark: RebuildMark | null,
  ): Promise<{ readonly start: RebuildStart; readonly facts: RepairFacts }> {
    const { copies, otherServers } = this.#parts;
    const isOutdated = mark?.isOutdated === true;
    // The server is older than the log's start, so its rebuild need not wait for other nodes.
    const waitsForNone = isOutdated || this.#hasTurn;
    const others = waitsForNone ? [] : await otherServers();
    const start = (await copies?.replacementData(mark)) ?? wholeLog;
    const facts = {
      ...(await this.#facts(others, start)),
      isOutdated,
      mark: await this.#markFacts(mark),
    };
    // Whether data may be deleted to make space always depends on the other servers.
    if (!waitsForNone || facts.spaceFault === null) return { start, facts };
    return { start, facts: { ...facts, others: await otherServers() } };
  }

  async #markFacts(mark: RebuildMark | null): Promise<MarkFacts> {
    const { reason = 'it has no data directory', atMs = 0, wasPrimary = false } = mark ?? {};
    const replay = await this.#parts.server.replay().catch(() => null);
    return { reason, atMs, wasPrimary, isUnfinished: replay?.isComplete === false };
  }

  async #presentData(): Promise<PresentData> {
    const { server } = this.#parts;
    const mark = await server.rebuildMark();
    const isGivenUp = mark !== null || (await this.#markFacts(mark)).isUnfinished;
    return { isGivenUp, isServerRunning: server.pid !== null };
  }

  async #keepData(): Promise<void> {
    try {
      await keepMarkedData(this.#parts, this.#closing.signal);
      this.#step({ kind: 'kept' });
    } catch (thrown) {
      endOnAssertion(thrown);
      const reason = messageOf(thrown);
      this.#parts.logger.warn('marked-data-not-kept', { reason });
      this.#step({ kind: 'keep-failed', reason, isUnfit: thrown instanceof UnfitDataError });
    }
  }

  #step(input: RepairInput): readonly RepairEffect[] {
    const before = this.#machine.status.waitsFor;
    const effects = this.#machine.step(input);
    const reason = this.#machine.status.waitsFor;
    if (reason !== null && reason !== before) this.#parts.logger.warn('rebuild-waits', { reason });
    this.#publish();
    return effects;
  }

  #publish(): void {
    const { copies, logger, records } = this.#parts;
    const { reseedRequest: request, status } = this.#machine;
    copies?.wantSeed(request && { takenBy: request.primary, fromIndex: request.fromIndex });
    this.#server.setMayLead(status.mayLead);
    if (records !== undefined) {
      const damage = this.#machine.pageDamage;
      records.saved.apply({ kind: 'repair-changed', reseed: request, damage });
      records.saved
        .save()
        .catch((thrown) => logger.warn('verification-failed', { reason: messageOf(thrown) }));
    }
    if (!this.#isPolling) void this.#pollLoop();
  }

  /** Polls while the server has a cause for a repair, and is not marked for rebuild yet. */
  async #pollLoop(): Promise<void> {
    const { clock, logger } = this.#parts;
    const { signal } = this.#closing;
    this.#isPolling = true;
    while (!signal.aborted && (this.#machine.status.cause ?? 'condemned') !== 'condemned') {
      try {
        const effects = await this.#poll();
        if (effects.at(-1)?.kind === 'poll-again') continue;
      } catch (thrown) {
        endOnAssertion(thrown);
        logger.warn('rebuild-not-asked', { reason: messageOf(thrown) });
        this.#step({ kind: 'failed', reason: messageOf(thrown) });
      }
      await clock.delay(pollMs, { signal }).catch(() => undefined);
    }
    this.#isPolling = false;
  }

  async #poll(): Promise<readonly RepairEffect[]> {
    const { cause } = this.#machine.status;
    const facts = await this.#facts(await this.#parts.otherServers(), await this.#copyAtHand());
    // The copy was chosen for the cause at the start of this poll.
    if (this.#closing.signal.aborted || cause !== this.#machine.status.cause) return [];
    const effects = this.#step({ kind: 'poll', facts });
    for (const effect of effects) await this.#carryOut(effect, facts);
    return effects;
  }

  async #copyAtHand(): Promise<CopyAtHand> {
    const { copies } = this.#parts;
    const { cause, state } = this.#machine.status;
    if (copies === undefined) return wholeLog;
    const start = await copies.replacementData({ isFresh: cause === 'damaged' });
    // Reading a whole copy is not worth it for a repair that may never begin.
    const isWanted = cause === 'overruled' ? copies.hasSeed() : state !== 'given-up';
    if (!isWanted) return { kind: 'wait', reason: null };
    if (start.kind === 'wait' || start.copy === null || copies.isVerified(start.copy)) return start;
    return { kind: 'wait', reason: `snapshot ${start.copy.manifest.index} is being verified` };
  }

  async #facts(others: RepairFacts['others'], copy: CopyAtHand): Promise<RepairFacts> {
    const { clock, copies, raft, records } = this.#parts;
    const spaceFault = await this.#spaceFault(copy);
    return {
      others,
      copy,
      spaceFault,
      canDeleteData: spaceFault !== null && (await copies?.canDeleteData()) === true,
      isOutdated: false,
      self: raft.status.id,
      nowMs: clock.monotonicMs(),
      server: serverIn(this.#server.state()),
      appliedIndex: this.#server.appliedIndex(),
      verifiedIndex: records?.saved.record.verifiedIndex ?? 0,
      firstUnverified: records?.firstUnverified() ?? null,
      hasDisputes: !mayReseed(records?.saved.record.disputes ?? []),
      wasPrimary: this.#wasPrimary,
      isLogWhole: copies?.isLogWhole() ?? true,
    };
  }

  async #spaceFault(start: CopyAtHand): Promise<string | null> {
    const { copies, server } = this.#parts;
    if (start.kind === 'wait') return copies?.cloneSpaceFault() ?? null;
    return start.copy?.movableFrom === undefined ? await server.rebuildFault() : null;
  }

  async #carryOut(effect: RepairEffect, facts: RepairFacts): Promise<void> {
    const { clock, copies, logger } = this.#parts;
    switch (effect.kind) {
      case 'distrust-copies':
        return await copies?.distrust(clock.wallMs());
      case 'reseed':
        return await this.#reseed(effect);
      case 'hand-over':
        await this.#server.transfer(effect.target);
        return;
      case 'mark-for-rebuild':
        return await this.#markForRebuild(effect.rebuildCause);
      case 'delete-data':
        expectDeletable(await this.#presentData(), facts);
        await this.#replay.write('');
        await copies?.deleteData();
        logger.warn('data-deleted');
        return;
      case 'keep-data':
        return await this.#keepData();
      case 'poll-again':
        return;
      default:
        return assertNever(effect);
    }
  }

  async #reseed({
    request,
    trustedIndex,
    barrier,
  }: Extract<RepairEffect, { readonly kind: 'reseed' }>): Promise<void> {
    const { copies, logger, records } = this.#parts;
    if (this.#machine.reseedRequest === null) {
      logger.warn('reseed-wanted', { reason: request.reason, fromIndex: request.fromIndex });
      this.#step({ kind: 'found', cause: { kind: 'overruled', ...request } });
    }
    if (barrier !== null) await copies?.forbidReplay(barrier);
    await copies?.distrustAfter(trustedIndex);
    await records?.saved.save();
  }

  /** First records what the rebuild is for, so that it is not repeated after a crash. */
  async #markForRebuild(finding: RebuildCause): Promise<void> {
    const { clock, records } = this.#parts;
    const { cause } = this.#machine;
    await this.#replay.write(finding.gtids);
    if (cause?.kind === 'outvoted') await records?.rebuilds.add(cause.names, clock.wallMs());
    if (serverIn(this.#server.state()) === 'writable') throw new Error('it has become the primary');
    if (this.#machine.state.kind === 'rebuilding') this.#server.markForRebuild(finding);
  }
}

function serverIn(state: RoleState): RepairFacts['server'] {
  if (writableTerm(state) !== null) return 'writable';
  return state.kind === 'replica' || state.kind === 'catching-up' ? 'following' : 'down';
}
