import type { CommittedStatement } from '../../mysql-bridge/formats/sql/committed-statement.ts';
import type { AuditEvent } from '../core/audit/audit-event.ts';
import { loggedEvent } from '../core/audit/logged-changes.ts';

/** A connection to the primary of a term, and the log index after which its command can commit. */
export interface WindowStart {
  readonly term: number;
  readonly connectionId: number;
  readonly after: number;
}

/** The entries of the Raft log whose statements a worker has been sent, without a gap. */
export interface SeenRange {
  readonly after: number;
  readonly upTo: number;
}

/** The statements that the connection of one command has committed while that command ran. */
export class LogWindow {
  /** The events of those statements, in the order of the log. */
  readonly events: AuditEvent[] = [];
  readonly connectionId: number;
  readonly start: WindowStart;
  /** The commit index when the command ended. */
  #upTo = Number.POSITIVE_INFINITY;
  /** The server may go on with the command, and commit more after its session has ended. */
  #isAbandoned = false;

  constructor(start: WindowStart) {
    this.start = start;
    this.connectionId = start.connectionId;
  }

  close(upTo: number, { isAbandoned }: { readonly isAbandoned: boolean }): void {
    this.#upTo = upTo;
    this.#isAbandoned = isAbandoned;
  }

  /** Takes statements of this connection id. Returns whether any of them belongs to the command. */
  take(statements: readonly CommittedStatement[]): boolean {
    const { after, term } = this.start;
    const own = statements.filter(
      (one) =>
        one.term === term && one.index > after && (one.index <= this.#upTo || this.#isAbandoned),
    );
    for (const statement of own) this.events.push(loggedEvent(statement));
    return own.length > 0;
  }

  /** `partial`: some of the entries were skipped, and will not be sent. */
  state(seen: SeenRange): 'waiting' | 'complete' | 'partial' {
    const { after } = this.start;
    if (this.#upTo <= after) return 'complete';
    if (seen.upTo < this.#upTo) return 'waiting';
    return seen.after <= after ? 'complete' : 'partial';
  }
}
