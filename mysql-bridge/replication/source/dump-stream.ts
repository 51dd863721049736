import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf } from '../../../base/errors.ts';
import { joinSmallParts } from '../../../base/join-small-parts.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import type { WayBack } from '../../consumers/way-back.ts';
import { BinlogError } from '../../formats/binlog/binlog-error.ts';
import { decodeEntryPayload, type EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { isOneShot } from '../../formats/protocol/commands.ts';
import type { ErrPacket } from '../../formats/protocol/err-packet.ts';
import { PacketWriter } from '../../formats/protocol/packet-writer.ts';
import { probeFinalFragment } from '../ledger/final-fragment.ts';
import { type ReadableLog, readLog } from '../ledger/log-reader.ts';
import { TransactionScan } from '../ledger/transaction-scan.ts';
import { ConsumerPosition } from './consumer-position.ts';
import { type DumpTimeline, readLogicalClock } from './dump-timeline.ts';
import type { EventFeed, FeedOutput, OpenFeed } from './event-feed.ts';
import { EventPackets } from './event-packets.ts';
import { findPosition } from './find-position.ts';
import { type LogFilePosition, startOfLog } from './log-file-position.ts';
import {
  fatalDumpError,
  filePurged,
  retryableDumpError,
  sameServerId,
  transactionsPurged,
  unknownPosition,
} from './source-error.ts';
import type { DumpRequest } from './source-session.ts';
import { type FragmentedFate, fateIn } from './transaction-fate.ts';

/** What a dump needs to know of the ledger. */
export interface DumpLedger {
  readonly ledgerIndex: LogIndex;
  errantOf(executed: GtidSet): GtidSet;
  firstIndexToSend(executed: GtidSet): Promise<LogIndex>;
  hasGap(executed: GtidSet): Promise<boolean>;
  onAdvance(listener: (ledgerIndex: LogIndex) => void): () => void;
  caughtUpTo(index: LogIndex, options: { readonly signal: AbortSignal }): Promise<void>;
}

/** The connection that the dump goes to. */
export interface DumpSink {
  /** Resolves when the socket accepts more, and rejects when the connection is gone. */
  write(bytes: Uint8Array): Promise<void>;
}

export interface DumpStreamOptions {
  readonly log: ReadableLog;
  readonly ledger: DumpLedger;
  readonly timeline: DumpTimeline;
  readonly request: DumpRequest;
  /** Returns the payload that this client gets in place of the logged one. */
  readonly adapt: (payload: EntryPayload) => EntryPayload;
  /** Prepares events for an applier. Without it, the events of `adapt` are sent as they are. */
  readonly openFeed?: OpenFeed | undefined;
  readonly wayBack?: WayBack | undefined;
  /** The UUID of a replica outside the cluster, which may have written transactions of its own. */
  readonly externalUuid?: string | null;
  readonly sink: DumpSink;
  readonly clock: Clock;
  readonly unknownGtidWaitMs: number;
  /** Whether this node knows a leader. Only the dump of a consumer asks. */
  readonly hasLeader?: () => boolean;
  /** Ends the dump; `run` then rejects with its reason. */
  readonly signal: AbortSignal;
}

/** How a dump ended by itself. `sequence` is the sequence id for its final packet. */
export type DumpEnd =
  /** Everything committed was sent, and the client did not want to wait for more. */
  | { readonly kind: 'end-of-log'; readonly sequence: number }
  | { readonly kind: 'refused'; readonly err: ErrPacket; readonly sequence: number };

/** Wire bytes are gathered up to this size, so that many small events are one write. */
const writeBytesMax = 64 * 1024;
/** An ERR message is cut at 512 bytes by clients. */
const errantTextMax = 300;
const heartbeatCheckMsMin = 10;
/** A consumer can turn to another node, so it is not kept waiting by one that may be cut off. */
const consumerWaitMsMax = scaledDeadline(2000);
/** A consumer does not wait for the ledger's pause, unless it was written to within this time. */
const consumerGapMs = 3;

/**
 * Streams to one replica the committed transactions that it lacks, and then each new one. They come
 * in log order, each once and whole (C7, G6, G9). It buffers one batch of entries and one write,
 * whatever the size of a transaction, and pauses while the client does not read.
 */
export class DumpStream {
  readonly #options: DumpStreamOptions;
  readonly #packets: PacketWriter;
  readonly #events: EventPackets;
  readonly #isOneShot: boolean;
  readonly #heartbeatPeriodMs: number;
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  #lastWriteMs: number;
  #wake: PromiseWithResolvers<void> | null = null;
  #nextIndex: LogIndex = logIndex(1);
  /** The final fragment of the transaction that is being sent. */
  #sendingUntil: LogIndex | null = null;
  #ending: ErrPacket | null = null;
  #position: ConsumerPosition | null = null;
  #feed: EventFeed | null = null;
  #leaderSeenMs: number;
  /** The dump has found its first entry, after which its first file is named. */
  #isPlaced = false;
  #writes = 0;

  constructor(options: DumpStreamOptions) {
    this.#options = options;
    this.#packets = new PacketWriter(options.request.sequence);
    this.#events = new EventPackets(this.#packets);
    this.#isOneShot = isOneShot(options.request);
    this.#heartbeatPeriodMs = Number(options.request.heartbeatPeriodNs) / 1e6;
    this.#lastWriteMs = options.clock.monotonicMs();
    this.#leaderSeenMs = this.#lastWriteMs;
  }

  /** The next log index to read. */
  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  /** The first entry that a consumer may ask for again; null for other clients, and at first. */
  get resumeIndex(): LogIndex | null {
    return this.#position?.resumeIndex ?? null;
  }

  /** Ends the dump with this error at the next transaction boundary. */
  end(err: ErrPacket): void {
    this.#ending = err;
    this.#wake?.resolve();
  }

  async run(): Promise<DumpEnd> {
    const { log, ledger, clock, signal } = this.#options;
    const wake = (): void => this.#wake?.resolve();
    const unsubscribe = ledger.onAdvance(wake);
    const unwatch = this.#isConsumer ? log.onProgress(() => this.#hurry()) : () => {};
    signal.addEventListener('abort', wake, { once: true });
    const stopHeartbeats =
      this.#heartbeatPeriodMs > 0
        ? clock.every(Math.max(this.#heartbeatPeriodMs / 2, heartbeatCheckMsMin), () =>
            this.#tick(),
          )
        : () => {};
    try {
      return await this.#dump();
    } finally {
      this.#feed?.close();
      stopHeartbeats();
      signal.removeEventListener('abort', wake);
      unwatch();
      unsubscribe();
    }
  }

  async #dump(): Promise<DumpEnd> {
    const executed = decodeExcluded(this.#options);
    if (executed === null) {
      return this.#refused(fatalDumpError('The GTID set of the replica is malformed'));
    }
    const { position } = this.#options.request;
    const refusal =
      position === null
        ? ((await this.#refusalOf(executed)) ?? (await this.#seek(executed)))
        : await this.#seekPosition(position);
    if (refusal !== null) return this.#refused(refusal);
    this.#isPlaced = true;
    if (this.#isConsumer) this.#position = new ConsumerPosition(this.#nextIndex);
    this.#feed = this.#options.openFeed?.(this.#feedOutput, executed, this.#options.signal) ?? null;
    for (;;) {
      await this.#sendCommitted(executed);
      this.#begin();
      await this.#flush();
      if (this.#ending !== null) return this.#refused(this.#ending);
      if (this.#isOneShot) return { kind: 'end-of-log', sequence: this.#sequence };
      await this.#waitFor(this.#nextIndex);
    }
  }

  get #isConsumer(): boolean {
    return this.#options.request.consumer !== undefined;
  }

  /**
   * Makes the ledger read a commit at once for which this dump waits. Its advance wakes the dump.
   */
  #hurry(): void {
    const { log, ledger, clock, signal } = this.#options;
    if (this.#wake === null || clock.monotonicMs() - this.#lastWriteMs < consumerGapMs) return;
    const { commitIndex } = log.status;
    if (commitIndex <= ledger.ledgerIndex) return;
    // A ledger that fails ends the node.
    ledger.caughtUpTo(commitIndex, { signal }).catch(() => undefined);
  }

  /** `end` was called, and no transaction is being sent. */
  get #isOver(): boolean {
    return this.#ending !== null && this.#sendingUntil === null;
  }

  #refused(err: ErrPacket): DumpEnd {
    return { kind: 'refused', err, sequence: this.#sequence };
  }

  get #sequence(): number {
    return this.#packets.sequence;
  }

  /**
   * Refuses a replica with transactions that the log lacks, because its history has diverged (G5).
   */
  async #refusalOf(executed: GtidSet): Promise<ErrPacket | null> {
    const { ledger, log, clock, unknownGtidWaitMs } = this.#options;
    const deadlineMs =
      clock.monotonicMs() + (this.#isConsumer ? consumerWaitMsMax : unknownGtidWaitMs);
    const timer = clock.every(Math.max(unknownGtidWaitMs / 10, 1), () => this.#wake?.resolve());
    try {
      // The replica may have come from a node that learned of a commit earlier than this one.
      while (!ledger.errantOf(executed).isEmpty && clock.monotonicMs() < deadlineMs) {
        const { leaderReadyIndex, commitIndex } = log.status;
        if (leaderReadyIndex !== null && ledger.ledgerIndex >= commitIndex) break;
        await this.#nextWake();
      }
    } finally {
      timer();
    }
    const errant = ledger.errantOf(executed);
    if (errant.isEmpty) return null;
    const text = shortened(errant.toString());
    // A follower may only be behind, and these clients change between nodes by themselves.
    const isSure =
      this.#isConsumer || this.#options.wayBack !== undefined
        ? log.status.leaderReadyIndex !== null
        : log.status.isTailDecided;
    return isSure
      ? fatalDumpError(
          `The replica has transactions that are not in the log of this cluster, rebuild it: ${text}`,
        )
      : retryableDumpError(`This node does not yet know the log up to ${text}; try again`);
  }

  /** Finds the first entry to send. */
  async #seek(executed: GtidSet): Promise<ErrPacket | null> {
    const { ledger, log, signal } = this.#options;
    // A one-shot dump ends where the ledger does, and the ledger may lag a little.
    if (this.#isOneShot) await ledger.caughtUpTo(log.status.commitIndex, { signal });
    try {
      this.#nextIndex = await ledger.firstIndexToSend(executed);
      // Such a cursor could hide a GRANT from the search for changes before it.
      const isKept = this.#nextIndex >= log.status.firstIndex;
      if (this.#isConsumer && isKept && (await ledger.hasGap(executed)))
        return fatalDumpError('The cursor has a gap');
    } catch (thrown) {
      if (codeOf(thrown) !== 'LOG_STORE_COMPACTED') throw thrown;
      return transactionsPurged(log.status.firstIndex);
    }
    const { firstIndex } = log.status;
    return this.#nextIndex < firstIndex ? transactionsPurged(firstIndex) : null;
  }

  /** Like `#seek`, for a client that uses file and position instead of GTIDs. */
  async #seekPosition(asked: LogFilePosition): Promise<ErrPacket | null> {
    const { ledger, log, timeline, adapt, signal } = this.#options;
    if (this.#isOneShot) await ledger.caughtUpTo(log.status.commitIndex, { signal });
    const { firstIndex } = log.status;
    const position = asked === startOfLog ? { ...asked, index: firstIndex } : asked;
    if (position.index < firstIndex) return filePurged(firstIndex);
    const { countedFrom } = timeline;
    const search = { log, last: ledger.ledgerIndex, adapt, countedFrom, signal };
    const found = position.index > search.last + 1 ? null : await findPosition(position, search);
    if (found === null) return unknownPosition(position);
    this.#nextIndex = found.nextIndex;
    timeline.startAt({ ...position, transactionOffset: found.transactionOffset });
    return null;
  }

  /**
   * Sends everything committed. A one-shot dump leaves out a transaction that is not complete yet.
   */
  async #sendCommitted(executed: GtidSet): Promise<void> {
    const { log, ledger, signal } = this.#options;
    while (this.#nextIndex <= ledger.ledgerIndex) {
      const range = { first: this.#nextIndex, last: ledger.ledgerIndex };
      for await (const entries of readLog(log, { ...range, signal })) {
        for (const entry of entries) {
          if (this.#isOver || !(await this.#sendEntry(entry, executed))) return;
          this.#nextIndex = logIndex(entry.index + 1);
        }
      }
    }
  }

  /** False when the dump must end before this entry: its transaction is incomplete or refused. */
  async #sendEntry(entry: Entry, executed: GtidSet): Promise<boolean> {
    if (entry.kind !== EntryKind.data) return true;
    const logged = decodeEntryPayload(entry.payload);
    const payload = this.#options.adapt(logged);
    if (this.#sendingUntil === null) {
      // The rest of a transaction that was left out, or of an abandoned one.
      if (payload.fragment > 0) return true;
      const finalIndex = payload.isFinal ? entry.index : await this.#finalIndexOf(entry);
      if (finalIndex === 'unfinished') return false;
      if (finalIndex === 'abandoned') return true;
      if (this.#isLeftOut(logged, executed)) return true;
      if (!this.#beginTransaction({ logged, sent: payload }, entry.index, finalIndex)) return false;
    }
    await this.#sendEvents(payload, entry.index);
    if (entry.index === this.#sendingUntil) {
      assert(this.#events.isBetweenTransactions, 'the final payload ends the transaction');
      this.#sendingUntil = null;
    }
    return true;
  }

  /** False if the transaction is refused, which ends the dump. */
  #beginTransaction(
    first: { readonly logged: EntryPayload; readonly sent: EntryPayload },
    firstIndex: LogIndex,
    finalIndex: LogIndex,
  ): boolean {
    const { timeline } = this.#options;
    const clock = readLogicalClock(first.logged);
    if (wouldSkip(this.#options, clock.serverId)) {
      this.end(sameServerId(clock.serverId));
      return false;
    }
    for (const event of timeline.before(firstIndex, clock)) this.#add(event);
    const bytes = Number(first.sent.transactionBytes);
    this.#events.place(timeline.placementOf(clock, bytes), bytes);
    this.#sendingUntil = finalIndex;
    this.#position?.begin(firstIndex);
    return true;
  }

  #isLeftOut(payload: EntryPayload, executed: GtidSet): boolean {
    if (!executed.has(payload.gtid)) return false;
    this.#options.timeline.skip(readLogicalClock(payload));
    return true;
  }

  get #feedOutput(): FeedOutput {
    const { timeline } = this.#options;
    return {
      beginEvent: (size) => {
        timeline.sent(size);
        this.#keep(this.#events.begin(size));
      },
      write: (bytes) => this.#keep(this.#packets.part(bytes)),
      isFull: () => this.#partsBytes >= writeBytesMax,
      flush: () => this.#flush(),
      keepAlive: () => this.#keepAlive(),
    };
  }

  async #sendEvents(payload: EntryPayload, index: LogIndex): Promise<void> {
    if (this.#feed !== null) return await this.#feed.send(payload, index);
    this.#options.timeline.sent(payload.events.length);
    this.#position?.sent(payload.events.length);
    this.#keep(this.#events.payload(payload));
    if (this.#partsBytes >= writeBytesMax) await this.#flush();
  }

  /**
   * Looks ahead for the final fragment of the transaction that begins here, because committed
   * fragments can still be abandoned. Nothing is sent before that fragment is committed, or a
   * replica could wait inside a transaction that never ends (G9).
   */
  async #finalIndexOf(entry: Entry): Promise<FragmentedFate> {
    const { log, ledger, signal } = this.#options;
    const found = await probeFinalFragment(log, entry, ledger.ledgerIndex);
    if (found !== null) return found.finalIndex;
    const firstIndex = entry.index;
    const scan = new TransactionScan(logIndex(firstIndex - 1));
    let first = firstIndex;
    for (;;) {
      const last = ledger.ledgerIndex;
      for await (const entries of readLog(log, { first, last, signal })) {
        const fate = fateIn(entries, scan, firstIndex);
        if (fate !== 'unfinished') return fate;
      }
      if (this.#isOneShot || this.#ending !== null) return 'unfinished';
      first = logIndex(last + 1);
      this.#begin();
      await this.#flush();
      await this.#waitFor(first);
    }
  }

  /** A client leaves a silent source, so heartbeats go out whatever the dump is waiting for. */
  #tick(): void {
    if (this.#wake !== null) this.#wake.resolve();
    // The dump notices a closed connection by its signal.
    else if (this.#isPlaced && this.#writes === 0) this.#keepAlive().catch(() => undefined);
  }

  get #isHeartbeatDue(): boolean {
    const silentMs = this.#options.clock.monotonicMs() - this.#lastWriteMs;
    return this.#heartbeatPeriodMs > 0 && silentMs >= this.#heartbeatPeriodMs;
  }

  #endIfCutOff(): void {
    const { clock, hasLeader } = this.#options;
    if (hasLeader?.() !== false) this.#leaderSeenMs = clock.monotonicMs();
    else if (clock.monotonicMs() - this.#leaderSeenMs > consumerWaitMsMax)
      this.#ending ??= retryableDumpError('This node knows no leader; try another node');
  }

  /**
   * Sends the first file's opening events, which a replica expects even if there is nothing else.
   */
  #begin(): void {
    const { timeline } = this.#options;
    if (timeline.isBegun) return;
    for (const event of timeline.beginFile(this.#nextIndex)) this.#add(event);
  }

  /** Returns when the entry is committed; sends heartbeats meanwhile. Only between transactions. */
  async #waitFor(index: LogIndex): Promise<void> {
    const { ledger } = this.#options;
    while (ledger.ledgerIndex < index && this.#ending === null) {
      await this.#nextWake();
      if (ledger.ledgerIndex >= index) return;
      if (this.#isHeartbeatDue) await this.#keepAlive();
      if (this.#isConsumer) this.#endIfCutOff();
    }
  }

  /** If a heartbeat is due, sends what is buffered, and the heartbeat where one may stand. */
  async #keepAlive(): Promise<void> {
    if (!this.#isHeartbeatDue) return;
    const { timeline } = this.#options;
    this.#begin();
    if (timeline.isPastHeartbeats && this.#sendingUntil === null) {
      for (const event of timeline.beginFile(this.#nextIndex)) this.#add(event);
    }
    const isAtGap = this.#packets.isBetweenPackets && this.#events.isBetweenTransactions;
    if (isAtGap && !timeline.isPastHeartbeats) this.#add(timeline.heartbeat());
    await this.#flush();
  }

  async #nextWake(): Promise<void> {
    this.#options.signal.throwIfAborted();
    this.#wake = Promise.withResolvers<void>();
    await this.#wake.promise;
    this.#wake = null;
    this.#options.signal.throwIfAborted();
  }

  #add(event: Uint8Array): void {
    this.#keep(this.#events.event(event));
  }

  #keep(parts: readonly Uint8Array[]): void {
    for (const part of parts) {
      this.#parts.push(part);
      this.#partsBytes += part.length;
    }
  }

  async #flush(): Promise<void> {
    if (this.#partsBytes === 0) return;
    const writes = joinSmallParts(this.#parts);
    this.#parts = [];
    this.#partsBytes = 0;
    this.#lastWriteMs = this.#options.clock.monotonicMs();
    this.#writes += 1;
    await Promise.all(writes.map((bytes) => this.#options.sink.write(bytes)));
    this.#writes -= 1;
  }
}

/**
 * A replica silently drops events with its own server id. It checks only that the port has another
 * id, but the events keep those of the nodes.
 */
function wouldSkip({ externalUuid, request }: DumpStreamOptions, writerId: number): boolean {
  return Boolean(externalUuid) && request.program === 'mysqld' && request.serverId === writerId;
}

/** The old server of a move has the data of the cutover under GTIDs of its own. */
function decodeExcluded({
  externalUuid,
  ledger,
  request,
  wayBack,
}: DumpStreamOptions): GtidSet | null {
  try {
    const executed = GtidSet.decode(request.exclude);
    if (wayBack === undefined)
      return externalUuid
        ? executed.subtract(ledger.errantOf(executed.ofServer(externalUuid)))
        : executed;
    const { sourceGtids, clusterGtids } = wayBack;
    return executed.subtract(GtidSet.parse(sourceGtids)).union(GtidSet.parse(clusterGtids));
  } catch (thrown) {
    if (thrown instanceof BinlogError) return null;
    throw thrown;
  }
}

function shortened(text: string): string {
  return text.length > errantTextMax ? `${text.slice(0, errantTextMax)}…` : text;
}
