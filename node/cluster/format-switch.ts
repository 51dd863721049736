import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { NewFormats } from '../../base/new-formats.ts';
import { type ClusterStatus, type FormatStatus, reachedOf } from './status/node-status.ts';

export interface FormatSwitchOptions {
  /** The state in which the node starts. */
  readonly status: FormatStatus;
  /** Durably marks the data directory with this format. */
  readonly markDirectory: (format: number) => Promise<void>;
  readonly logger: Logger;
}

/**
 * Decides when this node begins to use a newer format: when it is told to, when another member uses
 * that format, or when all members turn out to be new. The second rule carries the operator's
 * decision to every node, also to one that joins later, is rebuilt, or comes back from an old copy.
 */
export class FormatSwitch {
  readonly #options: FormatSwitchOptions;
  #status: FormatStatus;
  #listeners: readonly { readonly format: number; readonly listener: () => void }[] = [];
  #raising: Promise<unknown> = Promise.resolve();

  constructor(options: FormatSwitchOptions) {
    this.#options = options;
    this.#status = options.status;
  }

  get status(): FormatStatus {
    return this.#status;
  }

  /** Returns the switch for the parts of a node whose behaviour changes with this format. */
  since(format: number): NewFormats {
    const isOn = (): boolean => this.#status.current >= format;
    return {
      get areOn(): boolean {
        return isOn();
      },
      whenOn: (listener) => {
        if (isOn()) listener();
        else this.#listeners = [...this.#listeners, { format, listener }];
      },
    };
  }

  /** Rejects if the data directory cannot be marked. The call can then be repeated. */
  switchOn(format: number = this.#status.newest): Promise<void> {
    const raised = this.#raising.then(() => this.#raise(format));
    this.#raising = raised.catch(() => undefined);
    return raised;
  }

  /** Takes the result of a poll of all members. Never rejects. */
  async follow(cluster: ClusterStatus): Promise<void> {
    const { current, newest } = this.#status;
    if (current === newest) return;
    const formats = reachedOf(cluster).map(({ format }) => format);
    if (formats.some((format) => format?.mayBeNewCluster !== true))
      this.#status = { ...this.#status, mayBeNewCluster: false };
    const isNewCluster = this.#status.mayBeNewCluster && formats.length === cluster.nodes.length;
    const wanted = isNewCluster
      ? Math.min(...formats.map((format) => format?.newest ?? 0))
      : Math.max(...formats.map((format) => format?.current ?? 0));
    try {
      await this.switchOn(Math.min(wanted, newest));
    } catch (thrown) {
      this.#options.logger.error('format-not-raised', { reason: messageOf(thrown) });
    }
  }

  async #raise(format: number): Promise<void> {
    if (format <= this.#status.current) return;
    await this.#options.markDirectory(format);
    this.#status = { ...this.#status, current: format, mayBeNewCluster: false };
    this.#options.logger.info('format-raised', { format });
    const due = this.#listeners.filter((one) => one.format <= format);
    this.#listeners = this.#listeners.filter((one) => !due.includes(one));
    for (const { listener } of due) listener();
  }
}
