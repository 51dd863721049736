import { BytesError, concatBytes } from '../../../base/bytes.ts';
import {
  Capability,
  ResponseHeader,
  wireHeaderBytes,
} from '../../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import type { ClientErrorCode, StatementKill } from '../client-error.ts';
import { asAnswer, isAbortError, isSessionEndError } from '../final-error.ts';
import type { ResponseShape } from './command-table.ts';
import { PacketWalker } from './packet-walker.ts';
import { ResponseTracker, type ResultEnd } from './response-tracker.ts';
import { readStateReport, type StateChange } from './state-report.ts';

/** Takes what the server reports in its OK packets. */
export interface ReportListener {
  onChange(change: StateChange): void;
  onCommit(gtids: string): void;
  /** Follows the reports of that result. `packet` has at least the start of its last payload. */
  readonly onResult?: ((end: ResultEnd, packet: Uint8Array) => void) | undefined;
  /** Takes at least the start of each column definition in a result. Needs `onResult`. */
  readonly onColumn?: ((definition: Uint8Array) => void) | undefined;
  wantsGtids(): boolean;
}

/**
 * Follows the server's bytes after its greeting: finds where each response ends, and buffers a
 * response that is held.
 */
export class ResponseStream {
  readonly #walker = new PacketWalker();
  readonly #tracker: ResponseTracker;
  readonly #listener: ReportListener | undefined;
  readonly #isReportWanted: boolean;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #isReleased = false;
  #isPacketOpen = false;
  #hasAbortError = false;
  #hasUnsolicitedError = false;
  #hasSessionEndError = false;
  #killNotice: StatementKill | null = null;

  /**
   * `capabilities` are those that the client and the server have. With `listener` the server
   * reports changes of the session, and the reports are removed unless the client asked for them.
   */
  constructor(capabilities: number, listener?: ReportListener) {
    this.#tracker = new ResponseTracker(capabilities);
    this.#listener = listener;
    this.#isReportWanted = (capabilities & Capability.sessionTrack) !== 0;
  }

  /** Part of the current response has gone to the client, so the rest may follow. */
  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** All of the current response has arrived. */
  get isAnswered(): boolean {
    return this.#tracker.isDone && this.#walker.isAtBoundary;
  }

  /** The bytes that have gone to the client end inside a packet. */
  get isPacketOpen(): boolean {
    return this.#isPacketOpen;
  }

  /** See `isAbortError`. */
  get hasAbortError(): boolean {
    return this.#hasAbortError;
  }

  /** The server has sent an unsolicited ERR, as it does before it closes a connection. */
  get hasUnsolicitedError(): boolean {
    return this.#hasUnsolicitedError;
  }

  /** The response is an error with which a node has ended the session. */
  get hasSessionEndError(): boolean {
    return this.#hasSessionEndError;
  }

  get hasFailed(): boolean {
    return this.#tracker.hasFailed;
  }

  get hasCursor(): boolean {
    return this.#tracker.hasCursor;
  }

  get inTransaction(): boolean {
    return this.#tracker.inTransaction;
  }

  get isAutocommit(): boolean {
    return this.#tracker.isAutocommit;
  }

  get isSeries(): boolean {
    return this.#tracker.isSeries;
  }

  get preparedId(): number {
    return this.#tracker.preparedId;
  }

  get parameterCount(): number {
    return this.#tracker.parameterCount;
  }

  /** See `PreparedStatements.moved`. */
  offsetStatementIds(offset: number): void {
    this.#tracker.statementIdOffset = offset;
  }

  get hasEscapes(): boolean {
    return this.#tracker.hasEscapes;
  }

  get wantsFile(): boolean {
    return this.#tracker.wantsFile;
  }

  get isLogin(): boolean {
    return this.#tracker.isLogin;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Sequence number of the server's latest wire packet. */
  get sequence(): number {
    return this.#walker.sequence;
  }

  /** The error with which the session is to end; null if it may go on. */
  get endCode(): ClientErrorCode | null {
    return this.#killNotice?.endsSession ? this.#killNotice.code : null;
  }

  /** Only an error of the server is replaced, so a statement that has committed keeps its OK. */
  expectKill(notice: StatementKill): void {
    if (this.endCode === null) this.#killNotice = notice;
  }

  begin(shape: ResponseShape): void {
    if (this.endCode === null) this.#killNotice = null;
    this.#tracker.begin(shape);
    this.#isReleased = false;
  }

  expectOkAfterColumns(): void {
    this.#tracker.expectOkAfterColumns();
  }

  fileSent(): void {
    this.#tracker.fileSent();
  }

  /**
   * Parses received bytes, and returns those for the client. The start of a packet may be kept for
   * the next call. Returns null if the bytes are not a valid response to the current command.
   * An answer to a script `keepsReports`, because it is followed again if the client gets it.
   */
  follow(received: Uint8Array, keepsReports = false): Uint8Array | null {
    const walker = this.#walker;
    const parts: Uint8Array[] = [];
    let copiedTo = 0;
    walker.load(received);
    while (walker.next()) {
      if (!this.#takePacket()) return null;
      const replacement = this.#replacement(keepsReports);
      if (this.#listener?.onResult !== undefined) this.#reportResult(replacement);
      if (replacement === null) continue;
      const packetAt = walker.headAt - wireHeaderBytes;
      if (packetAt > copiedTo) parts.push(walker.head.subarray(copiedTo, packetAt));
      parts.push(encodePacket(replacement, walker.sequence));
      copiedTo = walker.headAt + walker.length;
    }
    const { walked } = walker;
    if (copiedTo === 0) return walked;
    if (copiedTo < walked.length) parts.push(walked.subarray(copiedTo));
    return concatBytes(parts);
  }

  #takePacket(): boolean {
    const walker = this.#walker;
    if (this.#tracker.isDone) {
      this.#hasUnsolicitedError ||= walker.code === ResponseHeader.err;
      return walker.code === ResponseHeader.err;
    }
    if (!this.#tracker.packet(walker)) return false;
    if (!this.#tracker.hasFailed) return true;
    const err = walker.head.subarray(walker.headAt);
    this.#hasSessionEndError = isSessionEndError(err);
    this.#hasAbortError = isAbortError(err);
    return true;
  }

  #reportResult(replacement: Uint8Array | null): void {
    const { head, headAt, length } = this.#walker;
    const end = this.#tracker.resultEnd;
    if (this.#tracker.isColumn) this.#listener?.onColumn?.(head.subarray(headAt, headAt + length));
    if (end === null || this.#hasUnsolicitedError) return;
    this.#listener?.onResult?.(end, replacement ?? head.subarray(headAt, headAt + length));
  }

  /** Returns the payload that the client gets in place of the latest packet, if any. */
  #replacement(keepsReports: boolean): Uint8Array | null {
    if (this.#hasUnsolicitedError) return null;
    const notice = this.#killNotice;
    if (notice !== null && this.hasFailed && this.#walker.payload !== null) {
      this.#hasSessionEndError = notice.endsSession;
      return notice.packet.subarray(wireHeaderBytes);
    }
    const replacement = this.#tracker.hasReport ? this.#takeReport() : null;
    return keepsReports ? null : replacement;
  }

  /** Returns the payload that replaces the OK; null when the OK passes as it is. */
  #takeReport(): Uint8Array | null {
    const { payload } = this.#walker;
    const listener = this.#listener;
    if (payload === null || listener === undefined) return null;
    const tracked = listener.wantsGtids() ? 'everything' : 'without-gtids';
    try {
      const report = readStateReport(payload, this.#isReportWanted ? tracked : 'nothing');
      for (const change of report.changes) listener.onChange(change);
      if (report.gtids !== '') listener.onCommit(report.gtids);
      return report.replacement;
    } catch (thrown) {
      // The OK has the flag but no valid report, so it passes unchanged.
      if (thrown instanceof BytesError) return null;
      throw thrown;
    }
  }

  /** Gives the first packet of a response the sequence number that the client expects. */
  numbered(bytes: Uint8Array, expectedSequence: number): Uint8Array {
    const isBegun = this.#isReleased || this.#heldBytes > 0;
    return isBegun ? bytes : asAnswer(bytes, expectedSequence);
  }

  hold(bytes: Uint8Array): void {
    this.#held.push(bytes);
    this.#heldBytes += bytes.length;
  }

  /** Returns the held bytes in order. Call it whenever followed bytes go to the client. */
  release(): readonly Uint8Array[] {
    const held = this.#held;
    this.#isReleased = true;
    this.#isPacketOpen = !this.#walker.isAtBoundary;
    this.#held = [];
    this.#heldBytes = 0;
    return held;
  }
}
