import { logIndex } from '../../../raft/core/types.ts';
import {
  type CheckProgress,
  type CheckReport,
  isBrokenOff,
  outcomeOf,
} from '../compare/check-report.ts';
import { runCheck } from '../compare/check-run.ts';
import { faultOf } from '../compare/compare-protocol.ts';
import { isEmptyMentions, joinMentions } from '../compare/core/mentions.ts';
import { joinScopes, type StatementScope, wholeScope } from '../compare/core/statement-scope.ts';
import type { LatePolicy } from '../compare/late-replicas.ts';
import { Pacer } from '../compare/pacer.ts';
import type { ReplayBarrier } from '../repair/core/repair-types.ts';
import { mayReseed } from '../repair/core/verdict.ts';
import { announceDisputes } from './announce-disputes.ts';
import { joinRetriedRows } from './core/retried-rows.ts';
import {
  type ComparedRound,
  disputedObjects,
  disputeFindings,
  gatherDisputes,
  supportsRepair,
  updateDisputes,
} from './disputes.ts';
import { formerPrimaryOn } from './former-primary.ts';
import { retriesAndGuesses } from './guess-check.ts';
import { PostponedObjects } from './postponed-objects.ts';
import {
  isEmptyRecheck,
  RecheckSchedule,
  recheckFindings,
  recheckOf,
  recheckScope,
  settledDoubts,
} from './recheck-schedule.ts';
import { ReseedRequests } from './reseed-requests.ts';
import {
  chooseMembers,
  mayBeCompared,
  pauseReason,
  type Round,
  slowestIndexOf,
  withoutVerdicts,
} from './round.ts';
import { RoundSchedule } from './round-schedule.ts';
import { SlowReplicas } from './slow-replicas.ts';
import { computedColumns, coverTest, isTouched } from './statement-causes.ts';
import { mergeRuns, StatementLog, type StatementRun } from './statement-log.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { VerificationState } from './verification-state.ts';
import type { OpenObject, VerificationFinding, VerifiedPeer } from './verification-status.ts';

/** The part of the time in which rows are read. */
const rowShare = 0.5;
/** This many statements are a backlog, which is compared as `binraft check` would do it. */
const backlogMin = 20;
const namesShownMax = 5;
/** The list is part of each node's status. */
const openMax = 20;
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
  readonly #schedule: RoundSchedule;
  #askingMs = 0;
  /** A table that was renamed up to this log index may have escaped a comparison of its rows. */
  #rowsReadUpTo: number;
  #pausedBecause: string | null = null;
  #comparing: { readonly progress: CheckProgress; readonly begunMs: number } | null = null;
  /** What the last recheck could neither confirm nor repair. */
  #findings: readonly VerificationFinding[] = [];
  /** The replica for which a switchover waits. */
  #successor: string | null = null;
  #answering: readonly string[] | undefined;

  constructor(parts: VerificationParts, statements: StatementLog, rowsReadUpTo = 0) {
    const { saved } = parts;
    this.#reseeds = new ReseedRequests(parts);
    this.#parts = parts;
    this.#saved = saved;
    this.#rowsReadUpTo = rowsReadUpTo;
    this.#statements = statements;
    this.#schedule = new RoundSchedule(parts.clock.monotonicMs());
    // Others may have been verified against the former primary further than this node was.
    const { inherited, verifiedIndex } = saved.record;
    if (statements.runs.length > 0 || inherited !== null)
      this.#owe(this.#replicaIds, Math.min(verifiedIndex, inherited?.after ?? Infinity));
  }

  get pausedBecause(): string | null {
    return this.#pausedBecause;
  }

  get progress(): CheckProgress | null {
    const { progress = null, begunMs = 0 } = this.#comparing ?? {};
    return this.#parts.clock.monotonicMs() - begunMs > briefMsMax ? progress : null;
  }

  get findings(): readonly VerificationFinding[] {
    const disputed = disputeFindings(this.#saved.record.disputes);
    const postponed = this.#postponed.findings(this.#parts.clock.monotonicMs());
    return [...disputed, ...this.#findings, ...postponed].slice(0, namesShownMax);
  }

  /** The objects that are not found equal on this replica, or without one, on some replica. */
  openOn(replica?: string): readonly OpenObject[] {
    const { disputes } = this.#saved.record;
    const own = disputes.filter(({ odd }) => replica === undefined || odd.includes(replica));
    return [...disputedObjects(own), ...this.#postponed.open].slice(0, openMax);
  }

  /** Whether a replica has yet to be compared from before this log index. */
  isOwing(index: number): boolean {
    return this.#replicaIds.some((id) => (this.#owed.get(id) ?? index) < index);
  }

  get #replicaIds(): readonly string[] {
    return this.#parts.raft.status.peers.flatMap(({ id, kind }) => (kind === 'witness' ? [] : id));
  }

  recheck(): void {
    this.#rechecks.hasten(this.#parts.clock.monotonicMs());
    this.#schedule.hasten();
  }

  /**
   * Called several times a second. While a switchover waits for a `successor`, there are no pauses.
   * The signal aborts when this node stops being the primary.
   */
  async poll(successor: string | null, signal: AbortSignal): Promise<void> {
    const { clock, mysqlVersion, raft } = this.#parts;
    this.#successor = successor;
    const begunMs = clock.monotonicMs();
    const work = { runs: this.#statements.runs, isOwing: this.#owed.size > 0 };
    if (successor === null && !this.#schedule.isDue(work, begunMs)) return;
    this.#schedule.polled(begunMs);
    this.#askingMs = 0;
    if (successor !== null) this.#slow.verified(successor);
    const peers = this.#slow.withPauses(await this.#askPeers(), begunMs);
    signal.throwIfAborted();
    if (peers.some(({ reported }) => reported !== null))
      this.#saved.apply({ kind: 'replicas-polled', after: slowestIndexOf(peers) });
    const disputes = gatherDisputes(this.#saved.record.disputes, raft.status.id, peers);
    this.#saved.apply({ kind: 'disputes-ruled', disputes });
    // A single server has nothing to be compared with.
    if (peers.length === 0) {
      this.#advance(this.#statements.index);
      this.#saved.apply({ kind: 'found-equal', retriedUpTo: Infinity });
    }
    this.#pausedBecause = pauseReason(peers, mysqlVersion);
    if (!peers.some(mayBeCompared)) return;
    const round = await this.#plan(peers, signal);
    if (round === null) return;
    const hasSlow = (): boolean => round.replicas.some((id) => this.#slow.has(id));
    const hadSlow = hasSlow();
    await this.#run(round);
    const nowMs = clock.monotonicMs();
    const workedMs = nowMs - begunMs - this.#askingMs;
    // A slow replica has pauses of its own, which the others do not share.
    if (!hadSlow && !hasSlow()) this.#schedule.rest(workedMs, nowMs);
  }

  /** The wait for a silent node does not load the servers, so no pause follows it. */
  async #askPeers(): Promise<readonly VerifiedPeer[]> {
    const { clock, peers } = this.#parts;
    const begunMs = clock.monotonicMs();
    const answers = await peers(this.#successor === null ? undefined : this.#answering);
    this.#answering = answers.flatMap(({ id, reported }) => (reported === null ? [] : id));
    this.#askingMs += clock.monotonicMs() - begunMs;
    return answers;
  }

  /** Null when no replica both needs a round and is ready for one. */
  async #plan(peers: readonly VerifiedPeer[], signal: AbortSignal): Promise<Round | null> {
    const { bridge, clock, raft } = this.#parts;
    const own = this.#saved.record.verifiedIndex;
    const nowMs = this.#successor === null ? clock.monotonicMs() : Infinity;
    const ready = peers.filter(mayBeCompared);
    const recheck = recheckOf(raft.status.id, this.#saved.record, ready);
    if (isEmptyRecheck(recheck)) this.#findings = [];
    const isRecheckDue = this.#rechecks.isDue(
      recheck,
      recheck.retried ? nowMs : clock.monotonicMs(),
    );
    // A replica may have missed the round that settled its open objects.
    const isOutdated = ({ id, reported }: VerifiedPeer): boolean =>
      Boolean(reported?.verification.open?.length) && this.openOn(id).length === 0;
    this.#owe(
      ready.filter((peer) => isRecheckDue || isOutdated(peer)).map(({ id }) => id),
      own,
    );
    const firstUnverified = this.#statements.runs[0]?.first;
    const members = chooseMembers(peers, { verifiedIndex: own, firstUnverified, owed: this.#owed });
    if (members === null) return null;
    const earlier = new StatementLog({ log: raft, clock }, members.after);
    await earlier.readUpTo(own, signal);
    // A statement is in the log a moment before the primary's own server has committed it.
    const upTo = Math.min(this.#statements.index, bridge.status.appliedIndex);
    const logged = [...earlier.runs, ...this.#statements.runs.filter(({ last }) => last <= upTo)];
    const runs = [
      ...this.#postponed.dueAt(nowMs),
      ...logged.map((run) => this.#withEscapedRows(run)),
    ];
    const hasRecheck = isRecheckDue || recheck.disputes.some(({ name }) => isTouched(logged, name));
    const statements = mergeRuns(runs);
    return {
      ...members,
      upTo,
      runs,
      statements,
      recheck: hasRecheck ? recheck : null,
      peers,
      signal,
    };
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
    const isEqual = disputes.length === 0 && outcomeOf(this.#reseeds.curable(report)) === 'equal';
    await this.#confirm(round, replicas, isEqual);
  }

  /** Null if nothing can be concluded from the comparison. */
  async #compare(round: Round, scope: StatementScope): Promise<CheckReport | null> {
    const { clock, ledger, logger, nodes, raft } = this.#parts;
    const { statements, replicas, signal } = round;
    const self = raft.status.id;
    const begunMs = clock.monotonicMs();
    const isUrgent = (): boolean => this.#successor !== null;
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
      isUrgent,
      needsOneOf: round.furthestBehind,
      pacer: Pacer.withShare(() => (isBacklog() || isUrgent() ? 1 : rowShare), { clock, signal }),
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
    if (isBrokenOff(report)) return null;
    return this.#pausedBecause === null ? report : withoutVerdicts(report, this.#pausedBecause);
  }

  #latePolicy({ peers }: Round): LatePolicy {
    return {
      primary: this.#parts.raft.status.id,
      mayLeaveOut: (id, phase) => {
        const areOthersWaiting = this.#slow.delaysOthers(peers) || this.#statements.runs.length > 0;
        return id !== this.#successor && this.#slow.mayLeaveOut(id, phase, areOthersWaiting);
      },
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
    const { record } = this.#saved;
    const evidence: ComparedRound = {
      report: this.#reseeds.curable(report),
      covers: coverTest(scope),
      statements: round.statements,
      later: this.#laterThan(round),
      retried,
      formerPrimary: (difference, earlier) =>
        formerPrimaryOn(difference, earlier, { ...round, primary: record, compared: report.nodes }),
      isPrimaryInDoubt: record.doubt !== null,
    };
    const disputes = updateDisputes(this.#saved.record.disputes, evidence);
    this.#saved.apply({ kind: 'disputes-ruled', disputes });
    await this.#saved.save();
    const compared = this.#parts.nodes(round.signal).filter(({ id }) => report.nodes.includes(id));
    await announceDisputes(disputes, { report, replicas: compared }, round);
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
    if (result === 'repaired') this.#rechecks.hasten(this.#parts.clock.monotonicMs());
  }

  /** The range of log entries that contains the cause of the disputes. */
  #causesOf({ upTo, statements, peers }: Round): ReplayBarrier {
    const { disputes } = this.#saved.record;
    const retried = joinRetriedRows([...retriesAndGuesses(this.#parts, peers).values()]);
    const last = Math.max(statements?.last ?? 0, retried?.last ?? 0) || upTo;
    const causes = [
      retried,
      this.#statements.runs[0],
      ...this.#postponed.runs.filter((run) => disputes.some(({ name }) => isTouched([run], name))),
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
    const { after, runs, statements, peers, recheck } = round;
    // A replica that has missed this round may not have been compared for these objects at all.
    const absent = peers.map(({ id }) => id).filter((id) => !report.nodes.includes(id));
    if (this.#postponed.after !== null) this.#owe(absent, this.#postponed.after);
    const ended = { later: this.#laterThan(round), nowMs: this.#parts.clock.monotonicMs() };
    if (statements !== null)
      this.#postponed.update(report, { ...ended, after, statements, resumed: runs });
    this.#saved.apply({ kind: 'postponed', after: this.#postponed.after });
    if (recheck !== null)
      this.#findings = [...this.#reseeds.findings(report), ...recheckFindings(recheck, report)];
  }

  async #confirm(round: Round, replicas: readonly string[], isEqual: boolean): Promise<void> {
    const { nodes, raft } = this.#parts;
    const { after, upTo, peers, recheck, signal } = round;
    const own = this.#saved.record.retried;
    // If the primary has retried too, only an absent server may have run the original.
    const isSettled = isEqual && (own === null || replicas.length === peers.length);
    const retriedUpTo = isSettled ? Math.min(upTo, recheck?.retried?.last ?? 0) : 0;
    const request = { primary: raft.status.id, after, upTo, retriedUpTo, hasDisputes: true };
    const servers = { equal: [raft.status.id, ...replicas], serverCount: peers.length + 1 };
    const settled = isEqual ? settledDoubts(recheck, servers) : null;
    const unconfirmed = new Set(peers.map(({ id }) => id));
    for (const replica of nodes(signal).filter(({ id }) => replicas.includes(id))) {
      const doubtId = settled?.get(replica.id)?.id ?? 0;
      const open = { objects: this.openOn(replica.id), after: this.#postponed.after };
      if ((await faultOf(replica.ask('verified', { ...request, doubtId, open }))) !== null)
        continue;
      signal.throwIfAborted();
      unconfirmed.delete(replica.id);
      this.#owed.delete(replica.id);
      this.#slow.verified(replica.id);
      this.#advance(upTo);
    }
    const behind = slowestIndexOf(peers.filter(({ id }) => unconfirmed.has(id)));
    this.#saved.apply({ kind: 'replicas-polled', after: behind });
    const doubtId = settled?.get(raft.status.id)?.id;
    this.#saved.apply({ kind: 'found-equal', retriedUpTo, doubtId });
    if (this.#postponed.after !== null) this.#owe(replicas, upTo);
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
