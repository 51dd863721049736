import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { NewFormats } from '../base/new-formats.ts';
import { type ClusterStatus, type FormatStatus, reachedOf } from './status/node-status.ts';

export interface FormatSwitchOptions {
  /** The state in which the node starts. */
  readonly status: FormatStatus;
  /** Durably marks the data directory with the newest format. */
  readonly markDirectory: () => Promise<void>;
  readonly logger: Logger;
}

/**
 * Decides when this node begins to use the formats of its release: when it is told to, when another
 * member uses them, or when all members turn out to be new. The second rule carries the operator's
 * decision to every node, also to one that joins later, is rebuilt, or comes back from an old copy.
 */
export class FormatSwitch implements NewFormats {
  readonly #options: FormatSwitchOptions;
  #status: FormatStatus;
  #listeners: (() => void)[] = [];
  #switching: Promise<void> | null = null;

  constructor(options: FormatSwitchOptions) {
    this.#options = options;
    this.#status = options.status;
  }

  get status(): FormatStatus {
    return this.#status;
  }

  get areOn(): boolean {
    return this.#status.current === this.#status.newest;
  }

  whenOn(listener: () => void): void {
    if (this.areOn) listener();
    else this.#listeners.push(listener);
  }

  /** Rejects if the data directory cannot be marked. The call can then be repeated. */
  async switchOn(): Promise<void> {
    if (this.areOn) return;
    this.#switching ??= this.#switch().finally(() => {
      this.#switching = null;
    });
    await this.#switching;
  }

  /** Takes the result of a poll of all members. Never rejects. */
  async follow(cluster: ClusterStatus): Promise<void> {
    if (this.areOn) return;
    const formats = reachedOf(cluster).map(({ format }) => format);
    const isUsed = formats.some((format) => (format?.current ?? 0) >= this.#status.newest);
    if (!isUsed && formats.some((format) => format?.mayBeNewCluster !== true))
      this.#status = { ...this.#status, mayBeNewCluster: false };
    const isNewCluster = this.#status.mayBeNewCluster && formats.length === cluster.nodes.length;
    if (!isUsed && !isNewCluster) return;
    try {
      await this.switchOn();
    } catch (thrown) {
      this.#options.logger.error('format-not-raised', { reason: messageOf(thrown) });
    }
  }

  async #switch(): Promise<void> {
    await this.#options.markDirectory();
    const { newest } = this.#status;
    this.#status = { current: newest, newest, mayBeNewCluster: false };
    this.#options.logger.info('format-raised', { format: newest });
    const listeners = this.#listeners;
    this.#listeners = [];
    for (const listener of listeners) listener();
  }
}
