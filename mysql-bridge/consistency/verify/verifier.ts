import { logIndex } from '../../../raft/core/types.ts';
import { type CheckProgress, type CheckReport, isBrokenOff } from '../compare/check-report.ts';
import { runCheck } from '../compare/check-run.ts';
import { faultOf } from '../compare/compare-protocol.ts';
import { isEmptyMentions, joinMentions } from '../compare/core/mentions.ts';
import { joinScopes, type StatementScope, wholeScope } from '../compare/core/statement-scope.ts';
import type { LatePolicy } from '../compare/late-replicas.ts';
import { Pacer } from '../compare/pacer.ts';
import type { ReplayBarrier } from '../repair/core/repair-types.ts';
import { mayReseed } from '../repair/core/verdict.ts';
import { announceDisputes } from './announce-disputes.ts';
import { type Doubt, settlesDoubts } from './core/doubts.ts';
import { joinRetriedRows, type RetriedRows } from './core/retried-rows.ts';
import { disputeFindings, gatherDisputes, supportsRepair, updateDisputes } from './disputes.ts';
import { retriesAndGuesses } from './guess-check.ts';
import { PostponedObjects } from './postponed-objects.ts';
import {
  type Recheck,
  RecheckSchedule,
  recheckFindings,
  recheckScope,
} from './recheck-schedule.ts';
import { ReseedRequests } from './reseed-requests.ts';
import { chooseMembers, mayBeCompared, pauseReason, type Round } from './round.ts';
import { SlowReplicas } from './slow-replicas.ts';
import { computedColumns, coverTest, isTouched } from './statement-causes.ts';
import { mergeRuns, StatementLog, type StatementRun } from './statement-log.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { VerificationState } from './verification-state.ts';
import type { VerificationFinding, VerifiedPeer } from './verification-status.ts';

/** Statements are verified once none has come for this long, or the oldest has waited too long. */
const quietMs = 500;
const batchMsMax = 10_000;
/** How often replicas are asked while statements wait, and while none do. */
const busyPollMs = 1000;
const idlePollMs = 5000;
/** A new primary first serves the clients that are reconnecting. */
const firstRestMs = 1000;
/** A round is followed by a pause this many times as long, up to a maximum. */
const restFactor = 4;
const restMsMax = 30_000;
/** The part of the time in which rows are read. */
const rowShare = 0.5;
/** This many statements are a backlog, which is compared as `binraft check` would do it. */
const backlogMin = 20;
const namesShownMax = 5;
/** The progress of a shorter comparison is not shown. */
const briefMsMax = 2000;

/**
 * Runs on the primary. It compares the objects that statements have touched with the replicas, and
 * tells each replica that it is verified or must be reseeded.
 */
export class Verifier {
  readonly #parts: VerificationParts;
  readonly #saved: VerificationState;
  readonly #statements: StatementLog;
  /**
   * Replicas that must be compared after this log index, however far they say they are verified.
   */
  readonly #owed = new Map<string, number>();
  readonly #postponed = new PostponedObjects();
  readonly #rechecks = new RecheckSchedule();
  readonly #slow = new SlowReplicas();
  readonly #reseeds: ReseedRequests;
  #polledMs = Number.NEGATIVE_INFINITY;
  #restUntilMs: number;
  #askingMs = 0;
  /** A table that was renamed up to this log index may have escaped a comparison of its rows. */
  #rowsReadUpTo: number;
  #pausedBecause: string | null = null;
  #comparing: { readonly progress: CheckProgress; readonly begunMs: number } | null = null;
  #findings: readonly VerificationFinding[] = [];

  constructor(parts: VerificationParts, statements: StatementLog, rowsReadUpTo = 0) {
    const { saved } = parts;
    this.#reseeds = new ReseedRequests(parts);
    this.#parts = parts;
    this.#saved = saved;
    this.#rowsReadUpTo = rowsReadUpTo;
    this.#statements = statements;
    this.#restUntilMs = parts.clock.monotonicMs() + firstRestMs;
    // Others may have been verified against the former primary further than this node was.
    if (statements.runs.length > 0)
      for (const { id, kind } of parts.raft.status.peers)
        if (kind !== 'witness') this.#owed.set(id, saved.record.verifiedIndex);
  }

  get pausedBecause(): string | null {
    return this.#pausedBecause;
  }

  get progress(): CheckProgress | null {
    const { progress = null, begunMs = 0 } = this.#comparing ?? {};
    return this.#parts.clock.monotonicMs() - begunMs > briefMsMax ? progress : null;
  }

  get findings(): readonly VerificationFinding[] {
    return [...disputeFindings(this.#saved.record.disputes), ...this.#findings].slice(
      0,
      namesShownMax,
    );
  }

  get postponed(): readonly StatementRun[] {
    return this.#postponed.runs;
  }

  recheck(): void {
    this.#rechecks.hasten();
    this.#polledMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Called several times a second; `isUrgent` skips all pauses. Returns whether another poll could
   * verify more of the statements known so far. The signal aborts when this node stops being the
   * primary.
   */
  async poll(isUrgent: boolean, signal: AbortSignal): Promise<boolean> {
    const { clock, mysqlVersion, raft } = this.#parts;
    if (!isUrgent && !this.#isDue()) return true;
    const begunMs = clock.monotonicMs();
    const known = this.#statements.runs.at(-1)?.last ?? 0;
    this.#polledMs = begunMs;
    this.#askingMs = 0;
    const peers = this.#slow.withPauses(await this.#askPeers(), begunMs);
    signal.throwIfAborted();
    const disputes = gatherDisputes(this.#saved.record.disputes, raft.status.id, peers);
    this.#saved.apply({ kind: 'disputes-ruled', disputes });
    // A single server has nothing to be compared with.
    if (peers.length === 0) {
      this.#advance(this.#statements.index);
      this.#saved.apply({ kind: 'found-equal', retriedUpTo: Infinity });
    }
    this.#pausedBecause = pauseReason(peers, mysqlVersion);
    if (this.#pausedBecause !== null || !peers.some(mayBeCompared)) return false;
    const round = await this.#plan(peers, signal);
    if (round === null) return this.#saved.record.verifiedIndex < known;
    const hasSlow = (): boolean => round.replicas.some((id) => this.#slow.has(id));
    const hadSlow = hasSlow();
    await this.#run(round);
    const nowMs = clock.monotonicMs();
    const workedMs = nowMs - begunMs - this.#askingMs;
    // A slow replica has pauses of its own, which the others do not share.
    if (!hadSlow && !hasSlow())
      this.#restUntilMs = nowMs + Math.min(restMsMax, workedMs * restFactor);
    return (
      this.#saved.record.verifiedIndex < known || round.replicas.some((id) => this.#owed.has(id))
    );
  }

  /** The wait for a silent node does not load the servers, so no pause follows it. */
  async #askPeers(): Promise<readonly VerifiedPeer[]> {
    const { clock, peers } = this.#parts;
    const begunMs = clock.monotonicMs();
    const answers = await peers();
    this.#askingMs += clock.monotonicMs() - begunMs;
    return answers;
  }

  #isDue(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    const [oldest, newest] = [this.#statements.runs.at(0), this.#statements.runs.at(-1)];
    const sinceMs = nowMs - this.#polledMs;
    if (nowMs < this.#restUntilMs) return false;
    if (oldest === undefined || newest === undefined) {
      return sinceMs >= (this.#owed.size > 0 ? 2 * busyPollMs : idlePollMs);
    }
    if (sinceMs < busyPollMs) return false;
    return nowMs - newest.seenMs >= quietMs || nowMs - oldest.seenMs >= batchMsMax;
  }

  /** Null when no replica both needs a round and is ready for one. */
  async #plan(peers: readonly VerifiedPeer[], signal: AbortSignal): Promise<Round | null> {
    const { bridge, clock, raft } = this.#parts;
    const own = this.#saved.record.verifiedIndex;
    const recheck = this.#recheckOf(peers);
    const isRecheckDue = this.#rechecks.isDue(recheck, clock.monotonicMs());
    if (isRecheckDue)
      this.#owe(
        peers.filter(mayBeCompared).map(({ id }) => id),
        own,
      );
    const firstUnverified = this.#statements.runs[0]?.first;
    const members = chooseMembers(peers, { verifiedIndex: own, firstUnverified, owed: this.#owed });
    if (members === null) return null;
    const earlier = new StatementLog({ log: raft, clock }, members.after);
    await earlier.readUpTo(own, signal);
    // A statement is in the log a moment before the primary's own server has committed it.
    const upTo = Math.min(this.#statements.index, bridge.status.appliedIndex);
    const runs = [...earlier.runs, ...this.#statements.runs.filter(({ last }) => last <= upTo)];
    const statements = mergeRuns([
      ...this.postponed,
      ...runs.map((run) => this.#withEscapedRows(run)),
    ]);
    const hasRecheck = isRecheckDue || recheck.disputes.some(({ name }) => isTouched(runs, name));
    return { ...members, upTo, statements, recheck: hasRecheck ? recheck : null, peers, signal };
  }

  #recheckOf(peers: readonly VerifiedPeer[]): Recheck {
    const { disputes } = this.#saved.record;
    const comparable = peers.filter(mayBeCompared);
    const retried = this.#retriedOf(comparable);
    const doubts = this.#doubtsOf(comparable);
    const names = disputes.map(({ name }) => name);
    const differing = comparable.flatMap(({ reported }) => reported?.verification?.differsIn ?? []);
    const situation = JSON.stringify([[...retried], [...doubts], names, differing]);
    return {
      disputes,
      differing,
      retried: joinRetriedRows([...retried.values()]),
      doubts,
      situation,
    };
  }

  #doubtsOf(peers: readonly VerifiedPeer[]): ReadonlyMap<string, Doubt> {
    const all = [
      { id: this.#parts.raft.status.id, doubt: this.#saved.record.doubt },
      ...peers.map(({ id, reported }) => ({ id, doubt: reported?.verification?.doubt })),
    ];
    return new Map(all.flatMap(({ id, doubt }) => (doubt ? [[id, doubt]] : [])));
  }

  #retriedOf(peers: readonly VerifiedPeer[]): ReadonlyMap<string, RetriedRows | null> {
    const others = peers.map(
      ({ id, reported }) => [id, reported?.verification?.retried ?? null] as const,
    );
    return new Map([[this.#parts.raft.status.id, this.#saved.record.retried], ...others]);
  }

  #withEscapedRows(run: StatementRun): StatementRun {
    if (run.first > this.#rowsReadUpTo) return run;
    const { rows, renames } = run.scope;
    return { ...run, scope: { ...run.scope, rows: joinMentions([rows, renames]) } };
  }

  async #run(round: Round): Promise<void> {
    const { clock } = this.#parts;
    const { statements, recheck } = round;
    const scopes = [statements?.scope, recheck && recheckScope(recheck)].flatMap(
      (one) => one ?? [],
    );
    // A replica may count a stretch as unverified that its own log no longer has.
    if (scopes.length === 0) return await this.#confirm(round, round.replicas, false);
    const begunMs = clock.monotonicMs();
    const scope = joinScopes(scopes);
    const report = await this.#compare(round, scope);
    const endedMs = clock.monotonicMs();
    if (report === null || (await this.#needsMoreReplicas(round, report))) return;
    round.signal.throwIfAborted();
    const ready = round.peers.filter(mayBeCompared);
    const hadAllReplicas = ready.every(({ id }) => report.nodes.includes(id));
    if (recheck !== null) this.#rechecks.done(recheck, { begunMs, endedMs, hadAllReplicas });
    const isSupported = await this.#recordDisputes(round, report, scope);
    const replicas = round.replicas.filter((id) => report.nodes.includes(id));
    const { disputes } = this.#saved.record;
    const isRepairDue =
      mayReseed(disputes) &&
      disputes.some(({ name }) => report.differences.some((one) => one.name === name));
    // The next round includes the later statements, which may explain the difference.
    if (isRepairDue && !isSupported) return;
    // The other replicas are confirmed in the next round.
    if (isRepairDue) return await this.#repair(round, report);
    this.#postpone(round, report);
    await this.#confirm(round, replicas, disputes.length === 0 && report.outcome === 'equal');
  }

  /** Null if nothing can be concluded from the comparison. */
  async #compare(round: Round, scope: StatementScope): Promise<CheckReport | null> {
    const { clock, ledger, logger, nodes, raft } = this.#parts;
    const { statements, replicas, signal } = round;
    const self = raft.status.id;
    const begunMs = clock.monotonicMs();
    const isBacklog = (): boolean =>
      Math.max(statements?.count ?? 0, this.#statements.runs.length) >= backlogMin;
    const report = await runCheck({
      nodes: nodes(signal).filter(({ id }) => id === self || replicas.includes(id)),
      clock,
      scope,
      statementsAfter: Math.min(round.after, (statements?.first ?? Infinity) - 1),
      computedColumns: (table) => statements && computedColumns(statements, table),
      signal,
      wanted: [],
      isBackground: true,
      isBacklog: isBacklog(),
      late: this.#latePolicy(round),
      needsOneOf: round.furthestBehind,
      pacer: Pacer.withShare(() => (isBacklog() ? 1 : rowShare), { clock, signal }),
      onProgress: (progress) => {
        this.#comparing = { progress, begunMs };
      },
    }).finally(() => {
      this.#comparing = null;
    });
    await ledger.caughtUpTo(logIndex(raft.status.commitIndex), { signal });
    await this.#statements.readUpTo(ledger.ledgerIndex, signal);
    signal.throwIfAborted();
    this.#slow.update(replicas, report.nodes, clock.monotonicMs());
    if (report.primary !== self) return null;
    if (!isEmptyMentions(scope.rows)) this.#rowsReadUpTo = this.#statements.index;
    const { outcome, differences, notCompared } = report;
    logger[outcome === 'equal' ? 'info' : 'warn']('statements-verified', {
      outcome,
      count: statements?.count ?? 0,
      upTo: round.upTo,
      replicas,
      tookMs: Math.round(clock.monotonicMs() - begunMs),
      differences: differences.slice(0, namesShownMax),
      notCompared: notCompared.slice(0, namesShownMax),
    });
    return isBrokenOff(report) ? null : report;
  }

  #latePolicy({ peers }: Round): LatePolicy {
    const hasWork = ({ id, reported }: VerifiedPeer): boolean =>
      !this.#slow.has(id) && (reported?.verification?.unverifiedStatements ?? 0) > 0;
    const isAnyBehind = peers.filter(mayBeCompared).some(hasWork);
    return {
      primary: this.#parts.raft.status.id,
      mayLeaveOut: (id, phase) =>
        this.#slow.mayLeaveOut(id, phase, isAnyBehind || this.#statements.runs.length > 0),
    };
  }

  /** A difference is classified with all replicas that can answer. They join the next round. */
  async #needsMoreReplicas(round: Round, report: CheckReport): Promise<boolean> {
    const { replicas, upTo } = round;
    if (report.differences.length === 0 || replicas.length === round.peers.length) return false;
    const others = (await this.#askPeers())
      .filter((peer) => mayBeCompared(peer) && (peer.reported?.appliedIndex ?? 0) >= upTo)
      .map(({ id }) => id)
      .filter((id) => !replicas.includes(id) && !this.#owed.has(id) && !this.#slow.has(id));
    this.#owe(others, this.#saved.record.verifiedIndex);
    return others.length > 0;
  }

  /**
   * Updates the disputes, and returns whether the report supports their repair. They are on disk
   * before any replica is told that it is verified.
   */
  async #recordDisputes(
    round: Round,
    report: CheckReport,
    scope: StatementScope,
  ): Promise<boolean> {
    const open = [report.differences, this.#saved.record.disputes, round.recheck?.differing ?? []];
    if (open.every(({ length }) => length === 0)) return true;
    // A replica may have retried a transaction during the comparison.
    const retried = retriesAndGuesses(this.#parts, await this.#askPeers());
    round.signal.throwIfAborted();
    const evidence = {
      report: this.#reseeds.curable(report),
      covers: coverTest(scope),
      statements: round.statements,
      later: this.#laterThan(round),
      retried,
    };
    const disputes = updateDisputes(this.#saved.record.disputes, evidence);
    this.#saved.apply({ kind: 'disputes-ruled', disputes });
    await this.#saved.save();
    const compared = this.#parts.nodes(round.signal).filter(({ id }) => report.nodes.includes(id));
    await announceDisputes(disputes, compared, round);
    round.signal.throwIfAborted();
    return supportsRepair(disputes, evidence);
  }

  /** Replaces the differing rows if that is enough. The next round verifies them again. */
  async #repair(round: Round, report: CheckReport): Promise<void> {
    const { disputes } = this.#saved.record;
    const replicas = round.replicas.filter((id) => report.nodes.includes(id));
    const begunMs = this.#parts.clock.monotonicMs();
    const result = await this.#reseeds
      .repairRows(disputes, report, {
        ...round,
        replicas,
        entries: this.#causesOf(round),
        late: this.#latePolicy(round),
        onProgress: (progress) => {
          this.#comparing = { progress, begunMs };
        },
      })
      .finally(() => {
        this.#comparing = null;
      });
    if (result === 'needs-copy') return await this.#reseed({ ...round, replicas });
    this.#owe(replicas, round.after);
    if (result === 'repaired') this.#rechecks.hasten();
  }

  /** The range of log entries that contains the cause of the disputes. */
  #causesOf({ upTo, statements, peers }: Round): ReplayBarrier {
    const { disputes } = this.#saved.record;
    const retried = joinRetriedRows([...retriesAndGuesses(this.#parts, peers).values()]);
    const last = Math.max(statements?.last ?? 0, retried?.last ?? 0) || upTo;
    const causes = [
      retried,
      this.#statements.runs[0],
      ...this.postponed.filter((run) => disputes.some(({ name }) => isTouched([run], name))),
    ];
    return { first: Math.min(last, ...causes.map((cause) => cause?.first ?? last)), last };
  }

  /** A reseed replaces every table, so the primary must not be wrong about any other one. */
  async #reseed(round: Round): Promise<void> {
    const { after, upTo, signal } = round;
    const report = await this.#compare(round, wholeScope);
    if (report === null) return;
    const isSupported = await this.#recordDisputes(round, report, wholeScope);
    if (!isSupported) return;
    const { disputes } = this.#saved.record;
    const replicas = round.replicas.filter((id) => report.nodes.includes(id));
    // The new data is compared too.
    this.#owe(replicas, after);
    const accepting = await this.#reseeds.send(
      disputes,
      { replicas, after, entries: this.#causesOf(round) },
      signal,
    );
    this.#saved.apply({ kind: 'reseeds-accepted', by: accepting });
    if (accepting.length > 0) this.#advance(upTo);
  }

  #postpone(round: Round, report: CheckReport): void {
    const { after, statements, peers } = round;
    // A replica that has missed this round may not have been compared for these objects at all.
    const absent = peers.map(({ id }) => id).filter((id) => !report.nodes.includes(id));
    if (this.#postponed.after !== null) this.#owe(absent, this.#postponed.after);
    const givenUp =
      statements === null
        ? []
        : this.#postponed.update(report, { after, statements }, this.#laterThan(round));
    this.#saved.apply({ kind: 'postponed', after: this.#postponed.after });
    const unchecked = round.recheck ? recheckFindings(round.recheck, report) : [];
    this.#findings = [...this.#reseeds.findings(report), ...givenUp, ...unchecked];
  }

  async #confirm(round: Round, replicas: readonly string[], isEqual: boolean): Promise<void> {
    const { nodes, raft } = this.#parts;
    const { after, upTo, peers, recheck, signal } = round;
    const own = this.#saved.record.retried;
    // If the primary has retried too, only an absent server may have run the original.
    const isSettled = isEqual && (own === null || replicas.length === peers.length);
    const retriedUpTo = isSettled ? Math.min(upTo, recheck?.retried?.last ?? 0) : 0;
    const request = { primary: raft.status.id, after, upTo, retriedUpTo, hasDisputes: true };
    const settled = isEqual ? this.#settledDoubts(round, replicas) : null;
    for (const replica of nodes(signal).filter(({ id }) => replicas.includes(id))) {
      const doubtId = settled?.get(replica.id)?.id ?? 0;
      if ((await faultOf(replica.ask('verified', { ...request, doubtId }))) !== null) continue;
      signal.throwIfAborted();
      this.#owed.delete(replica.id);
      this.#slow.verified(replica.id);
      this.#advance(upTo);
    }
    const doubtId = settled?.get(raft.status.id)?.id;
    this.#saved.apply({ kind: 'found-equal', retriedUpTo, doubtId });
    if (this.#postponed.after !== null) this.#owe(replicas, upTo);
  }

  /** The doubts that end because these replicas equal the primary. */
  #settledDoubts({ recheck, peers }: Round, replicas: readonly string[]): Recheck['doubts'] | null {
    if (recheck === null) return null;
    const { doubts } = recheck;
    const equal = [this.#parts.raft.status.id, ...replicas];
    return settlesDoubts({ equal, doubts, serverCount: peers.length + 1 }) ? doubts : null;
  }

  #laterThan({ upTo }: Round): readonly StatementRun[] {
    return this.#statements.runs.filter(({ last }) => last > upTo);
  }

  #owe(replicas: readonly string[], after: number): void {
    for (const id of replicas) this.#owed.set(id, Math.min(after, this.#owed.get(id) ?? after));
  }

  #advance(index: number): void {
    this.#saved.apply({ kind: 'verified', upTo: index });
    this.#statements.beginAfter(this.#saved.record.verifiedIndex);
  }
}
