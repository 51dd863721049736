import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { SnapshotDamagedError } from '../../../raft/errors.ts';
import type { SnapshotCopy } from '../../server/copy/snapshot-files.ts';
import type { SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** A result is forgotten when no repair has asked for it for this long. */
const unaskedMsMax = 10 * 60_000;

interface Check {
  readonly manifest: SnapshotManifest;
  readonly stop: AbortController;
  askedMs: number;
  isIntact: boolean;
}

/**
 * Verifies a snapshot in the background before it replaces a running server's data. Its files may
 * have decayed on the disk, and version 0.2.0 and earlier did not verify pages.
 */
export class CopyCheck {
  readonly #parts: Pick<SnapshotParts, 'clock' | 'logger' | 'storage'>;
  readonly #discard: (copy: SnapshotCopy) => Promise<void>;
  #current: Check | null = null;
  #reading: Promise<void> = Promise.resolve();

  constructor(parts: SnapshotParts, discard: (copy: SnapshotCopy) => Promise<void>) {
    this.#parts = parts;
    this.#discard = discard;
  }

  isVerified(copy: SnapshotCopy): boolean {
    const askedMs = this.#parts.clock.monotonicMs();
    const current = this.#current;
    if (current?.manifest === copy.manifest && askedMs - current.askedMs < unaskedMsMax) {
      current.askedMs = askedMs;
      return current.isIntact;
    }
    current?.stop.abort();
    this.#current = {
      manifest: copy.manifest,
      stop: new AbortController(),
      askedMs,
      isIntact: false,
    };
    this.#reading = this.#read(copy, this.#current);
    return false;
  }

  async close(): Promise<void> {
    this.#current?.stop.abort();
    await this.#reading;
  }

  async #read(copy: SnapshotCopy, check: Check): Promise<void> {
    const { logger, storage } = this.#parts;
    try {
      await storage.verify(copy.manifest, check.stop.signal);
      check.isIntact = true;
    } catch (thrown) {
      endOnAssertion(thrown);
      if (check.stop.signal.aborted) return;
      logger.warn('snapshot-unreadable', { index: copy.manifest.index, reason: messageOf(thrown) });
      // A copy that is still there is read again when it is next asked for.
      if (thrown instanceof SnapshotDamagedError) await this.#discard(copy).catch(endOnAssertion);
      if (this.#current === check) this.#current = null;
    }
  }
}
