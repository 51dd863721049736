import type { Archive } from '../../backup/archive-state.ts';
import { ArchiveWriter } from '../../backup/archive-writer.ts';
import { BackupError } from '../../backup/errors.ts';
import type { LogFrame } from '../../backup/log-frames.ts';
import type { ObjectStore } from '../../backup/store/object-store.ts';
import { aborted } from '../../base/aborted.ts';
import { AssertionFailure } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { crc32 } from '../../base/crc32.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import type { BackupReport } from '../../cluster/status/backup-report.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import type { Terminal } from '../text/terminal.ts';
import type { CareOptions, ProofSubject } from './archive-care.ts';
import { ArchiveCare, NoSnapshotError } from './archive-care.ts';
import { BackupLease, type BackupProgress } from './backup-lease.ts';
import {
  findLogNodes,
  type LogNode,
  newestSnapshotNode,
  readNodeLog,
  tellPlace,
} from './cluster-log.ts';
import { isUrl } from './open-store.ts';
import { SnapshotOrders } from './snapshot-orders.ts';

/** Without `--follow`: so long without anything new, and the copy is given up. */
const patienceMs = scaledDeadline(60_000);
const retryMs = 500;
/** The archive is written so often. */
const saveMs = 1000;
/** A lease is renewed so often, and asked for so often while another process holds it. */
const leaseMs = 2000;
const tellMs = 5000;
const tendMs = 60_000;

export interface LogCopyOptions extends CareOptions {
  readonly store: ObjectStore;
  readonly admin: AdminAddress;
  readonly isFollowed: boolean;
}

export interface LogCopyShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
}

/** Copies the log of a cluster into an archive, from whichever node gives it. */
export class LogCopy {
  readonly #options: LogCopyOptions;
  readonly #shell: LogCopyShell;
  readonly #known: Map<string, AdminAddress>;
  #open: { readonly writer: ArchiveWriter; readonly care: ArchiveCare } | null = null;
  readonly #lease: BackupLease;
  readonly #orders: SnapshotOrders;
  /** The nodes that answered last. */
  #nodes: readonly LogNode[] = [];
  /** The node that the log is read from. */
  #node: LogNode | null = null;
  /** What runs beside the copy of the log. */
  #tending: { readonly stop: AbortController; readonly over: Promise<void> } | null = null;
  /** Settles when the snapshot that was asked for is taken; null if none was. */
  #taking: Promise<void> | null = null;
  #savedMs = 0;
  /** How far the lease's holder was when this process last asked. */
  #holderIndex = -1;
  #heardMs: number;
  #wasLetIn = false;
  #completeUntil: string | null = null;
  /** Why nothing is being copied; null while the log arrives. */
  #failure: string | null = null;
  /** The last line that was printed. It is not printed twice. */
  #said = '';

  constructor(options: LogCopyOptions, shell: LogCopyShell) {
    this.#options = options;
    this.#shell = shell;
    this.#lease = new BackupLease(options);
    this.#orders = new SnapshotOrders(shell);
    this.#known = new Map([['', options.admin]]);
    this.#heardMs = shell.clock.monotonicMs();
  }

  /**
   * Settles with the archive's writer. Null: it was stopped early, or another backup did the work.
   */
  async run(signal: AbortSignal): Promise<ArchiveWriter | null> {
    const { clock } = this.#shell;
    const stopTimers = [
      clock.every(tellMs, () => void this.#tellPlace()),
      clock.every(leaseMs, () => void this.#lease.renew(this.#nodes, this.#progress)),
    ];
    try {
      if (!(await this.#awaitLease(signal))) return null;
      await (this.#options.isFollowed ? this.#copy(signal) : this.#copyOnce(signal));
      await this.#open?.writer.save(
        this.#completeUntil === null ? null : Date.parse(this.#completeUntil),
      );
      if (!signal.aborted) await this.#tend(signal);
      this.#failure = null;
      return this.#open?.writer ?? null;
    } catch (thrown) {
      this.#failure = messageOf(thrown);
      throw thrown;
    } finally {
      for (const stop of stopTimers) stop();
      await this.#stopTending();
      await this.#tellPlace();
      await this.#lease.release(this.#nodes, this.#progress);
    }
  }

  get #progress(): BackupProgress {
    return {
      archive: this.#open?.writer.archive ?? null,
      completeUntil: this.#completeUntil,
      failure: this.#failure,
      nowMs: this.#shell.clock.wallMs(),
    };
  }

  /** False if it was stopped, or the holder has copied all that this command would have copied. */
  async #awaitLease(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#shell;
    let wanted: number | undefined;
    while (!signal.aborted) {
      const nodes = await this.#findNodes().catch((thrown: unknown) =>
        this.#noteFailures([this.#judge(thrown)]),
      );
      // A node that is cut off would get the lease from itself, and stop a backup that works.
      const isCutOff =
        this.#options.node !== undefined && !nodes?.some(({ isPrimary }) => isPrimary);
      if (nodes !== undefined && !isCutOff) {
        const holder = await this.#lease.claim(nodes);
        if (holder === null) return true;
        wanted ??= Math.max(...nodes.map(({ commitIndex }) => commitIndex));
        if (this.#isServedBy(holder, wanted)) return false;
      }
      await clock.delay(leaseMs, { signal }).catch(() => undefined);
    }
    return false;
  }

  /** Whether the lease's holder has done this command's work. Otherwise it says that it waits. */
  #isServedBy({ target, runsOn, index }: BackupReport, wanted: number): boolean {
    const { clock, terminal } = this.#shell;
    const running = `a backup to ${target} is running on ${runsOn}`;
    if (!this.#options.isFollowed && index >= wanted) {
      terminal.line(`${running}, and has everything that had committed. Nothing else was done.`);
      return true;
    }
    if (index !== this.#holderIndex) this.#heardMs = clock.monotonicMs();
    this.#holderIndex = index;
    this.#noteFailures([running]);
    return false;
  }

  async #findNodes(): Promise<readonly LogNode[]> {
    this.#nodes = await findLogNodes(this.#known);
    return this.#nodes;
  }

  /** Until all is there that had committed; with `isFollowed`, until `signal` aborts. */
  async #copy(signal: AbortSignal): Promise<void> {
    const { clock } = this.#shell;
    this.#heardMs = clock.monotonicMs();
    while (!(signal.aborted || (await this.#round(signal))))
      await clock.delay(retryMs, { signal }).catch(() => undefined);
  }

  async #copyOnce(signal: AbortSignal): Promise<void> {
    this.#taking = this.#options.takeSnapshot?.() ?? null;
    // A failure is reported when the log is safe.
    const taken = this.#taking?.catch(() => undefined);
    // With a compacted log, the backup may have to begin with a snapshot: it should be the new one.
    if (this.#nodes.every(({ firstIndex }) => firstIndex > 1))
      await Promise.race([taken, aborted(signal)]);
    await this.#copy(signal);
    await this.#tending?.over;
    const isOrdered = await this.#orderIfDue(signal);
    // A restore can start from a snapshot only if the log reaches its end.
    if (isOrdered || this.#taking !== null) await this.#copy(signal);
  }

  /** True if a snapshot was taken. The log is safe without it, so a failure only warns. */
  async #orderIfDue(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    const nodes = await this.#findNodes();
    const [node] = nodes;
    if (node === undefined || !(await this.#open?.care.wantsSnapshot(nodes))) return false;
    const reason = await this.#orders.order(node, signal);
    if (reason !== null && !signal.aborted)
      this.#tell(`Warning: the backup should get a new snapshot, but ${reason}`);
    return reason === null;
  }

  async #archiveUpTo(index: number, signal: AbortSignal): Promise<Archive> {
    for (;;) {
      signal.throwIfAborted();
      const archive = this.#open?.writer.archive;
      if (archive !== undefined && (archive.pieces.at(-1)?.last ?? 0) >= index) return archive;
      if (this.#options.isFollowed) await this.#shell.clock.delay(retryMs, { signal });
      else await this.#copy(signal);
    }
  }

  async #tellPlace(): Promise<void> {
    if (this.#node !== null && this.#open !== null)
      await tellPlace(this.#node, this.#open.care.place);
  }

  async #tend(signal: AbortSignal): Promise<void> {
    const node = newestSnapshotNode(await this.#findNodes());
    const subject: ProofSubject = {
      findPrimary: async () => (await this.#findNodes()).find(({ isPrimary }) => isPrimary),
      archiveUpTo: (index, stop) => this.#archiveUpTo(index, stop),
    };
    if (node !== undefined) await this.#open?.care.tend(node, subject, signal);
  }

  /** For a backup that ends: the log and the snapshot then do not wait for each other. */
  #copySnapshotBeside(care: ArchiveCare, outer: AbortSignal): void {
    if (this.#tending !== null) return;
    const stop = new AbortController();
    const signal = AbortSignal.any([outer, stop.signal]);
    const copy = async (): Promise<void> => {
      await Promise.race([this.#taking, aborted(signal)]);
      try {
        const node = newestSnapshotNode(await this.#findNodes());
        if (node !== undefined && !signal.aborted) await care.copySnapshot(node, signal);
      } catch (thrown) {
        endOnAssertion(thrown);
        // After any other failure, the copy continues when the log is there.
        if (thrown instanceof SnapshotDamagedError) throw thrown;
      }
    };
    this.#tending = { stop, over: copy() };
    this.#tending.over.catch(() => undefined);
  }

  #keepTending(): void {
    if (this.#tending !== null) return;
    const { clock, terminal } = this.#shell;
    const stop = new AbortController();
    const { signal } = stop;
    const tendOnce = async (): Promise<void> => {
      await this.#orderIfDue(signal);
      signal.throwIfAborted();
      await this.#tend(signal);
    };
    const tend = async (): Promise<void> => {
      while (!signal.aborted) {
        await tendOnce().catch((thrown: unknown) => {
          endOnAssertion(thrown);
          if (!signal.aborted) terminal.line(`failed, and tried again later: ${messageOf(thrown)}`);
        });
        await clock.delay(tendMs, { signal }).catch(() => undefined);
      }
    };
    this.#tending = { stop, over: tend() };
  }

  async #stopTending(): Promise<void> {
    this.#tending?.stop.abort();
    await this.#tending?.over.catch(() => undefined);
    this.#tending = null;
  }

  /** One try with each node, until one gives its log. True: all is there that was wanted. */
  async #round(signal: AbortSignal): Promise<boolean> {
    const failures: unknown[] = [];
    try {
      const nodes = await this.#findNodes();
      for (const node of nodes) {
        try {
          if (await this.#copyFrom(node, nodes, signal)) return true;
        } catch (thrown) {
          failures.push(this.#judge(thrown));
        }
        if (signal.aborted) return false;
      }
      const lacking = failures.filter((failure) => failure instanceof NoSnapshotError);
      if (lacking.length === nodes.length && (await this.#orderFirst(nodes, signal))) return false;
    } catch (thrown) {
      failures.unshift(this.#judge(thrown));
    }
    this.#noteFailures(failures);
    return false;
  }

  /** No log continues the archive. True once a node has a snapshot from which it can go on. */
  async #orderFirst([node]: readonly LogNode[], signal: AbortSignal): Promise<boolean> {
    if (node === undefined) return false;
    const reason = await this.#orders.order(node, signal);
    if (reason !== null && !signal.aborted)
      throw new Error(`the backup must begin with a snapshot, but ${reason}`);
    this.#heardMs = this.#shell.clock.monotonicMs();
    return true;
  }

  /** Says why nothing is copied. Throws when there is no point in waiting any longer. */
  #noteFailures(failures: readonly unknown[]): undefined {
    const isStranger = failures.every((each) => codeOf(each) === 'ADMIN_UNAUTHORIZED');
    const failure = failures.find((each) => codeOf(each) !== 'ADMIN_UNAUTHORIZED') ?? failures[0];
    if (!this.#wasLetIn && failures.length > 0 && isStranger) throw failure;
    this.#failure = messageOf(failure ?? 'no node sends its log');
    this.#tell(`waiting: ${this.#failure}`);
    const { clock } = this.#shell;
    const isOver = clock.monotonicMs() - this.#heardMs > patienceMs;
    if (isOver && !this.#options.isFollowed)
      throw new BackupError(
        'BACKUP_INTERRUPTED',
        `nothing was copied for a minute: ${this.#failure}`,
      );
  }

  /** Throws what no other node will cure; answers with the rest. */
  #judge(thrown: unknown): unknown {
    // A store that has worked comes back, or gets room again.
    if (codeOf(thrown) === 'BACKUP_INTERRUPTED' && this.#options.isFollowed && this.#wasLetIn)
      this.#open = null;
    else if (thrown instanceof BackupError || thrown instanceof AssertionFailure) throw thrown;
    return thrown;
  }

  async #opened({
    id,
    clusterId,
    executed,
  }: LogNode): Promise<{ readonly writer: ArchiveWriter; readonly care: ArchiveCare }> {
    if (this.#open === null) {
      await this.#stopTending();
      const writer = await ArchiveWriter.open({
        store: this.#options.store,
        clusterId,
        executed,
        writer: this.#lease.writer,
      });
      for (const what of writer.repairs) this.#shell.terminal.line(`repairing the backup: ${what}`);
      this.#open = { writer, care: new ArchiveCare(writer, this.#options, this.#shell) };
    }
    const known = this.#open.writer.archive.identity.clusterId;
    if (known !== clusterId)
      throw new BackupError(
        'BACKUP_FOREIGN',
        `${id} is of cluster ${clusterId} now, not of ${known}`,
      );
    return this.#open;
  }

  async #copyFrom(node: LogNode, nodes: readonly LogNode[], signal: AbortSignal): Promise<boolean> {
    const { isFollowed } = this.#options;
    const { clock } = this.#shell;
    const { writer, care } = await this.#opened(node);
    const next = writer.ledger.index + 1;
    const goesOn = (one: LogNode): boolean => one.firstIndex <= next;
    if (!goesOn(node) && next > 1 && nodes.some(goesOn)) return false;
    this.#node = node;
    await care.recordSettings(node);
    if (!goesOn(node)) {
      await this.#stopTending();
      await care.leap(node, signal);
    }
    await this.#tellPlace();
    if (!isFollowed) this.#copySnapshotBeside(care, signal);
    // The entry before is asked for again: it tells whether this is still the same log.
    const first = Math.max(node.firstIndex, writer.ledger.settled.index);
    for await (const frames of readNodeLog(node, { first, isFollowed, clock }, signal)) {
      this.#tell(`copying the log of ${node.id}`);
      this.#heardMs = clock.monotonicMs();
      this.#wasLetIn = true;
      this.#failure = null;
      for (const frame of frames) if (await this.#take(frame, writer)) return true;
    }
    return false;
  }

  /** True: that was all. */
  async #take(frame: LogFrame, writer: ArchiveWriter): Promise<boolean> {
    if (frame.kind === 'entry') {
      const { entry } = frame;
      const next = writer.ledger.index + 1;
      if (entry.index > next) throw new Error(`it sent log index ${entry.index}, not ${next}`);
      if (entry.index === next) await writer.add(entry, frame.bytes);
      else checkSame(entry, writer, this.#options.store.place);
      return false;
    }
    const nowMs = this.#shell.clock.monotonicMs();
    const { isFollowed } = this.#options;
    if (isFollowed && nowMs - this.#savedMs < saveMs) return false;
    this.#savedMs = nowMs;
    // Requests to an object store cost money, so an idle cluster causes none.
    const isIdle = isFollowed && writer.isSaved && this.#completeUntil !== null;
    if (!(isIdle && isUrl(this.#options.store.place))) await writer.save(frame.mark.atMs);
    this.#completeUntil = new Date(frame.mark.atMs).toISOString();
    this.#open?.care.caughtUp();
    if (isFollowed) this.#keepTending();
    return !isFollowed;
  }

  #tell(text: string): void {
    if (text !== this.#said) this.#shell.terminal.line(text);
    this.#said = text;
  }
}

function checkSame(entry: Entry, { ledger }: ArchiveWriter, place: string): void {
  const { index, term, payloadCrc32 } = ledger.settled;
  if (entry.index !== index) return;
  if (entry.term === term && crc32(entry.payload) === payloadCrc32) return;
  const message = `log index ${index} of this cluster is not the one in ${place}: it was made anew, so give another place`;
  throw new BackupError('BACKUP_FOREIGN', message);
}
