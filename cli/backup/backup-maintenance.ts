import { isDeepStrictEqual } from 'node:util';
import { absenceMsMax } from '../../base/absence.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { endOnAssertion } from '../../base/fatal.ts';
import { sizeText } from '../../base/size-text.ts';
import { ageOf, clockSkewMsMax, isWithin } from '../../base/wall-time.ts';
import type { SnapshotCopy } from '../../mysql-bridge/server/copy/snapshot-files.ts';
import { bytesOf, recordOf } from '../../mysql-bridge/server/copy/snapshot-manifest.ts';
import type {
  ReaderPosition,
  SnapshotStatus,
  Suspicions,
} from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import { isSameSnapshot } from '../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import {
  isUntrusted,
  joinSuspicions,
} from '../../mysql-bridge/storage/snapshot/core/snapshot-trust.ts';
import { endOf } from '../../node/backup/backup-layout.ts';
import {
  backUpSnapshot,
  openBackupSnapshot,
  readWhole,
  snapshotName,
} from '../../node/backup/backup-snapshot.ts';
import type { BackupWriter } from '../../node/backup/backup-writer.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { isWorthCopying, isWorthRequesting, retained } from '../../node/backup/retention.ts';
import { optionsText, withSettings } from '../../node/backup/server-settings.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import { SnapshotDamagedError } from '../../raft/errors.ts';
import type { Terminal } from '../text/terminal.ts';
import type { BackupClock } from './backup-clock.ts';
import { targetName } from './backup-lease.ts';
import type { LogNode } from './cluster-log.ts';
import { openNodeCopy, reportBackupPosition } from './cluster-log.ts';

const dayMs = 24 * 3_600_000;
/** The least pause between two proofs. */
const retryMs = 3_600_000;

interface MaintenanceShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Every time of day comes from here. */
  readonly time: BackupClock;
}

/** The parts of the running backup that a proof (a test restore) uses. */
export interface ProofSubject {
  findPrimary(): Promise<LogNode | undefined>;
  /** What the last proof that passed has covered. */
  readonly provenGtids?: string | undefined;
  /** Resolves once the backup has this log index. */
  backupUpTo(index: number, signal: AbortSignal): Promise<StoredBackup>;
}

export interface MaintenanceOptions {
  readonly isFollowed: boolean;
  /** The retention period for point-in-time recovery. If absent, nothing is removed. */
  readonly keepDays?: number | undefined;
  /**
   * Restores the backup, and rejects unless it equals the cluster. Returns the GTIDs that it has
   * covered. If absent, no proof runs.
   */
  readonly prove?: ((subject: ProofSubject, signal: AbortSignal) => Promise<string>) | undefined;
  /** Has the cluster take a snapshot, which is then copied however recent the last one is. */
  readonly takeSnapshot?: (() => Promise<void>) | undefined;
  /** The node whose `node.yaml` asks for this backup; absent for a command. */
  readonly node?: string | undefined;
}

/** A node's log does not continue the backup, and the node has no snapshot to bridge the gap. */
export class NoSnapshotError extends Error {
  override readonly name = 'NoSnapshotError';
}

/**
 * The work of a backup besides copying the log: snapshots, proofs (test restores) and retention.
 */
export class BackupMaintenance {
  readonly #writer: BackupWriter;
  readonly #options: MaintenanceOptions;
  readonly #shell: MaintenanceShell;
  /** Snapshots that arrived damaged, by node and name. They are not fetched again. */
  readonly #damaged = new Set<string>();
  /** The index of the snapshot whose copy is under way, or was interrupted. */
  #copying: number | undefined;
  /** The node that has the former writer's snapshot may have restarted together with it. */
  readonly #awaitedUntilMs: number;
  /** The index of the snapshot from which the backup continues, until its log has caught up. */
  #resumedAt: number | undefined;
  /** The cluster was asked for a snapshot, which is then copied however recent the last one is. */
  #isRequested = false;
  /** When the last proof ended, on the monotonic clock. */
  #provedMs = Number.NEGATIVE_INFINITY;
  #retentionHold: string | null = null;

  constructor(writer: BackupWriter, options: MaintenanceOptions, shell: MaintenanceShell) {
    this.#writer = writer;
    this.#options = options;
    this.#shell = shell;
    this.#copying = writer.unfinishedSnapshot;
    const isAwaited = options.isFollowed && this.#copying !== undefined;
    this.#awaitedUntilMs = shell.clock.monotonicMs() + (isAwaited ? absenceMsMax : 0);
  }

  get #awaitsSnapshot(): boolean {
    return this.#copying !== undefined && this.#shell.clock.monotonicMs() < this.#awaitedUntilMs;
  }

  /** Why data is kept that one of the clocks calls old enough to remove; null if none is. */
  get retentionHold(): string | null {
    return this.#retentionHold;
  }

  /** The log position and snapshot that the cluster must retain for this backup. */
  get retainedPosition(): Omit<ReaderPosition, 'seenAt'> {
    const { store, identity, segments } = this.#writer.backup;
    const name = targetName({ store, node: this.#options.node });
    const index = segments.at(-1)?.last ?? 0;
    return {
      name: name.replaceAll(/[^ -~]/g, '?').slice(-200),
      index,
      snapshotIndex: this.#resumedAt ?? this.#copying,
      provenAt: identity.provenAt,
    };
  }

  /** Records the cluster's server settings for the log that is copied from now on. */
  async recordSettings({ settings }: LogNode): Promise<void> {
    const writer = this.#writer;
    const history = writer.backup.identity.serverSettings;
    const serverSettings = settings && withSettings(history, settings, writer.ledger.index + 1);
    if (settings === null || serverSettings === null) return;
    await writer.updateIdentity(() => ({ serverSettings }));
    this.#shell.terminal.line(
      `recorded MySQL ${settings.mysqlSeries} and the server options: ${optionsText(settings)}`,
    );
  }

  /** Continues the backup from a snapshot of this node, because no node has the next log entry. */
  async continueFromSnapshot(node: LogNode, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    const { store, segments } = writer.backup;
    await this.#recordUntrusted(node.snapshots?.suspicions ?? {});
    const snapshot = await this.#choose(node, ({ index }) => index >= node.firstIndex - 1);
    if (snapshot === undefined)
      throw new NoSnapshotError(
        `the log of ${node.id} begins at ${node.firstIndex}, and it has no usable snapshot`,
      );
    const copy = await openNodeCopy(node, snapshot, { ...this.#shell, signal });
    if (!writer.ledger.committed.isSubsetOf(recordOf(copy.manifest).committed))
      throw new BackupError(
        'BACKUP_FOREIGN',
        `${store.location} has transactions that this cluster does not have: give another location`,
      );
    this.#resumedAt = snapshot.index;
    await this.#copy(node, copy, signal);
    await writer.skipToSnapshot(copy.manifest);
    if (segments.length > 0)
      this.#shell.terminal.line(
        `The log was compacted meanwhile: no time between ${endOf(segments.at(-1) ?? null)} and ${snapshot.takenAt} can be restored.`,
      );
  }

  /** The backup has the whole log, so the cluster can release the log since the snapshot. */
  caughtUp(): void {
    this.#resumedAt = undefined;
  }

  /** Whether the backup needs a snapshot that no node has, or will take by itself. */
  async wantsSnapshot(nodes: readonly LogNode[]): Promise<boolean> {
    if (this.#awaitsSnapshot) return false;
    const [node] = nodes;
    if (node === undefined || nodes.some(({ snapshots }) => snapshots?.isStanding !== false))
      return false;
    await this.#recordUntrusted(node.snapshots?.suspicions ?? {});
    if (nodes.some((one) => this.#fitting(one, (held) => this.#isWanted(held)).length > 0))
      return false;
    const planned = {
      index: node.commitIndex,
      takenBy: node.id,
      takenAt: new Date(this.#shell.time.nowMs).toISOString(),
      mysqlVersion: node.mysqlVersion,
      bytes: node.dataBytes,
    };
    this.#isRequested = isWorthRequesting(planned, this.#writer.backup);
    return this.#isRequested;
  }

  /** Copies a snapshot of this node, if the backup needs it. */
  async copySnapshot(node: LogNode, signal: AbortSignal): Promise<void> {
    await this.#recordUntrusted(node.snapshots?.suspicions ?? {});
    const snapshot = await this.#choose(node, (held) => this.#isWanted(held));
    if (snapshot !== undefined)
      await this.#copy(
        node,
        await openNodeCopy(node, snapshot, { ...this.#shell, signal }),
        signal,
      );
    else if (!this.#awaitsSnapshot) this.#copying = undefined;
  }

  /** Runs the tasks that are due. Nothing is removed while the newest proof has failed. */
  async runDueTasks(node: LogNode, subject: ProofSubject, signal: AbortSignal): Promise<void> {
    const { isFollowed, keepDays, prove } = this.#options;
    if (isFollowed || keepDays !== undefined || prove !== undefined) await this.#writer.readOlder();
    await this.#forgetFutureProof();
    await this.recordSettings(node);
    await this.copySnapshot(node, signal);
    if ((await this.#isProven(subject, signal)) && keepDays !== undefined)
      await this.#removeOld(keepDays * dayMs, signal);
  }

  /** A proof that is dated in the future would count as recent once that date has come. */
  async #forgetFutureProof(): Promise<void> {
    const { provenAt } = this.#writer.backup.identity;
    if (provenAt !== null && ageOf(provenAt, this.#shell.time.nowMs) === null)
      await this.#writer.updateIdentity(() => ({ provenAt: null }));
  }

  /** Removes only what is old by every clock. */
  async #removeOld(keepMs: number, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    const { terminal, time } = this.#shell;
    const { confirmedMs, latestMs } = time;
    const kept = confirmedMs === null ? null : retained(writer.backup, confirmedMs - keepMs);
    const isHeld =
      latestMs - (confirmedMs ?? -Infinity) > clockSkewMsMax &&
      !isDeepStrictEqual(kept, retained(writer.backup, latestMs - keepMs));
    const hold = isHeld ? time.doubt : null;
    if (hold !== null && this.#retentionHold === null) terminal.line(`old data is kept: ${hold}`);
    this.#retentionHold = hold;
    const [base] = kept?.snapshots ?? [];
    if (kept === null || base === undefined) return;
    // Every restore is about to depend on this snapshot.
    await readWhole(await openBackupSnapshot(writer.backup.store, base), () =>
      signal.throwIfAborted(),
    );
    await writer.updateIdentity(() => kept);
    await writer.sweep();
    terminal.line(`removed what is older than the snapshot of ${base.takenAt}`);
  }

  async #isProven(subject: ProofSubject, signal: AbortSignal): Promise<boolean> {
    const { prove } = this.#options;
    const { backup } = this.#writer;
    const { clock, time } = this.#shell;
    const { provenAt, provenGtids, proofFailure } = backup.identity;
    const { nowMs } = time;
    if (prove === undefined || (proofFailure === null && isWithin(dayMs, provenAt, nowMs)))
      return true;
    if (clock.monotonicMs() - this.#provedMs < retryMs || !backup.segments.at(-1)?.completeUntil)
      return false;
    let covered: string;
    try {
      covered = await prove({ ...subject, provenGtids }, signal);
    } catch (thrown) {
      endOnAssertion(thrown);
      if (!signal.aborted)
        await this.#writer.updateIdentity(() => ({ proofFailure: messageOf(thrown) }));
      throw thrown;
    } finally {
      this.#provedMs = clock.monotonicMs();
    }
    await this.#writer.updateIdentity(() => ({
      provenAt: new Date(nowMs).toISOString(),
      provenGtids: covered,
      proofFailure: null,
    }));
    return true;
  }

  #isWanted(offered: Held): boolean {
    const isAskedFor = this.#isRequested || this.#options.takeSnapshot !== undefined;
    const { nowMs } = this.#shell.time;
    return isWorthCopying(offered, this.#writer.backup, { isAskedFor, nowMs });
  }

  #fitting(node: LogNode, fits: (held: Held) => boolean): readonly Held[] {
    return (node.snapshots?.held ?? []).filter(
      (held) =>
        !isUntrusted(held, this.#writer.backup.identity.suspicions) &&
        !this.#damaged.has(`${node.id} ${snapshotName(held)}`) &&
        fits(held),
    );
  }

  /** A fitting snapshot whose copy was begun earlier, or else the newest. */
  async #choose(node: LogNode, fits: (held: Held) => boolean): Promise<Held | undefined> {
    const { store } = this.#writer.backup;
    const fitting = this.#fitting(node, fits);
    const names = fitting.length > 1 ? await store.list() : [];
    return (
      fitting.findLast((held) => names.includes(`${snapshotName(held)}.0.zst`)) ?? fitting.at(-1)
    );
  }

  async #copy(node: LogNode, copy: SnapshotCopy, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    const { manifest } = copy;
    const copiedAt = new Date(this.#shell.time.nowMs).toISOString();
    this.#copying = manifest.index;
    try {
      await reportBackupPosition(node, this.retainedPosition);
      const total = bytesOf(manifest);
      const stored = await backUpSnapshot(writer.backup.store, copy, (bytes) => {
        signal.throwIfAborted();
        const label = `copying a snapshot of ${node.id}`;
        this.#shell.terminal.progress(label, bytes / total, ` of ${sizeText(total)}`);
      });
      await writer.updateIdentity(({ snapshots }) => ({
        snapshots: [
          ...snapshots.filter((one) => !isSameSnapshot(one, stored)),
          { ...stored, copiedAt },
        ].toSorted((left, right) => left.index - right.index),
      }));
      this.#copying = undefined;
      this.#isRequested = false;
      await writer.sweep();
    } catch (thrown) {
      // The node keeps a snapshot whose copy was only interrupted.
      if (!(thrown instanceof SnapshotDamagedError)) throw thrown;
      this.#copying = undefined;
      await writer.sweep();
      this.#damaged.add(`${node.id} ${snapshotName(manifest)}`);
      throw thrown;
    }
  }

  async #recordUntrusted(reported: Suspicions): Promise<void> {
    const known = this.#writer.backup.identity.suspicions;
    const suspicions = joinSuspicions([known, reported]);
    if (JSON.stringify(suspicions) !== JSON.stringify(known))
      await this.#writer.updateIdentity(() => ({ suspicions }));
  }
}

type Held = SnapshotStatus['held'][number];
