import { assertNever } from '../../../base/assert.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import { precondition } from '../../../base/precondition.ts';
import type { RaftStatus } from '../../../raft/raft-api.ts';
import { nameOf, type RowRange, type TableName } from '../../formats/sql/table-sql.ts';
import { messageWithoutValues } from '../../formats/sql/without-values.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import type { CompareAnswers, CompareRequest, RowRepairStep } from '../compare/compare-protocol.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { CopySource } from '../repair/copy-source.ts';
import type { RebuildHistory } from '../repair/rebuild-history.ts';
import type { RowTransaction } from './row-transaction.ts';

type Admin = Pick<ServerAdmin, 'setSuperReadOnly' | 'syncToDisk'>;
type Begin = Extract<RowRepairStep, { readonly step: 'begin' }>;

export interface RepairTargetParts {
  readonly raft: { readonly status: Pick<RaftStatus, 'id' | 'leaderId' | 'term'> };
  /** Returns a new object after each start of the server, and null while none runs. */
  admin(): Admin | null;
  isReplica(): boolean;
  readonly copies: Pick<CopySource, 'distrust'> | undefined;
  readonly history: Pick<RebuildHistory, 'add' | 'earlierOf'> | undefined;
  openTransaction(): RowTransaction;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A repair ends when its sender has been silent for this long. */
const idleMsMax = scaledDeadline(30_000);
const retryMs = 200;

/** Runs a replica's side of row repairs, one at a time. */
export class RepairTarget {
  readonly #parts: RepairTargetParts;
  #current: OpenRepair | null = null;
  #ended: Promise<void> = Promise.resolve();
  #stopIdleTimer: () => void = () => undefined;

  constructor(parts: RepairTargetParts) {
    this.#parts = parts;
  }

  /** Grows while a step is being carried out. */
  get progress(): number {
    return this.#current?.transaction.progress ?? 0;
  }

  /** Rejects with CompareError, and then the repair is over. */
  async step({ session, with: step }: CompareRequest<'repair'>): Promise<CompareAnswers['repair']> {
    const repair = step.step === 'begin' ? await this.#open(session, step) : this.#current;
    if (repair?.session !== session)
      throw new CompareError('moment', `${this.#parts.raft.status.id} has ended the repair`);
    this.#stopIdleTimer();
    try {
      await repair.run(step);
    } catch (thrown) {
      endOnAssertion(thrown);
      if (this.#current === repair) void this.stop();
      const reason = messageWithoutValues(messageOf(thrown));
      this.#parts.logger.warn('rows-not-repaired', { reason });
      throw thrown instanceof CompareError ? thrown : new CompareError('moment', reason);
    }
    if (this.#current !== repair) return { rows: repair.rows };
    if (step.step === 'commit') await this.stop();
    else this.#stopIdleTimer = after(this.#parts.clock, idleMsMax, () => void this.stop());
    return { rows: repair.rows };
  }

  /**
   * Rolls back an open repair. Once this settles, no repair can commit, and the server is protected
   * from writes again or has ended. Never rejects.
   */
  stop(): Promise<void> {
    this.#stopIdleTimer();
    if (this.#current !== null) this.#ended = this.#current.end();
    this.#current = null;
    return this.#ended;
  }

  async #open(session: string, begin: Begin): Promise<OpenRepair> {
    const ended = this.stop();
    await ended;
    const admin = this.#parts.admin();
    if (admin === null || this.#current !== null || ended !== this.#ended)
      throw new CompareError('moment', `${this.#parts.raft.status.id} cannot be repaired now`);
    this.#current = new OpenRepair(this.#parts, { session, begin, admin });
    return this.#current;
  }
}

class OpenRepair {
  readonly session: string;
  readonly transaction: RowTransaction;
  readonly #parts: RepairTargetParts;
  readonly #begin: Begin;
  readonly #admin: Admin;
  readonly #term: number;
  readonly #counts = { deleted: 0, inserted: 0 };
  /** The ranges that were deleted, and do not have the primary's checksum yet. */
  readonly #unverified = new Set<string>();
  #running: Promise<unknown> = Promise.resolve();
  #isEnded = false;

  constructor(
    parts: RepairTargetParts,
    request: { readonly session: string; readonly begin: Begin; readonly admin: Admin },
  ) {
    this.#parts = parts;
    this.session = request.session;
    this.#begin = request.begin;
    this.#admin = request.admin;
    this.#term = parts.raft.status.term;
    this.transaction = parts.openTransaction();
  }

  get rows(): number {
    return Math.max(this.#counts.deleted, this.#counts.inserted);
  }

  run(step: RowRepairStep): Promise<void> {
    const done = this.#running.then(() => this.#run(step));
    this.#running = done.catch(() => undefined);
    return done;
  }

  async end(): Promise<void> {
    const { admin, clock } = this.#parts;
    this.#isEnded = true;
    await this.transaction.close();
    await this.#running;
    // MySQL lets a commit in progress finish before this takes effect, and refuses any later one.
    while (admin() === this.#admin) {
      try {
        return await this.#admin.setSuperReadOnly(true);
      } catch (thrown) {
        endOnAssertion(thrown);
        await clock.delay(retryMs);
      }
    }
  }

  async #run(step: RowRepairStep): Promise<void> {
    const { transaction } = this;
    this.#expectUnchanged();
    switch (step.step) {
      case 'begin':
        precondition(step.primary !== this.#parts.raft.status.id, 'another node is the primary');
        await this.#refuseRepetition();
        await transaction.begin(step);
        this.#expectUnchanged();
        return await this.#admin.setSuperReadOnly(false);
      case 'delete':
        this.#expectNamed(step.table);
        this.#unverified.add(rangeKey(step));
        this.#counts.deleted += await transaction.delete(step.table, step.range);
        return;
      case 'insert':
        this.#expectNamed(step.table);
        this.#counts.inserted += step.page.rows.length;
        return await transaction.insert(step.table, step.page);
      case 'verify':
        if ((await transaction.checksum(step.table, step.range)) !== step.checksum)
          throw new CompareError('moment', `the copied rows of ${nameOf(step.table)} differ too`);
        this.#unverified.delete(rangeKey(step));
        return;
      case 'commit':
        return await this.#commit();
      default:
        return assertNever(step);
    }
  }

  async #commit(): Promise<void> {
    const { clock, copies, logger, history } = this.#parts;
    const { primary, tables, unexplained } = this.#begin;
    precondition(this.#unverified.size === 0, "each replaced range has the primary's checksum");
    await this.transaction.prepare();
    // No server may be built from a copy that has the old rows, even if this node crashes now.
    await copies?.distrust(clock.wallMs());
    this.#expectUnchanged();
    await this.transaction.commit();
    logger.warn('rows-repaired', { primary, tables: tables.map(nameOf), rows: this.rows });
    await this.#admin.syncToDisk();
    await copies?.distrust(clock.wallMs());
    if (unexplained.length > 0) await history?.add(unexplained.map(historyName), clock.wallMs());
  }

  /** If the same table differs again without a cause, the fault is not only in its rows. */
  async #refuseRepetition(): Promise<void> {
    const { clock, history, raft } = this.#parts;
    const names = this.#begin.unexplained.flatMap((name) => [name, historyName(name)]);
    const earlier = names.length === 0 ? null : await history?.earlierOf(names, clock.wallMs());
    if (!earlier) return;
    throw new CompareError('never', `${raft.status.id} was repaired for ${earlier} before`);
  }

  /** Only the tables that `begin` names were checked for triggers and computed indexes. */
  #expectNamed(table: TableName): void {
    const isNamed = this.#begin.tables.some(
      ({ schema, name }) => schema === table.schema && name === table.name,
    );
    precondition(isNamed, `${nameOf(table)} is among the tables of the repair`);
  }

  #expectUnchanged(): void {
    const { admin, isReplica, raft } = this.#parts;
    const { id, leaderId, term } = raft.status;
    const { primary } = this.#begin;
    const isSame = admin() === this.#admin && leaderId === primary && term === this.#term;
    if (this.#isEnded) throw new CompareError('moment', `${id} has ended the repair`);
    if (!isSame || !isReplica())
      throw new CompareError('moment', `${id} is not a replica of ${primary} now`);
  }
}

function rangeKey({
  table,
  range,
}: {
  readonly table: TableName;
  readonly range: RowRange;
}): string {
  return JSON.stringify([table.schema, table.name, range]);
}

/**
 * The name of a row repair in the rebuild history, where the bare table name stands for a rebuild.
 */
function historyName(table: string): string {
  return `the rows of ${table}`;
}
