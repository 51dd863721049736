import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { MovedSchemas } from '../../../mysql-bridge/consumers/way-back.ts';
import { decodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid, type Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { queryOf, typeOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import { BinlogEvents } from '../../../node/changes/binlog-events.ts';
import { closeOnAbort, type LogAccess, openDump } from '../../../node/changes/follow-log.ts';
import { changedSchema } from '../../../node/changes/move/changed-schemas.ts';
import { type NodePorts, NodeTurns } from '../../../node/changes/node-turns.ts';
import { wireText } from '../cluster-connection.ts';
import { recordSchema } from '../import-record.ts';

const importRecord: MovedSchemas = { kind: 'only', names: [recordSchema], isLowerCase: false };
const pollMs = 10;
/** A new primary restates the status of each event. */
const eventStaysDisabled = /^ALTER DEFINER ?= ?\S+ EVENT \S+ DISABLE$/;

/**
 * Reads the cluster's log from a comparison on, and finds writes to the imported schemas that are
 * not the import's. The import's session is known by its writes to the import's record.
 */
export class OtherWriters implements Disposable {
  readonly #access: LogAccess;
  readonly #stop = new AbortController();
  readonly #schemas: () => MovedSchemas;
  readonly #seen: GtidSet;
  readonly #since: string;
  #transaction: { readonly gtid: Gtid; session: string | null } | null = null;
  #importSession: string | null = null;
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
    this.#seen = options.after.clone();
    this.#since = options.since ?? 'the comparison';
    this.#schemas = options.schemas;
    this.#access = { binlog, clock, name: '', isPatient: true, signal: this.#stop.signal };
    this.#read().catch((thrown) => {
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

  async #read(): Promise<void> {
    const access = this.#access;
    const turns = new NodeTurns(access.binlog, access);
    await turns.untilDone(async (endpoint) => {
      await using client = await openDump(endpoint, access);
      using _closer = closeOnAbort(client, access.signal);
      const events = new BinlogEvents(client, this.#seen, access.clock);
      while (this.#finding === null) {
        for (const event of await events.next()) this.#take(event);
        turns.served();
      }
    });
  }

  #take(event: Buffer): void {
    const type = typeOf(event);
    if (type === EventType.gtid || type === EventType.gtidTagged) {
      const { body } = decodeEvent(event);
      if ('gtid' in body) this.#transaction = { gtid: body.gtid, session: null };
    }
    const transaction = this.#transaction;
    if (transaction === null) return;
    const { gtid } = transaction;
    if (endsTransaction(event, transaction.session === null)) this.#seen.add(gtid);
    if (type === EventType.query)
      transaction.session ??= `${gtid.serverUuid} ${queryOf(event).threadId}`;
    if (transaction.session === this.#importSession || eventStaysDisabled.test(textOf(event)))
      return;
    if (changedSchema(event, importRecord) !== null) this.#importSession = transaction.session;
    const schema = changedSchema(event, this.#schemas());
    if (schema !== null)
      this.#finding ??= `another session has written to ${schema} in the cluster since ${this.#since} (transaction ${formatGtid(gtid)})`;
  }
}

function endsTransaction(event: Buffer, isFirst: boolean): boolean {
  if (typeOf(event) !== EventType.query) return typeOf(event) === EventType.xid;
  const text = textOf(event);
  return isFirst ? text !== 'BEGIN' : text === 'COMMIT' || text === 'ROLLBACK';
}

function textOf(event: Buffer): string {
  return typeOf(event) === EventType.query ? wireText(queryOf(event).statement) : '';
}
