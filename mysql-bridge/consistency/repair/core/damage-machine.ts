import { assertNever } from '../../../../base/assert.ts';
import { nameOf } from '../../../formats/sql/table-sql.ts';
import type { MySqlExit } from '../../../replication/role/core/role-servers.ts';
import type {
  DamageInput,
  DamageMemory,
  Examination,
  ExaminedRole,
  ReadDepth,
  Symptom,
  TableRead,
} from './damage-types.ts';
import { blamesHost, type CrashReport, crashReportOf, exitCauseOf } from './server-exit.ts';

/** Crashes are repeated if there are this many within `crashMinutes`. */
const crashesMin = 3;
const crashMinutes = 10;
const failedStartsMin = 2;
const trialEveryMs = 300_000;
/** The pause between two readings that no crash has asked for. */
export const rereadEveryMs = 60_000;
/** A server that stays up this long is rid of its crashes. A rebuilt one must catch up first. */
const curedMs = 30_000;

/**
 * Decides whether this server's own files are to blame for its crashes and failed starts. It is
 * pure. A crash or a message only raises a suspicion, and an examination must confirm it.
 */
export class DamageMachine {
  readonly #setup: string;
  #startedWith: string | null;
  #symptom: Symptom | null;
  /** False for a symptom of other data, or of the time before this node started. */
  #isConfirmed = false;
  #nowMs = 0;
  #role: ExaminedRole = 'down';
  #hasStarted = false;
  #wasWritable = false;
  #steadySinceMs = 0;
  /** The crashes that no client has caused, since the server last stayed up. */
  #ownCrashes = 0;
  #failedStarts = 0;
  /** `retried`: the server itself was started again after the trial had passed. */
  #trial: 'none' | 'passed' | 'retried' = 'none';
  #trialDueMs = 0;
  #crashes: readonly { readonly atMs: number; readonly cause: string }[] = [];
  /** The last crash, until all tables have been read. */
  #unexplained: CrashReport | null = null;
  #hasComplained = false;
  #rereadDueMs = 0;
  #reading: { readonly read: TableRead; readonly connection: number } | null = null;

  /** `setup` is a digest of MySQL's present version and options. */
  constructor(setup: string, { startedWith, symptom }: DamageMemory) {
    this.#setup = setup;
    this.#startedWith = startedWith;
    this.#symptom = symptom;
  }

  get memory(): DamageMemory {
    return { startedWith: this.#startedWith, symptom: this.#symptom };
  }

  get confirmed(): Symptom | null {
    return this.#isConfirmed ? this.#symptom : null;
  }

  /** Describes repeated crashes; null if there are none. */
  get repeatedCrashes(): string | null {
    const { length } = this.#crashes;
    if (length < crashesMin) return null;
    return `its MySQL has crashed ${length} times in ${crashMinutes} minutes: ${this.#crashes.at(-1)?.cause}`;
  }

  /** The server may be damaged, so others should lead and be cloned. */
  get mayBeDamaged(): boolean {
    const isUnread = this.#unexplained !== null && this.#role !== 'primary';
    return isUnread || this.#symptom !== null || this.repeatedCrashes !== null;
  }

  get due(): Examination | null {
    if (this.#isTrialDue) return { kind: 'trial' };
    if (this.#role !== 'replica' && this.#role !== 'primary') return null;
    const symptom = this.#symptom?.kind === 'unreadable' ? this.#symptom : null;
    const depth = this.#depth;
    const isWanted = depth !== 'open' || this.#hasComplained || symptom !== null;
    if (!isWanted || this.#nowMs < this.#rereadDueMs) return null;
    const earlier = symptom && {
      table: symptom.table,
      depth: symptom.depth,
      mayRepeat: !(symptom.hasCrashed && this.#isConfirmed),
    };
    return { kind: 'read', depth, earlier, statement: this.#unexplained?.statement ?? '' };
  }

  /** Why the process has ended, for `status`. */
  reasonOf(exit: MySqlExit): string {
    const how = exit.signal === null ? `status ${exit.status}` : `signal ${exit.signal}`;
    const cause = exitCauseOf(exit, this.#hasStarted);
    const isChanged = (this.#startedWith ?? this.#setup) !== this.#setup;
    const after = isChanged ? ' after a change of mysql.options or of its version' : '';
    return `mysqld ended with ${how}${after}${cause && `: ${cause}`}`;
  }

  step(input: DamageInput, nowMs: number): void {
    this.#nowMs = nowMs;
    switch (input.kind) {
      case 'tick':
        this.#tick(input.isReplaying);
        return;
      case 'role':
        this.#enter(input.role);
        return;
      case 'exited':
        this.#exited(input.exit);
        return;
      case 'complained':
        this.#hasComplained = true;
        return;
      case 'trial-ended':
        if (input.hasStarted && this.#failedStarts > 0) this.#trial = 'passed';
        else this.#trialDueMs = nowMs + trialEveryMs;
        return;
      case 'reading':
        this.#reading = input;
        this.#rereadDueMs = nowMs + rereadEveryMs;
        return;
      case 'read-failed':
        this.#blameRead(input.error, { hasCrashed: false });
        return;
      case 'readable-again':
        this.#forget('unreadable');
        return;
      case 'pass-ended':
        this.#hasComplained = false;
        if (input.depth !== 'open') this.#unexplained = null;
        return;
      case 'replaced':
        this.#replaced();
        return;
      default:
        assertNever(input);
    }
  }

  /** An option may suit an empty server and not this data, so it must have worked here before. */
  get #isTrialDue(): boolean {
    if (this.#startedWith !== this.#setup || this.#trial !== 'none') return false;
    return this.#failedStarts >= failedStartsMin && this.#nowMs >= this.#trialDueMs;
  }

  /** A primary does not look for the page that would crash it. */
  get #depth(): ReadDepth {
    if (this.#unexplained === null || this.#role === 'primary') return 'open';
    return this.repeatedCrashes === null ? 'rows' : 'trees';
  }

  #tick(isReplaying: boolean): void {
    const nowMs = this.#nowMs;
    this.#crashes = this.#crashes.filter(({ atMs }) => nowMs - atMs < crashMinutes * 60_000);
    if (isReplaying || this.#role === 'down' || !this.#hasStarted) this.#steadySinceMs = nowMs;
    if (nowMs - this.#steadySinceMs < curedMs) return;
    this.#ownCrashes = 0;
    this.#forget('crashes');
  }

  #enter(role: ExaminedRole): void {
    this.#role = role;
    this.#rereadDueMs = 0;
    if (role === 'down') return;
    this.#hasStarted = role !== 'starting';
    if (role !== 'changing') this.#wasWritable = role === 'primary';
    if (role === 'starting') {
      this.#reading = null;
      this.#steadySinceMs = this.#nowMs;
      if (this.#trial === 'passed') this.#trial = 'retried';
      return;
    }
    this.#startedWith = this.#setup;
    this.#forgetFailedStarts();
    this.#forget('no-start');
    const wouldCrash = this.#symptom?.kind === 'unreadable' && this.#symptom.hasCrashed;
    if (role === 'primary' && wouldCrash && !this.#isConfirmed) this.#forget('unreadable');
  }

  /** A server that is killed, as the kernel does for lack of memory, writes no report. */
  #exited(exit: MySqlExit): void {
    const report = crashReportOf(exit, { wasWritable: this.#wasWritable });
    const cause = exitCauseOf(exit, this.#hasStarted) || 'its log holds no error';
    const isHostAtFault = exit.lastErrors.some(blamesHost);
    if (this.#hasStarted) {
      if (report !== null) this.#crashed(report, cause, isHostAtFault);
      return;
    }
    const hasGivenUp = report !== null || Boolean(exit.status);
    if (hasGivenUp && !isHostAtFault) this.#startFailed(cause);
    else this.#forgetFailedStarts();
  }

  #startFailed(cause: string): void {
    this.#failedStarts += 1;
    // A fault of the host may have ended just before the trial.
    if (this.#trial !== 'retried') return;
    const reason = `MySQL cannot start with its files: ${cause}`;
    this.#confirm({ kind: 'no-start', reason, wasRebuilt: false });
  }

  #crashed(report: CrashReport, cause: string, isHostAtFault: boolean): void {
    this.#crashes = [...this.#crashes, { atMs: this.#nowMs, cause }];
    if (isHostAtFault) return;
    this.#unexplained = report;
    if (report.connection === this.#reading?.connection) {
      this.#blameRead(cause, { hasCrashed: true });
      return;
    }
    if (report.isOwnWork) this.#ownCrashes += 1;
    if (this.#ownCrashes < crashesMin || this.confirmed !== null) return;
    const reason = `MySQL keeps crashing in replication or in the background: ${cause}`;
    this.#confirm({ kind: 'crashes', reason, wasRebuilt: false });
  }

  #blameRead(cause: string, { hasCrashed }: { readonly hasCrashed: boolean }): void {
    if (this.#reading === null) return;
    const { table, depth } = this.#reading.read;
    const what = table === null ? 'its data dictionary' : `the table ${nameOf(table)}`;
    const reason = `MySQL ${hasCrashed ? 'crashes when it reads' : 'cannot read'} ${what}: ${cause}`;
    this.#confirm({ kind: 'unreadable', table, depth, hasCrashed, reason, wasRebuilt: false });
  }

  #confirm(symptom: Symptom): void {
    const before = this.#symptom;
    this.#symptom = { ...symptom, wasRebuilt: before?.kind === symptom.kind && before.wasRebuilt };
    this.#isConfirmed = true;
  }

  #forget(kind: Symptom['kind']): void {
    if (this.#symptom?.kind === kind) this.#symptom = null;
  }

  #forgetFailedStarts(): void {
    this.#failedStarts = 0;
    this.#trial = 'none';
    this.#trialDueMs = 0;
  }

  #replaced(): void {
    this.#symptom = this.#symptom && { ...this.#symptom, wasRebuilt: true };
    this.#isConfirmed = false;
    this.#crashes = [];
    this.#ownCrashes = 0;
    this.#unexplained = null;
    this.#hasComplained = false;
    this.#forgetFailedStarts();
  }
}
