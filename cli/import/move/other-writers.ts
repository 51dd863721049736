import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { isMoved, type MovedSchemas } from '../../../mysql-bridge/consumers/way-back.ts';
import { formatGtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { LogAccess } from '../../../node/changes/follow-log.ts';
import type { NodePorts } from '../../../node/changes/node-turns.ts';
import { LoggedWrites, type WritingTransaction } from '../watch/logged-writes.ts';
import { readWrites } from '../watch/read-writes.ts';

const pollMs = 10;

/**
 * Reads the cluster's log from a comparison on, and finds the first write to the imported schemas
 * that is not the import's.
 */
export class OtherWriters implements Disposable {
  readonly after: GtidSet;
  readonly #access: LogAccess;
  readonly #stop = new AbortController();
  readonly #schemas: () => MovedSchemas;
  readonly #seen: GtidSet;
  readonly #since: string;
  #finding: string | null = null;

  constructor(options: {
    readonly after: GtidSet;
    /** What happened at `after`, for messages. */
    readonly since?: string;
    readonly schemas: () => MovedSchemas;
    readonly binlog: NodePorts;
    readonly clock: Clock;
  }) {
    const { binlog, clock } = options;
    this.after = options.after;
    this.#seen = options.after.clone();
    this.#since = options.since ?? 'the comparison';
    this.#schemas = options.schemas;
    this.#access = { binlog, clock, name: '', isPatient: true, signal: this.#stop.signal };
    const writes = new LoggedWrites(options.schemas().isLowerCase);
    const reading = { writes, seen: this.#seen, take: this.#take.bind(this) };
    readWrites(reading, this.#access).catch((thrown) => {
      endOnAssertion(thrown);
      this.#finding ??= `the cluster's log since ${this.#since} cannot be read: ${messageOf(thrown)}`;
    });
  }

  /** Why the comparison no longer holds; null while it does. */
  get finding(): string | null {
    return this.#finding;
  }

  /** Waits until these transactions have been read, and rejects if there is a finding. */
  async check(committed: GtidSet, signal: AbortSignal): Promise<void> {
    while (this.#finding === null && !committed.isSubsetOf(this.#seen))
      await this.#access.clock.delay(pollMs, { signal });
    if (this.#finding !== null) throw new Error(this.#finding);
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  #take({ gtid, isImport, changes }: WritingTransaction): void {
    const change = changes.find(({ schema }) => isMoved(schema, this.#schemas()));
    if (isImport || change === undefined) return;
    this.#finding ??= `another session has written to ${change.schema} in the cluster since ${this.#since} (transaction ${formatGtid(gtid)})`;
    this.#stop.abort();
  }
}
