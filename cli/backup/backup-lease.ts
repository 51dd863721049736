import { randomUUID } from 'node:crypto';
import type { Server } from 'node:net';
import { hostname } from 'node:os';
import { cutText } from '../../base/cut-text.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf } from '../../base/errors.ts';
import { makeDirectory } from '../../base/make-directory.ts';
import { endOf, spanOf, stretchesOf } from '../../node/backup/backup-layout.ts';
import { writerOf } from '../../node/backup/backup-owner.ts';
import { atStore, type ObjectStore } from '../../node/backup/store/object-store.ts';
import type { StoredBackup } from '../../node/backup/stored-backup.ts';
import type { LeaseAnswer } from '../../node/cluster/backup-leases.ts';
import type { BackupReport } from '../../node/cluster/status/backup-report.ts';
import { acquireDirectoryLock } from '../../node/directory/directory-lock.ts';
import { answerOf, askNode } from '../client/admin-client.ts';
import { isUrl } from '../client/open-store.ts';
import type { LogNode } from './cluster-log.ts';

const answerTimeoutMs = scaledDeadline(3000);
const textLengthMax = 400;
/** A gap from compaction cannot be repaired, so it is reported only for this long. */
const gapAlarmMs = 24 * 3_600_000;

export interface BackupLeaseOptions {
  readonly store: ObjectStore;
  readonly isFollowed: boolean;
  /** The node whose `node.yaml` asks for this backup; absent for a command. */
  readonly node?: string | undefined;
}

/** The progress that a backup process reports with its lease. */
export interface BackupProgress {
  /** Null until the backup is open. */
  readonly backup: StoredBackup | null;
  readonly completeUntil: string | null;
  readonly failure: string | null;
  readonly retentionHold?: string | null;
  readonly nowMs: number;
}

/** The name of a target in `binraft status`. All nodes share the directory in `node.yaml`. */
export function targetName({ store, node }: Omit<BackupLeaseOptions, 'isFollowed'>): string {
  return isUrl(store.location) || node !== undefined
    ? store.location
    : `${hostname()}:${store.location}`;
}

/**
 * The right to write to a target. Nodes grant it, so that holding it costs no requests to the
 * store. A node that does not answer, or is too old to know leases, does not object.
 */
export class BackupLease {
  readonly writer: string = randomUUID();
  readonly #options: BackupLeaseOptions;
  /** The writer that `archive.json` named when it was last read. */
  #replaces: string | null | undefined;
  /** Every node that was ever seen, so that a restarted node learns the holder at once. */
  readonly #nodes = new Map<string, LogNode>();
  /** Nodes that refused the password. More tries would lock this host out of them. */
  readonly #refusing = new Set<string>();
  #lock: Server | null = null;
  #isHeld = false;

  constructor(options: BackupLeaseOptions) {
    this.#options = options;
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /**
   * Null when the lease is granted; otherwise the report of its holder. Rejects with DATA_IN_USE
   * when a process without a lease has locked the directory.
   */
  async claim(nodes: readonly LogNode[]): Promise<BackupReport | null> {
    const { store } = this.#options;
    // If two processes claim at once, the first node refuses one of them, which then asks no
    // others.
    const sorted = nodes.toSorted((left, right) => left.id.localeCompare(right.id));
    // The writer in `archive.json` identifies a holder that spells the target differently.
    const readWriter = async (): Promise<string | null> => (await writerOf(store)) || null;
    if (this.#replaces === undefined) this.#replaces = await readWriter();
    for (;;) {
      const progress = { backup: null, completeUntil: null, failure: null, nowMs: 0 };
      for (const node of sorted) {
        const answer = await this.#send(node, this.#reportOf('claiming', progress));
        if (answer?.outcome === 'held') return answer.holder;
      }
      const writer = await readWriter();
      if (writer === this.#replaces) break;
      this.#replaces = writer;
    }
    if (!isUrl(store.location)) this.#lock = await lockDirectory(store.location);
    this.#isHeld = true;
    return null;
  }

  /** Never rejects. */
  async renew(nodes: readonly LogNode[], progress: BackupProgress): Promise<void> {
    if (!this.#isHeld) return;
    await this.#sendToAll(nodes, this.#reportOf('running', progress));
  }

  /** Lets another process take over at once. Never rejects. */
  async release(nodes: readonly LogNode[], progress: BackupProgress): Promise<void> {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    this.#lock?.close();
    await this.#sendToAll(nodes, this.#reportOf('stopped', progress));
  }

  async #sendToAll(nodes: readonly LogNode[], report: BackupReport): Promise<void> {
    for (const node of nodes) this.#nodes.set(node.id, node);
    await Promise.all([...this.#nodes.values()].map((node) => this.#send(node, report)));
  }

  async #send({ id, address }: LogNode, body: BackupReport): Promise<LeaseAnswer | null> {
    if (this.#refusing.has(id)) return null;
    try {
      const response = await askNode(address, '/backup/lease', {
        body,
        timeoutMs: answerTimeoutMs,
      });
      return (await answerOf(response)) as LeaseAnswer;
    } catch (thrown) {
      const isRefused = codeOf(thrown) === 'ADMIN_UNAUTHORIZED';
      if (isRefused && address.authorization !== undefined) this.#refusing.add(id);
      return null;
    }
  }

  #reportOf(state: BackupReport['state'], progress: BackupProgress): BackupReport {
    const { backup, completeUntil, failure, retentionHold = null, nowMs } = progress;
    const { node, isFollowed } = this.#options;
    return {
      writer: this.writer,
      replaces: this.#replaces ?? null,
      target: printable(targetName(this.#options)) ?? '',
      runsOn: node ?? hostname(),
      state,
      isFollowed,
      index: backup?.segments.at(-1)?.last ?? 0,
      completeUntil,
      provenAt: backup?.identity.provenAt ?? null,
      proofFailure: printable(backup?.identity.proofFailure ?? null),
      gap: printable(backup && gapOf(backup, nowMs)),
      failure: printable(failure),
      retentionHold: printable(retentionHold),
    };
  }
}

async function lockDirectory(directory: string): Promise<Server> {
  await atStore(`make ${directory}`, async () => makeDirectory(directory));
  const inUse = `another \`binraft backup\` writes to ${directory}; stop it, or give another directory`;
  return await acquireDirectoryLock(directory, 'backup', inUse);
}

function gapOf({ faults, segments, identity }: StoredBackup, nowMs: number): string | null {
  if (faults[0] !== undefined) return faults[0].what;
  const [before, after] = stretchesOf(segments).slice(-2);
  const since = (after && spanOf(after, identity)?.since) ?? null;
  if (since === null || nowMs - Date.parse(since) > gapAlarmMs) return null;
  return `the log from ${endOf(before?.at(-1) ?? null)} to ${since} was compacted before it was copied`;
}

function printable(text: string | null): string | null {
  return cutText(text?.replaceAll(/\p{Cc}+/gu, ' ') ?? '', textLengthMax) || null;
}
