import type { CheckReport } from '../compare/check-report.ts';
import { allMentions, noMentions } from '../compare/core/mentions.ts';
import type { StatementScope } from '../compare/core/statement-scope.ts';
import { type Doubt, settlesDoubts } from './core/doubts.ts';
import { joinRetriedRows, type RetriedRows } from './core/retried-rows.ts';
import { mentionsOf } from './statement-causes.ts';
import type { VerificationRecord } from './verification-record.ts';
import type { Dispute, VerificationFinding, VerifiedPeer } from './verification-status.ts';

/** The tables may be large, so the pause is a multiple of the time that the last recheck took. */
const restFactorAfterChange = 4;
const restFactor = 50;
const restMsMin = 30_000;

/** The objects that the primary compares although no statement has touched them. */
export interface Recheck {
  readonly disputes: readonly Dispute[];
  /** The objects in which replicas were told that they differ, also by an earlier primary. */
  readonly differing: readonly string[];
  readonly retried: RetriedRows | null;
  /** The doubts about servers, by node. Any doubt has all data compared. */
  readonly doubts: ReadonlyMap<string, Doubt>;
  /** Changes whenever a comparison could show something new, as when a replica is back. */
  readonly situation: string;
}

/** `replicas` are those that can be compared. */
export function recheckOf(
  self: string,
  record: VerificationRecord,
  replicas: readonly VerifiedPeer[],
): Recheck {
  const { disputes } = record;
  const all = [
    { id: self, state: record },
    ...replicas.map(({ id, reported }) => ({ id, state: reported?.verification })),
  ];
  const retried = all.map(({ id, state }) => [id, state?.retried ?? null] as const);
  const doubts = all.flatMap(({ id, state }) => (state?.doubt ? [[id, state.doubt] as const] : []));
  const differing = replicas.flatMap(({ reported }) => reported?.verification.differsIn ?? []);
  const situation = JSON.stringify([retried, doubts, disputes.map(({ name }) => name), differing]);
  return {
    disputes,
    differing,
    retried: joinRetriedRows(retried.map(([, rows]) => rows)),
    doubts: new Map(doubts),
    situation,
  };
}

export function isEmptyRecheck({ disputes, differing, retried, doubts }: Recheck): boolean {
  return disputes.length + differing.length + doubts.size === 0 && retried === null;
}

/** The doubts that end because these servers are equal. */
export function settledDoubts(
  recheck: Recheck | null,
  servers: { readonly equal: readonly string[]; readonly serverCount: number },
): Recheck['doubts'] | null {
  return recheck && settlesDoubts({ ...servers, doubts: recheck.doubts }) ? recheck.doubts : null;
}

/** Says when disputed objects, and the tables of careful retries, are compared. */
export class RecheckSchedule {
  #last = {
    situation: '',
    begunMs: Number.NEGATIVE_INFINITY,
    endedMs: Number.NEGATIVE_INFINITY,
    tookMs: 0,
  };
  #hastenedMs = Number.NEGATIVE_INFINITY;

  isDue(recheck: Recheck, nowMs: number): boolean {
    if (isEmptyRecheck(recheck)) return false;
    const { begunMs, endedMs, tookMs } = this.#last;
    if (this.#hastenedMs > begunMs) return true;
    if (recheck.situation !== this.#last.situation)
      return nowMs - endedMs >= tookMs * restFactorAfterChange;
    return nowMs - endedMs >= Math.max(restMsMin, tookMs * restFactor);
  }

  /** The next recheck is due at once. One that has begun may have read the data too early. */
  hasten(nowMs: number): void {
    this.#hastenedMs = nowMs;
  }

  /** A recheck that a replica has missed is followed by the shorter pause. */
  done(
    { situation }: Recheck,
    run: { readonly begunMs: number; readonly endedMs: number; readonly hadAllReplicas: boolean },
  ): void {
    const { begunMs, endedMs, hadAllReplicas } = run;
    this.#last = {
      situation: hadAllReplicas ? situation : '',
      begunMs,
      endedMs,
      tookMs: endedMs - begunMs,
    };
  }
}

export function recheckScope({ disputes, differing, retried, doubts }: Recheck): StatementScope {
  const names = [...disputes.map(({ name }) => name), ...differing, ...(retried?.tables ?? [])];
  const mentions = retried?.tables === null || doubts.size > 0 ? allMentions : mentionsOf(names);
  return { definitions: mentions, rows: mentions, allRows: mentions, renames: noMentions };
}

export function recheckFindings(
  { retried, doubts }: Recheck,
  { notCompared }: CheckReport,
): readonly VerificationFinding[] {
  const isWhole = doubts.size > 0 || retried?.tables === null;
  const cause = doubts.size > 0 ? 'sql_log_bin was set' : 'a retried transaction';
  return notCompared
    .filter(({ name }) => name !== null && (isWhole || retried?.tables?.includes(name)))
    .map(({ name, reason }) => ({
      code: 'not-compared',
      text: `${name} could not be compared after ${cause}: ${reason}`,
    }));
}
