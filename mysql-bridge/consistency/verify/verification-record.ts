import { assertNever } from '../../../base/assert.ts';
import type { PendingReseed } from '../repair/core/repair-types.ts';
import { type Doubt, nextDoubt } from './core/doubts.ts';
import { joinRetriedRows, type RetriedRows } from './core/retried-rows.ts';
import type { GuessedTable } from './pending-guesses.ts';
import type { Dispute, LogStretch, OpenObject } from './verification-status.ts';

// What a node knows about its own data, and every way in which that changes. Pure.

/** `VerificationStatus` explains the fields that it shares. */
export interface VerificationRecord {
  readonly verifiedIndex: number;
  /** Some objects are verified only up to here, so this is where a restart must begin. */
  readonly postponedAfter: number | null;
  /** On a replica, what the primary has left open. */
  readonly open: readonly OpenObject[];
  /** On the primary: a replica is verified only up to here, and may be the next primary. */
  readonly replicasAfter: number | null;
  /** Beyond any log index while this server is the primary. */
  readonly ledUpTo: number | null;
  readonly inherited: LogStretch | null;
  readonly retried: RetriedRows | null;
  readonly guessed: readonly GuessedTable[];
  readonly doubt: Doubt | null;
  readonly differsIn: readonly string[];
  readonly disputes: readonly Dispute[];
  readonly reseed: PendingReseed | null;
  readonly damage: string | null;
}

export const emptyRecord: VerificationRecord = {
  verifiedIndex: 0,
  postponedAfter: null,
  open: [],
  replicasAfter: null,
  ledUpTo: null,
  inherited: null,
  retried: null,
  guessed: [],
  doubt: null,
  differsIn: [],
  disputes: [],
  reseed: null,
  damage: null,
};

export type Transition =
  | { readonly kind: 'verified'; readonly upTo: number }
  | {
      readonly kind: 'postponed';
      readonly after: number | null;
      readonly open?: readonly OpenObject[];
    }
  | { readonly kind: 'replicas-polled'; readonly after: number | null }
  /** What the former primary has left open is verified again, and so is a copy of such data. */
  | { readonly kind: 'fell-back'; readonly to: number }
  /** An operator's check, which began at `upTo`, has found all data equal. */
  | { readonly kind: 'all-verified'; readonly upTo: number }
  | { readonly kind: 'retried'; readonly rows: RetriedRows }
  | { readonly kind: 'guesses-changed'; readonly tables: readonly GuessedTable[] }
  | { readonly kind: 'doubted'; readonly reason: string; readonly wallMs: number }
  /** A comparison settles only the retries and the doubt that were known when it began. */
  | {
      readonly kind: 'found-equal';
      readonly retriedUpTo: number;
      readonly doubtId?: number | undefined;
    }
  | { readonly kind: 'differences-found'; readonly names: readonly string[] }
  | { readonly kind: 'differences-gone'; readonly names: readonly string[] }
  | { readonly kind: 'disputes-ruled'; readonly disputes: readonly Dispute[] }
  | { readonly kind: 'reseeds-accepted'; readonly by: readonly string[] }
  /** A later primary has taken over the disputes. */
  | { readonly kind: 'disputes-passed-on' }
  | ({ readonly kind: 'repair-changed' } & Pick<VerificationRecord, 'damage' | 'reseed'>)
  /** `originIndex` is that of the copy from which the data began. */
  | { readonly kind: 'server-started'; readonly appliedIndex: number; readonly originIndex: number }
  | { readonly kind: 'data-replaced' }
  /** The server is about to become writable. `unverified` is what has no verdict yet. */
  | { readonly kind: 'taking-over'; readonly unverified: LogStretch | null }
  | { readonly kind: 'promoted' }
  /** The server has executed nothing after `lastIndex` as the primary. */
  | { readonly kind: 'demoted'; readonly lastIndex: number }
  | { readonly kind: 'successor-verified' }
  | { readonly kind: 'inheritance-verified' };

/** The names are part of the node's status. */
const namesMax = 100;
const stillLeading = Number.MAX_SAFE_INTEGER;
const nothingOpen = { postponedAfter: null, open: [], replicasAfter: null } as const;

export function nextRecord(record: VerificationRecord, transition: Transition): VerificationRecord {
  return { ...record, ...changeOf(record, transition) };
}

/** Every object is verified up to this log index. */
export function wholeIndexOf({ verifiedIndex, postponedAfter }: VerificationRecord): number {
  return Math.min(verifiedIndex, postponedAfter ?? Infinity);
}

/** Where verification resumes once this server has stopped, or is no longer the primary. */
export function resumeIndexOf(record: VerificationRecord): number {
  return Math.min(wholeIndexOf(record), record.replicasAfter ?? Infinity);
}

function changeOf(record: VerificationRecord, transition: Transition): Partial<VerificationRecord> {
  const { verifiedIndex, retried, doubt, differsIn, disputes, ledUpTo } = record;
  switch (transition.kind) {
    case 'verified':
      return { verifiedIndex: Math.max(verifiedIndex, transition.upTo) };
    case 'postponed':
      return { postponedAfter: transition.after, open: transition.open ?? [] };
    case 'replicas-polled':
      return { replicasAfter: transition.after };
    case 'fell-back':
      return { ...nothingOpen, verifiedIndex: Math.min(wholeIndexOf(record), transition.to) };
    case 'all-verified':
      return { ...nothingOpen, verifiedIndex: transition.upTo };
    case 'retried':
      return { retried: joinRetriedRows([retried, transition.rows]) };
    case 'guesses-changed':
      return { guessed: transition.tables };
    case 'doubted':
      return { doubt: nextDoubt(doubt, transition.reason, transition.wallMs) };
    case 'found-equal':
      return {
        retried: (retried?.last ?? 0) <= transition.retriedUpTo ? null : retried,
        doubt: doubt?.id === transition.doubtId ? null : doubt,
      };
    case 'differences-found':
      return { differsIn: [...new Set([...differsIn, ...transition.names])].slice(0, namesMax) };
    case 'differences-gone':
      return { differsIn: differsIn.filter((name) => !transition.names.includes(name)) };
    case 'disputes-ruled':
      return { disputes: transition.disputes };
    case 'reseeds-accepted':
      return {
        disputes: disputes.filter(({ odd }) => odd.some((id) => !transition.by.includes(id))),
      };
    case 'disputes-passed-on':
      return { disputes: [] };
    case 'repair-changed':
      return { reseed: transition.reseed, damage: transition.damage };
    case 'server-started': {
      // A server that was rebuilt, or lost transactions in a crash, executes statements again.
      const kept = Math.min(verifiedIndex, transition.appliedIndex);
      return { verifiedIndex: Math.max(kept, transition.originIndex) };
    }
    case 'data-replaced':
      // A doubt stays, because the new data may come from a copy of the old.
      return { disputes: [], differsIn: [], ledUpTo: null };
    case 'taking-over':
      return {
        ledUpTo: stillLeading,
        inherited: joinStretches(record.inherited, transition.unverified),
      };
    case 'promoted':
      return { differsIn: [] };
    case 'demoted':
      // The next primary compares this server in all that it may not have verified itself.
      return {
        ...nothingOpen,
        verifiedIndex: resumeIndexOf(record),
        ledUpTo: ledUpTo === null ? null : Math.min(ledUpTo, transition.lastIndex),
      };
    case 'successor-verified':
      return { ledUpTo: null };
    case 'inheritance-verified':
      return { inherited: null };
    default:
      return assertNever(transition);
  }
}

function joinStretches(one: LogStretch | null, other: LogStretch | null): LogStretch | null {
  if (one === null || other === null) return one ?? other;
  return { after: Math.min(one.after, other.after), upTo: Math.max(one.upTo, other.upTo) };
}
