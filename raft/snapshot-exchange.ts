import { codeOf, messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { FetchSnapshotEffect, SendSnapshotEffect } from './core/effects.ts';
import type { Input } from './core/inputs.ts';
import type { Message } from './core/messages.ts';
import type { SnapshotMeta } from './core/snapshot.ts';
import type { LogIndex, NodeId } from './core/types.ts';
import { SnapshotFetchError, snapshotStuck } from './errors.ts';
import type { SnapshotStore } from './snapshot-store.ts';

const defaultStallMsMax = 10 * 60_000;
/** A warning is logged after this share of the stall limit. */
const stallWarningShare = 0.1;

export interface SnapshotExchangeOptions {
  /** Null on a node that neither offers nor installs snapshots. */
  readonly store: SnapshotStore | null;
  readonly logger: Logger;
  readonly send: (to: NodeId, message: Message) => void;
  readonly onInput: (input: Input) => void;
  readonly commitIndex: () => LogIndex;
  readonly tickMs: number;
  /** The store hangs. It may still install its data at any time, so the node must stop. */
  readonly onFatal: (error: unknown) => void;
  /** Aborted when the node ends. */
  readonly signal: AbortSignal;
}

/** Executes the snapshot effects: offers this node's snapshot, and installs one at a time. */
export class SnapshotExchange {
  readonly #options: SnapshotExchangeOptions;
  readonly #stallTicksMax: number;
  #isFetching = false;
  /** Ticks since the installation last made progress; null while there is none. */
  #stallTicks: number | null = null;
  /** Offers are repeated, and the same failure is logged once. */
  #failure = '';

  constructor(options: SnapshotExchangeOptions) {
    this.#options = options;
    const stallMsMax = options.store?.stallMsMax ?? defaultStallMsMax;
    this.#stallTicksMax = Math.ceil(stallMsMax / options.tickMs);
  }

  /**
   * Detects a hanging installation, which would silently block this node forever. It counts ticks
   * instead of time, so that a pause of the process is not taken for a stall.
   */
  tick(): void {
    if (this.#stallTicks === null) return;
    this.#stallTicks += 1;
    const { tickMs, logger, onFatal } = this.#options;
    const stalledMs = this.#stallTicks * tickMs;
    const warningTicks = Math.ceil(this.#stallTicksMax * stallWarningShare);
    if (this.#stallTicks === warningTicks) logger.warn('snapshot-install-slow', { stalledMs });
    if (this.#stallTicks < this.#stallTicksMax) return;
    this.#stallTicks = null;
    onFatal(snapshotStuck(stalledMs));
  }

  /** Offers a snapshot. If none is new enough, it logs a warning, and the peer has to wait. */
  offer(effect: SendSnapshotEffect): void {
    const { store, logger, send } = this.#options;
    const { to, term, coversAtLeast, logBase } = effect;
    const newest = store?.describe() ?? null;
    const isEnough = newest !== null && newest.last.index >= coversAtLeast;
    // A witness gets as much of the log as there is: it may have to pass it on.
    const meta = logBase ?? (isEnough ? newest : null);
    if (meta !== null) {
      send(to, { kind: 'install-snapshot', term, meta });
      return;
    }
    const newestIndex = newest?.last.index ?? null;
    logger.warn('snapshot-missing', { peer: to, coversAtLeast, newest: newestIndex });
  }

  fetch({ from, meta }: FetchSnapshotEffect): void {
    const { store, logger, onInput, signal } = this.#options;
    if (store === null || this.#isFetching) {
      onInput({ kind: 'snapshot-failed', meta });
      return;
    }
    this.#isFetching = true;
    this.#stallTicks = 0;
    store.install({ from, meta, signal, check: () => this.#check(meta) }).then(
      (installed) => {
        this.#ended();
        logger.info('snapshot-installed', { peer: from, ...installed.last });
        if (installed.last.index !== meta.last.index) onInput({ kind: 'snapshot-failed', meta });
        onInput({ kind: 'snapshot-installed', meta: installed });
      },
      (error: unknown) => {
        this.#ended();
        if (signal.aborted) return;
        const reason = messageOf(error);
        if (reason !== this.#failure)
          logger.warn('snapshot-failed', { peer: from, ...meta.last, code: codeOf(error), reason });
        this.#failure = reason;
        onInput({ kind: 'snapshot-failed', meta });
      },
    );
  }

  /** A new leader may have sent the entries meanwhile. */
  #check(meta: SnapshotMeta): void {
    this.#stallTicks &&= 0;
    const commitIndex = this.#options.commitIndex();
    if (commitIndex < meta.last.index) return;
    throw new SnapshotFetchError(`the log has reached entry ${commitIndex} by itself meanwhile`);
  }

  #ended(): void {
    this.#isFetching = false;
    this.#stallTicks = null;
  }
}
