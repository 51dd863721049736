import { fromUtf8 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/protocol/constants.ts';
import { CarriedCommands } from './move/carried-commands.ts';
import type { LostCommand } from './outcome.ts';
import { isPoolReset } from './parted-client.ts';
import { PreparedStatements } from './prepared-statements.ts';
import { type Confirming, TransactionSteps } from './transaction-steps.ts';
import type { ResponseStream } from './wire/response-stream.ts';
import type { StateChange } from './wire/state-report.ts';
import type { Run } from './wire/wire-cutter.ts';

/** These ask about the previous statement, which a new server knows nothing of. */
const looksBack =
  /\b(?:found_rows|row_count)\s*\(|@@(?:\w+\.)?(?:warning|error)_count|\bshow\s+(?:count\(\*\)\s+)?(?:warnings|errors)\b|\bget\s+(?:\w+\s+)?diagnostics\b/i;

/** What a session remembers of the commands that have passed. */
export class SessionCommands {
  readonly prepared: PreparedStatements = new PreparedStatements();
  readonly carried: CarriedCommands = new CarriedCommands();
  readonly steps: TransactionSteps;
  /** The latest command, as it was when it began. */
  latest: LostCommand = { kind: 'none', inTransaction: false };
  #code = -1;
  #text: Uint8Array | null = null;
  /** No statement has run since the session moved. */
  #hasJustMoved = false;
  /** As far as the text says. The server is asked too, because a procedure can prepare as well. */
  #hasUsedPrepare = false;

  constructor(confirming: () => Confirming) {
    this.steps = new TransactionSteps(confirming);
  }

  /** Why the session cannot move to another server; null if nothing here prevents it. */
  get obstacle(): string | null {
    if (this.#hasUsedPrepare) return 'it has used PREPARE';
    return this.prepared.obstacle ?? this.carried.obstacle;
  }

  /** The command that has just begun would get a wrong answer, because the session has moved. */
  get needsFormerServer(): boolean {
    if (!this.#hasJustMoved || this.latest.kind === 'none') return false;
    const sql = this.#text ?? this.prepared.namedPacket;
    return sql !== null && looksBack.test(fromUtf8(sql));
  }

  /** The command under way is what a pool sends when a connection comes back. */
  get isPoolReset(): boolean {
    return this.#code === CommandCode.query && this.#text !== null && isPoolReset(this.#text);
  }

  /** A login or a change of user has begun. */
  logIn(capabilities: number): void {
    this.prepared.logIn(capabilities);
    this.#hasUsedPrepare = false;
    this.carried.clear();
    this.steps.clear();
  }

  report(change: StateChange): void {
    this.prepared.report(change);
    this.steps.report(change);
  }

  /** `text` is the command's SQL, if it has any. Returns whether the command is a step. */
  begin(run: Run, text: Uint8Array | null, before: ResponseStream): boolean {
    const kind = this.prepared.begin(run, text);
    this.latest = { kind, inTransaction: before.inTransaction };
    this.#hasUsedPrepare =
      kind === 'prepare' || (this.#hasUsedPrepare && run.code !== CommandCode.resetConnection);
    this.#code = run.code;
    this.#text = text;
    return this.steps.begin({ code: run.code, kind, text }, before);
  }

  /** `packet` returns a copy of the whole command, or null if it was too large to keep. */
  answered(response: ResponseStream, packet: () => Uint8Array | null): void {
    const text = this.#text ?? this.prepared.namedPacket;
    const command = { code: this.#code, kind: this.latest.kind, text, packet };
    if (command.kind === 'set' && text !== null) this.prepared.noteSet(text);
    this.prepared.answered(response, packet);
    this.steps.answered(response);
    this.carried.answered(command, response);
    if (command.kind !== 'none' || command.code === CommandCode.resetConnection)
      this.#hasJustMoved = false;
    this.#code = -1;
    this.#text = null;
  }

  /** See `PreparedStatements.moved`. */
  moved(statementIds: readonly number[]): number {
    this.#hasJustMoved = true;
    return this.prepared.moved(statementIds);
  }
}
