import { concatBytes, fromLatin1 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { SampleRead } from '../../mysql-bridge/formats/protocol/sampled-read.ts';
import { asksForGtids, gtidTracking } from './guard/gtid-tracking.ts';
import type { LoginFacts } from './login/login-machine.ts';
import { killScript } from './move/kill-script.ts';
import {
  asksAboutPreviousStatement,
  firstStatement,
  type LostDiagnostics,
} from './move/previous-statement.ts';
import { SeenVariables } from './move/seen-variables.ts';
import { UnreportedState } from './move/unreported-state.ts';
import type { LostCommand } from './outcome.ts';
import type { Script } from './own-statements.ts';
import { isPoolReset } from './parted-client.ts';
import { PreparedStatements } from './prepared-statements.ts';
import { ReadCapture } from './read-capture.ts';
import type { CommandRecord, SessionArrival, SessionMachineOptions } from './session-types.ts';
import { type Confirming, TransactionSteps } from './transaction-steps.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { StateChange } from './wire/state-report.ts';
import type { Run } from './wire/wire-cutter.ts';

/** More than the longest name has. */
const tailBytes = 256;

/** The state that a session derives from the commands that it has passed to the server. */
export class SessionCommands {
  readonly prepared: PreparedStatements = new PreparedStatements();
  readonly variables: SeenVariables = new SeenVariables();
  readonly steps: TransactionSteps;
  readonly reads: ReadCapture;
  /** The latest command, as it was when it began. */
  latest: LostCommand = { kind: 'none', inTransaction: false };
  #code = -1;
  #text: Uint8Array | null = null;
  #isWhole = true;
  /** Null unless the session has set `session_track_gtids`. */
  #asksForGtids: boolean | null = null;
  readonly #unreported = new UnreportedState();
  /** The latest COM_SET_OPTION, whose effect cannot be read from the server. */
  #option: Uint8Array | null = null;
  /** See `SessionArrival`. Null unless the session has moved, and has run no statement since. */
  #lost: LostDiagnostics | null = null;
  #tail: Uint8Array = new Uint8Array();

  constructor(confirming: () => Confirming, sampleRead: SampleRead) {
    this.reads = new ReadCapture(sampleRead);
    this.steps = new TransactionSteps(confirming);
  }

  /** Why the session cannot move to another server; null if nothing here prevents it. */
  get obstacle(): string | null {
    return this.#unreported.hasStoredId
      ? 'it has stored its CONNECTION_ID()'
      : this.prepared.obstacle;
  }

  get record(): CommandRecord {
    return {
      prepares: this.prepared.packets,
      statementsOnServer: this.prepared.countOnServer,
      commands: this.#option === null ? [] : [this.#option],
      variableNames: this.variables.names,
      reportedVariables: [...this.#unreported.reportedVariables],
      mayHaveNamedObjects: this.#unreported.mayHaveNamedObjects,
      mayHaveSavepoint: this.#unreported.mayHaveSavepoint,
    };
  }

  /** The command with this run would get a wrong answer, because the session has moved. */
  needsFormerServer(run: Run): boolean {
    if (this.#lost === null || this.latest.kind === 'none') return false;
    // Later statements of the command ask about the first one, unless that keeps the diagnostics.
    const text = this.#isWhole && this.latest.kind !== 'other' ? this.#text : null;
    const asking = text === null ? this.prepared.namedPacket : firstStatement(text);
    return asksAboutPreviousStatement(asking ?? this.#withTail(run), this.#lost);
  }

  /** A large command comes in runs, which can end inside a name. */
  #withTail({ bytes }: Run): Uint8Array {
    const joined = concatBytes([this.#tail, bytes]);
    this.#tail = joined.slice(-tailBytes);
    return joined;
  }

  /** The command under way is what a pool sends when a connection comes back. */
  get isPoolReset(): boolean {
    return this.#code === CommandCode.query && this.#text !== null && isPoolReset(this.#text);
  }

  /** Null unless the command under way is a KILL that must be translated. */
  killScript(user: string, { administrator, movedIdsOf }: SessionMachineOptions): Script | null {
    const mayBeKill = this.latest.kind === 'other' && this.#isWhole;
    if (!mayBeKill || this.#text === null || movedIdsOf === undefined) return null;
    return killScript(this.#text, { movedIdsOf, isAdministrator: user === administrator });
  }

  /** Whether the client gets the GTIDs in an OK. A forwarding node decides that for its own. */
  wantsGtids({ isForwarded = false, serverSettings = {} }: SessionMachineOptions): boolean {
    return isForwarded || (this.#asksForGtids ?? gtidTracking in serverSettings);
  }

  /** A login or a change of user has begun. */
  logIn(facts: LoginFacts): void {
    this.prepared.logIn(facts.capabilities);
    this.reads.logIn(facts);
    this.#reset();
    this.steps.clear();
  }

  report(change: StateChange): void {
    this.prepared.report(change);
    this.#unreported.report(change);
    this.steps.report(change);
    this.reads.report(change);
  }

  /** `text` is the command's SQL, if it has any. Returns the result of `TransactionSteps.begin`. */
  begin(run: Run, text: Uint8Array | null, before: ResponseStream): boolean {
    const kind = this.prepared.begin(run, text);
    this.latest = { kind, inTransaction: before.inTransaction };
    if (text !== null) this.variables.record(text, kind);
    if (text !== null && (kind === 'set' || kind === 'other'))
      this.#asksForGtids = asksForGtids(fromLatin1(text)) ?? this.#asksForGtids;
    this.#isWhole = run.isLast;
    if (this.#lost !== null) this.#tail = new Uint8Array();
    this.#code = run.code;
    this.#text = text;
    return this.steps.begin({ code: run.code, kind, text }, before);
  }

  /** The first run of the command that has begun, which goes to the server now. */
  forServer(run: Run, text: Uint8Array | null): Run {
    const command = this.prepared.forServer(run);
    this.reads.begin(run, { kind: this.latest.kind, text }, this.prepared);
    return command;
  }

  /** `packet` returns a copy of the whole command, or null if it was too large to keep. */
  answered(response: ResponseStream, packet: () => Uint8Array | null): void {
    const text = this.#text ?? this.prepared.namedPacket;
    const { kind } = this.latest;
    if (kind !== 'none' && text !== null) {
      this.prepared.recordStatement(text, response.isSeries ? 'other' : kind);
      this.#unreported.answered({ kind, text, isWhole: this.#isWhole }, response);
    } else if (kind === 'other') this.#unreported.mayHaveNamedObjects = true;
    this.reads.answered(response);
    this.prepared.answered(response, packet);
    this.steps.answered(response);
    if (kind !== 'none') this.#lost = null;
    if (this.#code === CommandCode.setOption && !response.hasFailed) this.#option = packet();
    if (this.#code === CommandCode.resetConnection) this.#reset();
    this.#code = -1;
    this.#text = null;
  }

  /** See `PreparedStatements.moved`. */
  moved({ backwardPrograms, hadWarnings, statementIds }: SessionArrival): number {
    this.#lost = {
      programs: [...new Set([...(this.#lost?.programs ?? []), ...backwardPrograms])],
      hadWarnings: hadWarnings || this.#lost?.hadWarnings === true,
    };
    return this.prepared.moved(statementIds);
  }

  #reset(): void {
    this.#asksForGtids = null;
    this.variables.clear();
    this.#unreported.clear();
    this.#lost = null;
  }
}
