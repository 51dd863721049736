/** Records that are missing from the audit log for one reason. */
export interface AuditLoss {
  /** `unclean-stop`: the node died, or could not write its last records before it stopped. */
  readonly reason: 'queue-full' | 'write-failed' | 'sync-failed' | 'unclean-stop';
  /** Null if the number is unknown. */
  readonly count: number | null;
  /** The system's error code, such as ENOSPC. */
  readonly error?: string | undefined;
  /** When the first of them was lost. */
  readonly since?: string | undefined;
}

/** The losses that the audit log does not report yet, summed by reason. Pure. */
export class Losses {
  readonly #byReason = new Map<AuditLoss['reason'], AuditLoss>();

  get all(): readonly AuditLoss[] {
    return [...this.#byReason.values()];
  }

  add(loss: AuditLoss): void {
    const first = this.#byReason.get(loss.reason);
    const count = loss.count === null ? null : loss.count + (first?.count ?? 0);
    this.#byReason.set(loss.reason, { ...(first ?? loss), count });
  }

  /** Forgets an element of `all`, but not what was added to it since. */
  markReported(loss: AuditLoss): void {
    const current = this.#byReason.get(loss.reason) ?? loss;
    const count = (current.count ?? 0) - (loss.count ?? 0);
    if (count === 0) this.#byReason.delete(loss.reason);
    else this.#byReason.set(loss.reason, { ...current, count });
  }
}
