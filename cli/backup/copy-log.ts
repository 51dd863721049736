import { aborted } from '../../base/aborted.ts';
import { absenceMsAfter, absenceMsMax } from '../../base/absence.ts';
import { AssertionFailure } from '../../base/assert.ts';
import type { Clock } from '../../base/clock.ts';
import { crc32 } from '../../base/crc32.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { spanText } from '../../base/span-text.ts';
import { BackupWriter } from '../../node/backup/backup-writer.ts';
import { BackupError } from '../../node/backup/errors.ts';
import type { LogFrame } from '../../node/backup/log-frames.ts';
import type { ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import type { BackupReport } from '../../node/cluster/status/backup-report.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { isUrl } from '../client/open-store.ts';
import type { Terminal } from '../text/terminal.ts';
import { BackupClock } from './backup-clock.ts';
import { BackupLease, type BackupProgress } from './backup-lease.ts';
import type { MaintenanceOptions, ProofSubject } from './backup-maintenance.ts';
import { BackupMaintenance, NoSnapshotError } from './backup-maintenance.ts';
import {
  findLogNodes,
  type LogNode,
  newestSnapshotNode,
  readNodeLog,
  reportBackupPosition,
} from './cluster-log.ts';
import { SnapshotRequester } from './snapshot-requester.ts';

/** Without `--follow`, the backup fails after at least this long without progress. */
const stallTimeoutMs = scaledDeadline(60_000);
const retryMs = 500;
/** The interval at which the copied log is saved to the store. */
const saveMs = 1000;
/** The interval at which the lease is renewed, or requested while another process holds it. */
const leaseMs = 2000;
const positionReportMs = 5000;
const maintenanceMs = 60_000;
/** After such a step in the times of the watermarks, even an idle backup saves its end again. */
const clockStepMsMin = 10_000;

export interface LogCopyOptions extends MaintenanceOptions {
  readonly store: ObjectStore;
  readonly admin: AdminAddress;
}

export interface LogCopyShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
}

/** Copies the log of a cluster into a backup, from any node that serves it. */
export class LogCopy {
  readonly #options: LogCopyOptions;
  readonly #shell: LogCopyShell;
  readonly #time: BackupClock;
  readonly #known: Map<string, AdminAddress>;
  #open: { readonly writer: BackupWriter; readonly maintenance: BackupMaintenance } | null = null;
  readonly #lease: BackupLease;
  readonly #snapshotRequests: SnapshotRequester;
  /** The nodes that answered last. */
  #nodes: readonly LogNode[] = [];
  /** The node that the log is read from. */
  #node: LogNode | null = null;
  /** The maintenance that runs concurrently with the copy of the log. */
  #maintenanceTask: { readonly stop: AbortController; readonly over: Promise<void> } | null = null;
  /** Settles when the snapshot that was asked for is taken; null if none was. */
  #taking: Promise<void> | null = null;
  #savedMs = 0;
  /** The time of the last watermark, less the monotonic time of its arrival. */
  #markOffsetMs = 0;
  /** The log index that the lease's holder had reached when this process last asked. */
  #holderIndex = -1;
  readonly #begunMs: number;
  #progressedAtMs: number;
  #wasAuthorized = false;
  #completeUntil: string | null = null;
  /** Why nothing is being copied; null while the log arrives. */
  #failure: string | null = null;
  /** The last line that was printed. It is not printed twice. */
  #lastLine = '';

  constructor(options: LogCopyOptions, shell: LogCopyShell) {
    this.#options = options;
    this.#shell = shell;
    this.#time = new BackupClock(shell.clock);
    this.#lease = new BackupLease(options);
    this.#snapshotRequests = new SnapshotRequester(shell);
    this.#known = new Map([['', options.admin]]);
    this.#begunMs = shell.clock.monotonicMs();
    this.#progressedAtMs = this.#begunMs;
  }

  /** Returns the backup's writer; null if it was stopped early, or another process did the work. */
  async run(signal: AbortSignal): Promise<BackupWriter | null> {
    const { clock } = this.#shell;
    const stopTimers = [
      clock.every(positionReportMs, () => void this.#reportPosition()),
      clock.every(leaseMs, () => void this.#lease.renew(this.#nodes, this.#progress)),
    ];
    try {
      if (!(await this.#awaitLease(signal))) return null;
      await (this.#options.isFollowed ? this.#copy(signal) : this.#copyOnce(signal));
      await this.#open?.writer.save(this.#completeMs);
      if (!signal.aborted) await this.#maintain(signal);
      this.#failure = null;
      return this.#open?.writer ?? null;
    } catch (thrown) {
      this.#failure = messageOf(thrown);
      throw thrown;
    } finally {
      for (const stop of stopTimers) stop();
      await this.#stopMaintenance();
      await this.#reportPosition();
      await this.#lease.release(this.#nodes, this.#progress);
    }
  }

  get #progress(): BackupProgress {
    return {
      backup: this.#open?.writer.backup ?? null,
      completeUntil: this.#completeUntil,
      failure: this.#options.store.waitText?.() ?? this.#failure,
      retentionHold: this.#open?.maintenance.retentionHold ?? null,
      nowMs: this.#time.nowMs,
    };
  }

  /** False if it was stopped, or the holder has copied all that this command would have copied. */
  async #awaitLease(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#shell;
    let wanted: number | undefined;
    while (!signal.aborted) {
      const nodes = await this.#findNodes().catch((thrown: unknown) =>
        this.#recordFailures([this.#throwIfPermanent(thrown)]),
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

  /**
   * Whether the lease's holder has done this command's work. If not, prints that this one waits.
   */
  #isServedBy({ target, runsOn, index, failure }: BackupReport, wanted: number): boolean {
    const { clock, terminal } = this.#shell;
    const running = `a backup to ${target} is running on ${runsOn}`;
    if (!this.#options.isFollowed && index >= wanted) {
      terminal.line(`${running}, and has everything that had committed. Nothing else was done.`);
      return true;
    }
    if (index !== this.#holderIndex) this.#progressedAtMs = clock.monotonicMs();
    this.#holderIndex = index;
    // A holder that reports a failure may be waiting for the store.
    this.#recordFailures([running], failure === null ? stallTimeoutMs : absenceMsMax);
    return false;
  }

  get #completeMs(): number | null {
    return this.#completeUntil === null ? null : Date.parse(this.#completeUntil);
  }

  async #findNodes(): Promise<readonly LogNode[]> {
    const { clock } = this.#shell;
    const askedMs = clock.monotonicMs();
    this.#nodes = await findLogNodes(this.#known);
    this.#time.observe(this.#nodes, clock.monotonicMs() - askedMs);
    return this.#nodes;
  }

  /**
   * Copies all that was committed at the start; with `isFollowed`, copies until `signal` aborts.
   */
  async #copy(signal: AbortSignal): Promise<void> {
    const { clock } = this.#shell;
    this.#progressedAtMs = clock.monotonicMs();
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
    await this.#maintenanceTask?.over;
    const isRequested = await this.#requestSnapshotIfDue(signal);
    // A restore can start from a snapshot only if the log reaches its end.
    if (isRequested || this.#taking !== null) await this.#copy(signal);
  }

  /** True if a snapshot was taken. The log is safe without it, so a failure only warns. */
  async #requestSnapshotIfDue(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    const nodes = await this.#findNodes();
    const [node] = nodes;
    if (node === undefined || !(await this.#open?.maintenance.wantsSnapshot(nodes))) return false;
    const reason = await this.#snapshotRequests.request(node, signal);
    if (reason !== null && !signal.aborted)
      this.#print(`Warning: the backup should get a new snapshot, but ${reason}`);
    return reason === null;
  }

  async #backupUpTo(index: number, signal: AbortSignal): Promise<StoredBackup> {
    for (;;) {
      signal.throwIfAborted();
      const backup = this.#open?.writer.backup;
      if (backup !== undefined && (backup.segments.at(-1)?.last ?? 0) >= index) return backup;
      if (this.#options.isFollowed) await this.#shell.clock.delay(retryMs, { signal });
      else await this.#copy(signal);
    }
  }

  async #reportPosition(): Promise<void> {
    if (this.#node !== null && this.#open !== null)
      await reportBackupPosition(this.#node, this.#open.maintenance.retainedPosition);
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const node = newestSnapshotNode(await this.#findNodes());
    const subject: ProofSubject = {
      findPrimary: async () => (await this.#findNodes()).find(({ isPrimary }) => isPrimary),
      backupUpTo: (index, stop) => this.#backupUpTo(index, stop),
    };
    if (node !== undefined) await this.#open?.maintenance.runDueTasks(node, subject, signal);
  }

  /** Without `--follow`, copies the snapshot concurrently, so that neither it nor the log waits. */
  #copySnapshotBeside(maintenance: BackupMaintenance, outer: AbortSignal): void {
    if (this.#maintenanceTask !== null) return;
    const stop = new AbortController();
    const signal = AbortSignal.any([outer, stop.signal]);
    const copy = async (): Promise<void> => {
      await Promise.race([this.#taking, aborted(signal)]);
      try {
        const node = newestSnapshotNode(await this.#findNodes());
        if (node !== undefined && !signal.aborted) await maintenance.copySnapshot(node, signal);
      } catch (thrown) {
        endOnAssertion(thrown);
        // After any other failure, the copy continues when the log is there.
        if (thrown instanceof SnapshotDamagedError) throw thrown;
      }
    };
    this.#maintenanceTask = { stop, over: copy() };
    this.#maintenanceTask.over.catch(() => undefined);
  }

  #startMaintenance(): void {
    if (this.#maintenanceTask !== null) return;
    const { clock, terminal } = this.#shell;
    const stop = new AbortController();
    const { signal } = stop;
    const maintainOnce = async (): Promise<void> => {
      await this.#requestSnapshotIfDue(signal);
      signal.throwIfAborted();
      await this.#maintain(signal);
    };
    const maintain = async (): Promise<void> => {
      while (!signal.aborted) {
        await maintainOnce().catch((thrown: unknown) => {
          endOnAssertion(thrown);
          if (!signal.aborted) terminal.line(`failed, and tried again later: ${messageOf(thrown)}`);
        });
        await clock.delay(maintenanceMs, { signal }).catch(() => undefined);
      }
    };
    this.#maintenanceTask = { stop, over: maintain() };
  }

  async #stopMaintenance(): Promise<void> {
    this.#maintenanceTask?.stop.abort();
    await this.#maintenanceTask?.over.catch(() => undefined);
    this.#maintenanceTask = null;
  }

  /** Tries each node once, until one serves its log. Returns whether the copy is complete. */
  async #round(signal: AbortSignal): Promise<boolean> {
    const failures: unknown[] = [];
    try {
      const nodes = await this.#findNodes();
      for (const node of nodes) {
        try {
          if (await this.#copyFrom(node, nodes, signal)) return true;
        } catch (thrown) {
          failures.push(this.#throwIfPermanent(thrown));
        }
        if (signal.aborted) return false;
      }
      const lacking = failures.filter((failure) => failure instanceof NoSnapshotError);
      if (lacking.length === nodes.length && (await this.#requestFirstSnapshot(nodes, signal)))
        return false;
    } catch (thrown) {
      failures.unshift(this.#throwIfPermanent(thrown));
    }
    this.#recordFailures(failures);
    return false;
  }

  /** Requests a snapshot, because no log continues the backup. Returns true once a node has one. */
  async #requestFirstSnapshot([node]: readonly LogNode[], signal: AbortSignal): Promise<boolean> {
    if (node === undefined) return false;
    const reason = await this.#snapshotRequests.request(node, signal);
    if (reason !== null && !signal.aborted)
      throw new Error(`the backup must begin with a snapshot, but ${reason}`);
    this.#progressedAtMs = this.#shell.clock.monotonicMs();
    return true;
  }

  /** Says why nothing is copied. Throws when there is no point in waiting any longer. */
  #recordFailures(failures: readonly unknown[], waitMsMin = stallTimeoutMs): undefined {
    const isRefusal = (each: unknown): boolean =>
      ['ADMIN_UNAUTHORIZED', 'NODE_UNVERIFIED'].includes(codeOf(each) ?? '');
    const isUnauthorized = failures.every(isRefusal);
    const failure = failures.find((each) => !isRefusal(each)) ?? failures[0];
    if (!this.#wasAuthorized && failures.length > 0 && isUnauthorized) throw failure;
    this.#failure = messageOf(failure ?? 'no node sends its log');
    this.#print(`waiting: ${this.#failure}`);
    const { clock } = this.#shell;
    const waitMs = Math.max(waitMsMin, absenceMsAfter(this.#progressedAtMs - this.#begunMs));
    if (clock.monotonicMs() - this.#progressedAtMs > waitMs && !this.#options.isFollowed)
      throw new BackupError(
        'BACKUP_INTERRUPTED',
        `nothing was copied for ${spanText(waitMs)}: ${this.#failure}`,
      );
  }

  /** Throws an error that trying another node cannot fix, and returns any other. */
  #throwIfPermanent(thrown: unknown): unknown {
    // A store that has worked before may become reachable again, or get free space.
    if (codeOf(thrown) === 'BACKUP_INTERRUPTED' && this.#options.isFollowed && this.#wasAuthorized)
      this.#open = null;
    else if (thrown instanceof BackupError || thrown instanceof AssertionFailure) throw thrown;
    return thrown;
  }

  async #opened({
    id,
    clusterId,
    executed,
  }: LogNode): Promise<{ readonly writer: BackupWriter; readonly maintenance: BackupMaintenance }> {
    if (this.#open === null) {
      await this.#stopMaintenance();
      const writer = await BackupWriter.open({
        store: this.#options.store,
        clusterId,
        executed,
        writer: this.#lease.writer,
      });
      for (const what of writer.repairs) this.#shell.terminal.line(`repairing the backup: ${what}`);
      this.#open = {
        writer,
        maintenance: new BackupMaintenance(writer, this.#options, {
          ...this.#shell,
          time: this.#time,
        }),
      };
    }
    const known = this.#open.writer.backup.identity.clusterId;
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
    const { writer, maintenance } = await this.#opened(node);
    const next = writer.ledger.index + 1;
    const goesOn = (one: LogNode): boolean => one.firstIndex <= next;
    if (!goesOn(node) && next > 1 && nodes.some(goesOn)) return false;
    this.#node = node;
    await maintenance.recordSettings(node);
    if (!goesOn(node)) {
      await this.#stopMaintenance();
      await maintenance.continueFromSnapshot(node, signal);
      this.#progressedAtMs = clock.monotonicMs();
    }
    await this.#reportPosition();
    if (!isFollowed) this.#copySnapshotBeside(maintenance, signal);
    // The previous entry is requested again, to verify that this is still the same log.
    const first = Math.max(node.firstIndex, writer.ledger.settled.index);
    for await (const frames of readNodeLog(node, { first, isFollowed, clock }, signal)) {
      this.#print(`copying the log of ${node.id}`);
      this.#wasAuthorized = true;
      this.#failure = null;
      for (const frame of frames) if (await this.#take(frame, writer)) return true;
      // The time that the store has taken is not held against the nodes.
      this.#progressedAtMs = clock.monotonicMs();
    }
    return false;
  }

  /** Returns whether the copy is complete. */
  async #take(frame: LogFrame, writer: BackupWriter): Promise<boolean> {
    if (frame.kind === 'entry') {
      const { entry } = frame;
      const next = writer.ledger.index + 1;
      if (entry.index > next) throw new Error(`it sent log index ${entry.index}, not ${next}`);
      const arrival = { afterMs: this.#completeMs, byMs: this.#time.nowMs };
      if (entry.index === next) await writer.add(entry, frame.bytes, arrival);
      else checkSame(entry, writer, this.#options.store.location);
      return false;
    }
    const nowMs = this.#shell.clock.monotonicMs();
    const { isFollowed } = this.#options;
    if (isFollowed && nowMs - this.#savedMs < saveMs) return false;
    // The sender's clock may be ahead, and the backup must not claim a time that has yet to come.
    const atMs = Math.min(frame.mark.atMs, this.#time.nowMs);
    const hasClockMoved = Math.abs(atMs - nowMs - this.#markOffsetMs) > clockStepMsMin;
    // Requests to an object store cost money, so an idle cluster causes none.
    const isIdle = isFollowed && writer.isSaved && this.#completeUntil !== null && !hasClockMoved;
    if (!(isIdle && isUrl(this.#options.store.location))) await writer.save(atMs);
    // If a slow save counted from its start, each watermark that it held up would cause another.
    this.#savedMs = this.#shell.clock.monotonicMs();
    this.#markOffsetMs = atMs - nowMs;
    this.#completeUntil = new Date(atMs).toISOString();
    this.#open?.maintenance.caughtUp();
    if (isFollowed) this.#startMaintenance();
    return !isFollowed;
  }

  #print(text: string): void {
    if (text !== this.#lastLine) this.#shell.terminal.line(text);
    this.#lastLine = text;
  }
}

function checkSame(entry: Entry, { ledger }: BackupWriter, location: string): void {
  const { index, term, payloadCrc32 } = ledger.settled;
  if (entry.index !== index) return;
  if (entry.term === term && crc32(entry.payload) === payloadCrc32) return;
  const message = `log index ${index} of this cluster is not the one in ${location}: the cluster was created again, so give another location`;
  throw new BackupError('BACKUP_FOREIGN', message);
}
