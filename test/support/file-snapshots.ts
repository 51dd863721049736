import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../base/durable-files.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import { SnapshotGoneError } from '../../raft/errors.ts';
import type { SnapshotOffer, SnapshotStore } from '../../raft/snapshot-store.ts';

/** Loads a snapshot into the state machine. */
type Restore = (meta: SnapshotMeta, state: string) => void;

/**
 * Stores the newest snapshot of a member's text state in `<directory>/snapshot`. The snapshots of
 * other members are read from the sibling directories.
 */
export class FileSnapshots implements SnapshotStore {
  readonly #directory: string;
  readonly #restore: Restore;
  #meta: SnapshotMeta | null = null;

  /** Restores the existing snapshot, if there is one. */
  constructor(directory: string, restore: Restore) {
    this.#directory = directory;
    this.#restore = restore;
    mkdirSync(directory, { recursive: true });
    if (!existsSync(join(directory, 'snapshot'))) return;
    const { meta, state } = JSON.parse(readFileSync(join(directory, 'snapshot'), 'utf8'));
    this.#meta = meta;
    restore(meta, state);
  }

  describe(): SnapshotMeta | null {
    return this.#meta;
  }

  async take(meta: SnapshotMeta, state: string): Promise<void> {
    await replaceFile(join(this.#directory, 'snapshot'), JSON.stringify({ meta, state }));
    this.#meta = meta;
  }

  async install({ from, meta: offered, check }: SnapshotOffer): Promise<SnapshotMeta> {
    const text = await readFile(join(this.#directory, '..', from, 'snapshot'), 'utf8');
    const { meta, state } = JSON.parse(text);
    if (meta.last.index !== offered.last.index) throw new SnapshotGoneError(offered.last.index);
    await this.take(meta, state);
    check();
    this.#restore(meta, state);
    return meta;
  }
}
