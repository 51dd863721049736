import type { AuditRecord } from '../../base/audit-record.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import type { CommittedStatement } from '../../mysql-bridge/formats/sql/committed-statement.ts';
import { loggedEvent } from '../core/audit/logged-changes.ts';
import type { SharedServedIds } from '../shared-served-ids.ts';
import { recordOf } from './audit-records.ts';

/** Within this time, the primary's node has noticed that the link to another node is dead. */
const holdMs = scaledDeadline(120_000);
const heldBytesMax = 32 * 1024 * 1024;
/** What a statement takes besides its text. */
const statementBytes = 2000;
const nobody = { port: null, session: null, account: null, client: null } as const;

interface HeldChange {
  readonly statement: CommittedStatement;
  readonly timeMs: number;
  readonly dueMs: number;
}

export interface UnclaimedOptions {
  readonly servedIds: SharedServedIds;
  readonly wallMs: () => number;
  readonly monotonicMs: () => number;
}

/**
 * Finds the changes that no client's node may have recorded: those of root, of an event or of the
 * node itself, and those of a command that was given up. The changes of other commands are held
 * for a while, because their node may turn out to have died before it has read them in its log.
 */
export class UnclaimedChanges {
  readonly #options: UnclaimedOptions;
  readonly #held = new Set<HeldChange>();
  #heldBytes = 0;

  constructor(options: UnclaimedOptions) {
    this.#options = options;
  }

  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** Returns the record of a committed statement, unless that is left to the node of its client. */
  take(statement: CommittedStatement): AuditRecord | null {
    const { monotonicMs, servedIds, wallMs } = this.#options;
    const change = { statement, timeMs: wallMs(), dueMs: monotonicMs() + holdMs };
    if (statement.isRecovered) return recordOfChange(change, { mayRepeat: true });
    if (!statement.isOwnTerm) return null;
    const claim = servedIds.claimOn(statement, statement.index);
    if (claim === 'none' || claim === 'given-up')
      return recordOfChange(change, { mayRepeat: claim === 'given-up' });
    this.#held.add(change);
    this.#heldBytes += sizeOf(change);
    for (const oldest of this.#held) {
      if (this.#heldBytes <= heldBytesMax) break;
      this.#forget(oldest);
    }
    return null;
  }

  /** Returns the records of the held changes whose commands have been given up since. */
  sweep(): readonly AuditRecord[] {
    const { monotonicMs, servedIds } = this.#options;
    const nowMs = monotonicMs();
    const records: AuditRecord[] = [];
    for (const change of this.#held) {
      const claim = servedIds.claimOn(change.statement, change.statement.index);
      const isGivenUp = claim === 'given-up';
      const isSettled = change.dueMs <= nowMs && claim !== 'running';
      if (isGivenUp) records.push(recordOfChange(change, { mayRepeat: true }));
      if (isGivenUp || isSettled) this.#forget(change);
    }
    return records;
  }

  #forget(change: HeldChange): void {
    this.#held.delete(change);
    this.#heldBytes -= sizeOf(change);
  }
}

function sizeOf({ statement }: HeldChange): number {
  return statementBytes + statement.text.length;
}

function recordOfChange(
  { statement, timeMs }: HeldChange,
  { mayRepeat }: { readonly mayRepeat: boolean },
): AuditRecord {
  const action = { ...nobody, connectionId: statement.connectionId, timeMs };
  const record = recordOf(action, loggedEvent(statement));
  return mayRepeat ? { ...record, recovered: true } : record;
}
