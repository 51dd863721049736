import { logIndex } from '../../raft/core/types.ts';
import type { CheckDifference, CheckReport } from '../compare/check-report.ts';
import { runCheck } from '../compare/check-run.ts';
import { type ComparedNode, CompareError } from '../compare/compare-protocol.ts';
import { isEmptyMentions, joinMentions, mentionTest } from '../compare/core/mentions.ts';
import { mergeRuns, StatementLog, type StatementRun } from './statement-log.ts';
import type { VerificationNote } from './verification-note.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { VerificationFinding, VerifiedPeer } from './verification-status.ts';

/** Statements are verified once none has come for this long, or the oldest has waited too long. */
const quietMs = 500;
const batchMsMax = 10_000;
/** How often replicas are asked while statements wait, and while none do. */
const busyLookMs = 1000;
const idleLookMs = 5000;
/** A round is followed by a rest this many times as long, up to a maximum. */
const restFactor = 4;
const restMsMax = 30_000;
/** The part of the time in which rows are read. */
const rowShare = 0.5;
/** What could not be compared in this many rounds is left to a person. */
const attemptsMax = 3;
const namesShownMax = 5;

/** One comparison of the primary with the replicas that are ready for it. */
interface Round {
  readonly replicas: readonly string[];
  /** It covers the statements after one log index, up to another. */
  readonly after: number;
  readonly upTo: number;
  readonly statements: StatementRun;
  /**
   * No replica has verified the last of the statements, so nobody knows that it can be replayed.
   */
  readonly isFirst: boolean;
}

/**
 * On the primary, for as long as it is one: compares what statements have touched with the
 * replicas, and tells each replica that it is verified or must be reseeded.
 */
export class Verifier {
  readonly #parts: VerificationParts;
  readonly #note: VerificationNote;
  readonly #statements: StatementLog;
  /**
   * Replicas that must be compared after this log index, however far they say they are verified.
   */
  readonly #owed = new Map<string, number>();
  /** Differences that a reseed did not remove, as `node name`. */
  readonly #incurable = new Set<string>();
  #lookedMs = Number.NEGATIVE_INFINITY;
  #restUntilMs = 0;
  #attempts = 0;
  /** A table that was renamed up to this log index may have escaped a comparison of its rows. */
  #rowsReadUpTo = 0;
  #pausedBecause: string | null = null;
  #findings: readonly VerificationFinding[] = [];

  constructor(parts: VerificationParts, note: VerificationNote, statements: StatementLog) {
    this.#parts = parts;
    this.#note = note;
    this.#statements = statements;
    // Others may have been verified against the former primary further than this node was.
    if (statements.runs.length > 0)
      for (const { id, kind } of parts.raft.status.peers)
        if (kind !== 'witness') this.#owed.set(id, note.verifiedIndex);
  }

  get pausedBecause(): string | null {
    return this.#pausedBecause;
  }

  get findings(): readonly VerificationFinding[] {
    return this.#findings;
  }

  /**
   * Called several times a second; `isUrgent` skips all pauses. Answers whether another look could
   * verify more of what was known before. The signal aborts when this node stops being the primary.
   */
  async look(isUrgent: boolean, signal: AbortSignal): Promise<boolean> {
    const { clock, mysqlVersion } = this.#parts;
    if (!isUrgent && !this.#isDue()) return true;
    const begunMs = clock.monotonicMs();
    const known = this.#statements.runs.at(-1)?.last ?? 0;
    this.#lookedMs = begunMs;
    const peers = await this.#parts.peers();
    signal.throwIfAborted();
    // Alone, there is nobody to compare with.
    if (peers.length === 0) this.#advance(this.#statements.index);
    this.#pausedBecause = pauseReason(peers, mysqlVersion);
    if (this.#pausedBecause !== null || !peers.some(mayBeCompared)) return false;
    const round = await this.#plan(peers, signal);
    if (round === null) return this.#note.verifiedIndex < known;
    await this.#run(round, signal);
    const nowMs = clock.monotonicMs();
    this.#restUntilMs = nowMs + Math.min(restMsMax, (nowMs - begunMs) * restFactor);
    return this.#note.verifiedIndex < known || round.replicas.some((id) => this.#owed.has(id));
  }

  #isDue(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    const [oldest, newest] = [this.#statements.runs.at(0), this.#statements.runs.at(-1)];
    const sinceMs = nowMs - this.#lookedMs;
    if (nowMs < this.#restUntilMs) return false;
    if (oldest === undefined || newest === undefined) {
      return sinceMs >= (this.#owed.size > 0 ? 2 * busyLookMs : idleLookMs);
    }
    if (sinceMs < busyLookMs) return false;
    return nowMs - newest.seenMs >= quietMs || nowMs - oldest.seenMs >= batchMsMax;
  }

  /** Null when no replica both needs a round and is ready for one. */
  async #plan(peers: readonly VerifiedPeer[], signal: AbortSignal): Promise<Round | null> {
    const { bridge, clock, raft } = this.#parts;
    const own = this.#note.verifiedIndex;
    const firstOwn = this.#statements.runs[0]?.first;
    const ready = peers.filter(mayBeCompared).flatMap(({ id, told }) => {
      const verification = told?.verification;
      if (told === null || verification === undefined) return [];
      const hasOwn = verification.unverifiedStatements > 0;
      const first = firstOwn ?? (hasOwn ? verification.verifiedIndex + 1 : this.#owed.get(id));
      const after = Math.min(own, verification.verifiedIndex, this.#owed.get(id) ?? own);
      // A replica that is still busy with a long ALTER TABLE must not hold up the others.
      return first !== undefined && told.appliedIndex >= first ? [{ id, after }] : [];
    });
    if (ready.length === 0) return null;
    const after = Math.min(...ready.map((replica) => replica.after));
    const earlier = new StatementLog({ log: raft, clock }, after);
    await earlier.readUpTo(own, signal);
    // A statement is in the log a moment before the primary's own server has committed it.
    const upTo = Math.min(this.#statements.index, bridge.status.appliedIndex);
    const runs = [...earlier.runs, ...this.#statements.runs.filter(({ last }) => last <= upTo)];
    const statements = mergeRuns(runs.map((run) => this.#withEscapedRows(run)));
    const replicas = ready.map(({ id }) => id);
    if (statements === null) {
      // A replica may count a stretch as unverified that its own log no longer has.
      await this.#confirm(this.#nodes(replicas, signal), { after, upTo });
      return null;
    }
    const isFirst = statements.last > own || verifiedByReplicas(peers) < statements.last;
    return { replicas, after, upTo, statements, isFirst };
  }

  #withEscapedRows(run: StatementRun): StatementRun {
    if (run.first > this.#rowsReadUpTo) return run;
    const { rows, renames } = run.scope;
    return { ...run, scope: { ...run.scope, rows: joinMentions([rows, renames]) } };
  }

  async #run(round: Round, signal: AbortSignal): Promise<void> {
    const { clock, ledger, logger, raft } = this.#parts;
    const { scope, count } = round.statements;
    const begunMs = clock.monotonicMs();
    const nodes = this.#nodes([raft.status.id, ...round.replicas], signal);
    const report = await runCheck({
      nodes,
      clock,
      scope,
      signal,
      wanted: [],
      isBackground: true,
      share: rowShare,
      onProgress: () => undefined,
    });
    await ledger.caughtUpTo(logIndex(raft.status.commitIndex), { signal });
    await this.#statements.readUpTo(ledger.ledgerIndex, signal);
    signal.throwIfAborted();
    if (report.primary !== raft.status.id) return;
    if (!isEmptyMentions(scope.rows)) this.#rowsReadUpTo = this.#statements.index;
    const { outcome, differences, notCompared } = report;
    logger[outcome === 'equal' ? 'info' : 'warn']('statements-verified', {
      outcome,
      count,
      upTo: round.upTo,
      replicas: round.replicas,
      tookMs: Math.round(clock.monotonicMs() - begunMs),
      differences: differences.slice(0, namesShownMax),
      notCompared: notCompared.slice(0, namesShownMax),
    });
    const replicas = nodes.filter(({ id }) => id !== raft.status.id && report.nodes.includes(id));
    await this.#conclude(round, report, replicas);
  }

  async #conclude(
    round: Round,
    { differences, notCompared }: CheckReport,
    replicas: readonly ComparedNode[],
  ): Promise<void> {
    const later = mergeRuns(this.#statements.runs.filter(({ last }) => last > round.upTo));
    const isChanging = changeTest(later);
    const curable = differences.filter(({ name, odd }) =>
      odd.some((id) => !this.#incurable.has(`${id} ${name}`)),
    );
    // Definitions are read as they are now, so a later statement can make them look different.
    const certain = curable.filter((difference) => !isChanging(difference));
    if (certain.length > 0) {
      // The other replicas get a round of their own: a table's comparison ends at its first
      // difference.
      await this.#repair(round, certain, replicas);
      return;
    }
    if (curable.length > 0 || notCompared.some(({ name, node }) => name === null && node === null))
      return;
    const unknown = notCompared.filter(({ name }) => name !== null);
    if (unknown.length > 0) {
      if (later === null) this.#attempts += 1;
      if (this.#attempts < attemptsMax) return;
    }
    this.#attempts = 0;
    this.#findings = findingsOf(differences, unknown);
    await this.#confirm(replicas, round);
  }

  async #confirm(
    replicas: readonly ComparedNode[],
    { after, upTo }: Pick<Round, 'after' | 'upTo'>,
  ): Promise<void> {
    const primary = this.#parts.raft.status.id;
    for (const replica of replicas) {
      if ((await faultOf(replica.ask('verified', { primary, after, upTo }))) !== null) continue;
      this.#owed.delete(replica.id);
      this.#advance(upTo);
    }
  }

  async #repair(
    round: Round,
    differences: readonly CheckDifference[],
    replicas: readonly ComparedNode[],
  ): Promise<void> {
    const { raft, snapshots } = this.#parts;
    const { after, statements } = round;
    const { last } = statements;
    // Before any replica hears of it, so that none starts again from an older snapshot.
    if (round.isFirst) await snapshots.forbidReplay({ first: this.#firstUnverified(last), last });
    for (const replica of replicas) {
      const names = differences
        .filter(({ odd }) => odd.includes(replica.id))
        .map(({ name }) => name);
      if (names.length === 0) continue;
      const shown = names.slice(0, namesShownMax).join(', ');
      const reason = `a statement left it different from the primary in ${shown}`;
      const order = { primary: raft.status.id, reason, after, fromIndex: last };
      const fault = await faultOf(replica.ask('reseed', order));
      // The new data is compared too.
      this.#owed.set(replica.id, after);
      if (fault?.kind === 'never')
        for (const name of names) this.#incurable.add(`${replica.id} ${name}`);
      if (fault === null) this.#advance(round.upTo);
    }
  }

  #firstUnverified(last: number): number {
    return Math.min(this.#statements.runs[0]?.first ?? last, last);
  }

  #nodes(ids: readonly string[], signal: AbortSignal): readonly ComparedNode[] {
    return this.#parts.nodes(signal).filter(({ id }) => ids.includes(id));
  }

  #advance(index: number): void {
    this.#note.verifiedIndex = Math.max(this.#note.verifiedIndex, index);
    this.#statements.beginAfter(this.#note.verifiedIndex);
  }
}

/** Other versions show equal objects in other words, and cannot start from each other's copies. */
function pauseReason(peers: readonly VerifiedPeer[], mysqlVersion: string): string | null {
  for (const { id, told } of peers) {
    if (told === null) continue;
    if (told.verification === undefined) return `${id} runs an older version of binraft`;
    if (told.mysqlVersion !== mysqlVersion) return `${id} runs MySQL ${told.mysqlVersion}`;
  }
  return null;
}

function mayBeCompared({ told }: VerifiedPeer): boolean {
  return told?.isCurrent === true && told.verification?.reseed === null;
}

function verifiedByReplicas(peers: readonly VerifiedPeer[]): number {
  return Math.max(0, ...peers.map(({ told }) => told?.verification?.verifiedIndex ?? 0));
}

/** Returns a test for whether these statements may have changed an object. */
function changeTest(later: StatementRun | null): (object: CheckDifference) => boolean {
  if (later === null) return () => false;
  const { definitions } = later.scope;
  const isMentioned = mentionTest(definitions);
  return ({ kind, name }) => (kind === 'account' ? definitions.hasAccounts : isMentioned(name));
}

function findingsOf(
  incurable: readonly CheckDifference[],
  unknown: CheckReport['notCompared'],
): readonly VerificationFinding[] {
  const findings: VerificationFinding[] = [];
  for (const { name, odd } of incurable) {
    const text = `${name} differs on ${odd.join(', ')} even after a reseed from the primary`;
    findings.push({ code: 'nodes-differ', text });
  }
  for (const { name, reason } of unknown) {
    const text = `${name} could not be verified after a statement: ${reason}`;
    findings.push({ code: 'not-compared', text });
  }
  return findings.slice(0, namesShownMax);
}

/** Null when the node has carried out the order. */
async function faultOf(order: Promise<unknown>): Promise<CompareError | null> {
  try {
    await order;
    return null;
  } catch (thrown) {
    if (thrown instanceof CompareError) return thrown;
    throw thrown;
  }
}
