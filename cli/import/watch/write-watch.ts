import type { Clock } from '../../../base/clock.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { poll } from '../../../base/poll.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { storedName, storedTable } from '../../../mysql-bridge/formats/sql/table-names.ts';
import { committedNow } from '../../../node/changes/follow-log.ts';
import type { FoundPorts } from '../../changes/find-ports.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import { objectLabel } from '../core/statement-target.ts';
import { AttemptSession } from '../follow/attempt-session.ts';
import { blobOf, recordSchema } from '../import-record.ts';
import { executedGtids, type RunSql, readValue } from '../move/sql.ts';
import { ForeignWrites, type WatchedSchema } from './foreign-writes.ts';
import {
  accountObject,
  accountsSchema,
  type ImportSessions,
  LoggedWrites,
  type WritingTransaction,
  type WrittenObject,
} from './logged-writes.ts';
import { readWrites } from './read-writes.ts';

export interface WatchShell {
  readonly target: ImportTarget;
  readonly clock: Clock;
  findPorts(): Promise<FoundPorts>;
  /** Whether an unfinished import has an account of this user. */
  hasUser(user: string): boolean;
}

/** Why an import must not remove something. */
export interface RemovalObstacle {
  /** False if it is only unknown whether somebody else has written. */
  readonly isCertain: boolean;
  readonly why: string;
}

interface StoredWatch extends ImportSessions {
  readonly seen: string;
  readonly schemas: readonly WatchedSchema[];
}

const table = `${recordSchema}.watched`;
const saveEveryMs = 10_000;
const retryMs = 5000;
const pollMs = 10;
const namedMax = 3;

/**
 * Reads the cluster's log while an import runs, and stores how far it is. So the import, and the
 * next one, know what other sessions have written to its schemas, on whichever primary.
 */
export class WriteWatch implements Disposable {
  readonly #shell: WatchShell;
  readonly #isLowerCase: boolean;
  /** What the cluster had executed before this import looked at its schemas. */
  readonly #opened: GtidSet;
  readonly #stop = new AbortController();
  readonly #tasks = new DisposableStack();
  readonly #writes: LoggedWrites;
  #foreign: ForeignWrites;
  #seen: GtidSet;
  /** Why the log cannot be read at the moment. */
  #failure: string | null = null;

  private constructor(
    shell: WatchShell,
    { opened, isLowerCase }: { readonly opened: GtidSet; readonly isLowerCase: boolean },
    stored: StoredWatch | undefined,
  ) {
    this.#shell = shell;
    this.#isLowerCase = isLowerCase;
    this.#opened = opened;
    this.#writes = new LoggedWrites(isLowerCase, stored);
    this.#foreign = new ForeignWrites(stored?.schemas ?? []);
    this.#seen = stored === undefined ? opened.clone() : GtidSet.parse(stored.seen);
  }

  static async open(shell: WatchShell, run: RunSql): Promise<WriteWatch> {
    const found = await run(
      `SELECT 1 FROM information_schema.tables WHERE table_schema = '${recordSchema}' AND table_name = 'watched'`,
    );
    const text = found.length === 0 ? null : await readValue(run, `SELECT what FROM ${table}`);
    const isLowerCase = (await readValue(run, 'SELECT @@lower_case_table_names')) !== '0';
    const facts = { opened: await executedGtids(run), isLowerCase };
    return new WriteWatch(shell, facts, text === null ? undefined : JSON.parse(text));
  }

  /** `checked` were just found to hold nothing of others. `earlier` are of unfinished imports. */
  start(schemas: Readonly<Record<'checked' | 'earlier', readonly string[]>>): void {
    const checked = schemas.checked.map((name) => this.#stored(name));
    const earlier = new Set(schemas.earlier.map((name) => this.#stored(name)));
    const kept = this.#foreign.schemas.filter(
      ({ name }) => earlier.has(name) && !checked.includes(name),
    );
    if (kept.length === 0) this.#seen = this.#opened.clone();
    this.#foreign = new ForeignWrites(kept);
    for (const name of earlier.difference(new Set(kept.map((one) => one.name))))
      this.#foreign.doubt(name, this.#opened);
    for (const name of checked) this.#foreign.watch(name, this.#opened);
    this.#read().catch(endOnAssertion);
  }

  /** Stores the state now, and from then on regularly. */
  async keep(run: RunSql): Promise<void> {
    await run(`CREATE DATABASE IF NOT EXISTS ${recordSchema}`);
    await run(`CREATE TABLE IF NOT EXISTS ${table} (id INT PRIMARY KEY, what LONGBLOB NOT NULL)`);
    await this.#save(run);
    const save = async (): Promise<void> => {
      using session = new AttemptSession(this.#shell.target, 'text');
      // After a failure, the next import only has to read more of the log.
      await this.#save(session.run).catch(() => undefined);
    };
    this.#tasks.defer(poll(this.#shell.clock, { everyMs: saveEveryMs }, save));
  }

  /** Watches a schema that does not exist yet. */
  async add(name: string, run: RunSql): Promise<void> {
    this.#foreign.watch(this.#stored(name), await executedGtids(run));
    await this.#save(run);
  }

  /** A comparison has found these schemas equal to the source, after these transactions. */
  accept(schemas: readonly string[], upTo: GtidSet): void {
    for (const name of schemas) this.#foreign.accept(this.#stored(name), upTo);
  }

  /** `work` ends as soon as it loses its session, so no other can have that session's id. */
  async duringSession<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#writes.keepsSessions = true;
    return await work().finally(() => {
      this.#writes.keepsSessions = false;
    });
  }

  /** Reads the log up to now. Null if the object, or the schema, holds nothing of others. */
  async obstacle(object: WrittenObject, run: RunSql): Promise<RemovalObstacle | null> {
    const committed = await this.#catchUp(run);
    const stored = { ...object, ...storedTable(object, this.#isLowerCase) };
    const written = this.#foreign.writtenIn(stored);
    const more = written.length > namedMax ? ` and ${written.length - namedMax} more` : '';
    const names = written.slice(0, namedMax).join(', ') + more;
    if (written.length > 0)
      return { isCertain: true, why: `another session has written to ${names} in the cluster` };
    const gap = this.#foreign.isInDoubt(stored.schema) ? 'the log does not tell any more' : null;
    const cause = committed.isSubsetOf(this.#seen) ? gap : this.#failure;
    if (cause === null) return null;
    const label = objectLabel(object.kind, object.schema, object.name);
    const why = `it is unknown whether another session has written to ${label} in the cluster (${cause})`;
    return { isCertain: false, why };
  }

  /** Reads the log up to now, and returns the users whose accounts another session has changed. */
  async changedUsers(users: readonly string[], run: RunSql): Promise<ReadonlySet<string>> {
    await this.#catchUp(run);
    return new Set(users.filter((user) => this.#foreign.writtenIn(accountObject(user)).length > 0));
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#tasks.dispose();
  }

  /** Returns what the cluster has committed, when that was read or the log cannot be read. */
  async #catchUp(run: RunSql): Promise<GtidSet> {
    const committed = await executedGtids(run);
    while (this.#failure === null && !committed.isSubsetOf(this.#seen))
      await this.#shell.clock.delay(pollMs, { signal: this.#stop.signal });
    return committed;
  }

  async #read(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      await this.#readUntilFailure().catch(async (thrown: unknown) => {
        endOnAssertion(thrown);
        this.#failure = `its log cannot be read: ${messageOf(thrown)}`;
        await this.#shell.clock.delay(retryMs, { signal }).catch(() => undefined);
      });
    }
  }

  /** Returns after it has skipped a part of the log that the nodes no longer have. */
  async #readUntilFailure(): Promise<void> {
    const { binlog } = await this.#shell.findPorts();
    const { clock } = this.#shell;
    const access = { binlog, clock, name: '', isPatient: false, signal: this.#stop.signal };
    const reading = {
      writes: this.#writes,
      seen: this.#seen,
      take: this.#take.bind(this),
      onServed: () => {
        this.#failure = null;
      },
    };
    await readWrites(reading, access).catch(async (thrown: unknown) => {
      const code = codeOf(thrown);
      if (code !== 'CHANGES_CURSOR_EXPIRED' && code !== 'CHANGES_CURSOR_UNKNOWN') throw thrown;
      const isOld = !this.#opened.isSubsetOf(this.#seen);
      const next = isOld ? this.#opened.clone() : await committedNow(access);
      for (const { name, since } of this.#foreign.schemas)
        if (!next.isSubsetOf(GtidSet.parse(since))) this.#foreign.doubt(name, next);
      this.#seen = next;
      if (!isOld) throw thrown;
    });
  }

  #take(transaction: WritingTransaction): void {
    // Others may have dropped the user at one host, and kept their changes at another.
    const changes = transaction.changes.filter(
      ({ schema, name, isEmptied }) =>
        schema !== accountsSchema ||
        (this.#shell.hasUser(name) && (transaction.isImport || !isEmptied)),
    );
    this.#foreign.take({ ...transaction, changes });
  }

  async #save(run: RunSql): Promise<void> {
    const { sessions, sequence } = this.#writes.known;
    const { schemas } = this.#foreign;
    const stored: StoredWatch = { sessions, sequence, schemas, seen: String(this.#seen) };
    await run(`REPLACE INTO ${table} VALUES (1, ${blobOf(stored)})`);
  }

  #stored(name: string): string {
    return storedName(name, this.#isLowerCase);
  }
}
