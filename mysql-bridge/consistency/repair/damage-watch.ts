import { backgroundTasks } from '../../../base/background-tasks.ts';
import { messageOf } from '../../../base/errors.ts';
import { RepeatedCheck } from '../../../base/failing-checks.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { isServerUp } from '../../replication/role/core/role-servers.ts';
import type { RoleState } from '../../replication/role/core/role-types.ts';
import type { MySqlExit } from '../../server/mysql-server.ts';
import { DamageMachine } from './core/damage-machine.ts';
import type {
  DamageInput,
  Examination,
  ExaminedRole,
  ListedTable,
  ReadDepth,
  ReadPass,
  Symptom,
} from './core/damage-types.ts';
import { DamageFile, emptyMemory } from './damage-file.ts';
import type { RepairParts } from './repair-parts.ts';
import type { ServerExaminer, TableReader } from './server-examiner.ts';

type Parts = Pick<RepairParts, 'checks' | 'clock' | 'compareAll' | 'examiner' | 'logger'>;

interface RepairLink {
  isReplaying(): boolean;
  /** Called when the confirmed symptom changes. */
  onSymptom(symptom: Symptom | null): void;
  onDamage(reason: string): void;
}

/** The shell around the damage machine: reports what the server does, and examines it. */
export class DamageWatch {
  readonly #parts: Parts;
  readonly #repairs: RepairLink;
  #machine = new DamageMachine('', emptyMemory);
  #file: DamageFile | null = null;
  #saving: Promise<void> = Promise.resolve();
  /** See `ServerExaminer.lostLog`. */
  #lostLog: string | null = null;
  /** Null unless the watch is open. */
  #task: ScheduledTask | null = null;
  #running: { readonly kind: Examination['kind']; readonly stop: AbortController } | null = null;

  constructor(parts: Parts, repairs: RepairLink) {
    this.#parts = parts;
    this.#repairs = repairs;
  }

  get status(): Pick<DamageMachine, 'mayBeDamaged' | 'repeatedCrashes'> {
    const { mayBeDamaged, repeatedCrashes } = this.#machine;
    return { mayBeDamaged, repeatedCrashes };
  }

  async open(): Promise<void> {
    const { clock, examiner } = this.#parts;
    if (examiner === undefined) return;
    this.#file = new DamageFile(examiner.file);
    this.#machine = new DamageMachine(examiner.setup, await this.#file.load());
    const { everyMs } = backgroundTasks.damage;
    const check = new RepeatedCheck("the check of MySQL's error log", everyMs, this.#parts);
    const run = async (): Promise<void> => {
      const hasComplained = await check.run(() => examiner.hasComplained()).catch(() => false);
      if (hasComplained) this.#step({ kind: 'complained' });
      this.#step({ kind: 'tick', isReplaying: this.#repairs.isReplaying() });
      await this.#advance();
    };
    this.#task = schedule({ clock }, 'damage', { run });
  }

  close(): void {
    void this.#task?.stop();
    this.#task = null;
    this.#running?.stop.abort();
  }

  roleChanged({ kind }: Pick<RoleState, 'kind'>): void {
    // A trial goes on beside further attempts to start the server.
    if (this.#running?.kind === 'read' || isServerUp(kind)) this.#running?.stop.abort();
    this.#step({ kind: 'role', role: examinedRoleOf(kind) });
    if (kind === 'cutting') void this.#findLostLog();
    if (kind === 'joining') this.#reportLostLog();
    void this.#advance();
  }

  /** Returns why the process has ended. */
  exited(exit: MySqlExit): string {
    this.#step({ kind: 'exited', exit });
    return this.#machine.reasonOf(exit);
  }

  replaced(): void {
    this.#lostLog = null;
    this.#step({ kind: 'replaced' });
  }

  /** The start that follows recreates the log, even if it then fails. */
  async #findLostLog(): Promise<void> {
    this.#lostLog ??= (await this.#parts.examiner?.lostLog().catch(() => null)) ?? null;
  }

  #reportLostLog(): void {
    if (this.#lostLog === null) return;
    const reason = `MySQL has recovered from a crash without ${this.#lostLog}, which was lost`;
    this.#lostLog = null;
    this.#repairs.onDamage(reason);
    // An intact copy of the pages would end the damage, but says nothing about the rows.
    void this.#parts.compareAll?.(reason);
  }

  #step(input: DamageInput): void {
    const before = this.#machine.confirmed;
    this.#machine.step(input, this.#parts.clock.monotonicMs());
    const { confirmed } = this.#machine;
    if (confirmed?.reason !== before?.reason) this.#repairs.onSymptom(confirmed);
  }

  /** Begins what is due, and saves the memory. The next poll repeats a save that fails. */
  async #advance(): Promise<void> {
    const { examiner } = this.#parts;
    if (examiner === undefined || this.#task === null) return;
    const { due } = this.#machine;
    if (due !== null && this.#running === null) void this.#examine(due, examiner);
    this.#saving = this.#saving
      .then(() => this.#file?.save(this.#machine.memory))
      .catch(endOnAssertion);
    await this.#saving;
  }

  async #examine(due: Examination, examiner: ServerExaminer): Promise<void> {
    const { logger } = this.#parts;
    const stop = new AbortController();
    const { signal } = stop;
    this.#running = { kind: due.kind, stop };
    try {
      if (due.kind === 'read')
        return await this.#readAll(due, await examiner.openReader(signal), signal);
      const fault = await examiner.hostFault(signal).catch(messageOf);
      signal.throwIfAborted();
      this.#step({ kind: 'trial-ended', hasStarted: fault === null });
      if (fault !== null) logger.warn('files-not-examined', { reason: fault });
    } catch (thrown) {
      endOnAssertion(thrown);
      if (!signal.aborted) logger.warn('files-not-examined', { reason: messageOf(thrown) });
    } finally {
      stop.abort();
      this.#running = null;
    }
  }

  async #readAll(pass: ReadPass, reader: TableReader, signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts;
    const { depth, earlier, statement } = pass;
    const { connection } = reader;
    const canRead = async (table: ListedTable, howDeep: ReadDepth): Promise<boolean> => {
      this.#step({ kind: 'reading', read: { table, depth: howDeep }, connection });
      const error = await reader.read(table, howDeep);
      signal.throwIfAborted();
      if (error !== null) this.#step({ kind: 'read-failed', error });
      return error === null;
    };
    this.#step({ kind: 'reading', read: { table: null, depth }, connection });
    if (earlier?.table === null && !earlier.mayRepeat) return;
    const tables = await reader.tables();
    signal.throwIfAborted();
    if (earlier !== null && !(await isCured(earlier, tables, canRead))) return;
    this.#step({ kind: 'readable-again' });
    const rankOf = ({ name }: ListedTable): number => (statement.includes(name) ? 0 : 1);
    for (const table of tables.toSorted((left, right) => rankOf(left) - rankOf(right))) {
      const begunMs = clock.monotonicMs();
      if (!(await canRead(table, depth))) return;
      // Clients get the disk for at least half of the time.
      await clock.delay(clock.monotonicMs() - begunMs, { signal });
    }
    this.#step({ kind: 'pass-ended', depth });
  }
}

/** Whether the table that could not be read is gone, or can be read now. */
async function isCured(
  { table, depth, mayRepeat }: NonNullable<ReadPass['earlier']>,
  tables: readonly ListedTable[],
  canRead: (table: ListedTable, depth: ReadDepth) => Promise<boolean>,
): Promise<boolean> {
  const found = tables.find(({ schema, name }) => schema === table?.schema && name === table.name);
  if (found === undefined) return true;
  return (mayRepeat || found.createdAt !== table?.createdAt) && (await canRead(found, depth));
}

function examinedRoleOf(kind: RoleState['kind']): ExaminedRole {
  if (kind === 'starting' || kind === 'replica' || kind === 'primary') return kind;
  return isServerUp(kind) ? 'changing' : 'down';
}
