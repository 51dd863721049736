import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { nameOf, type TableName } from '../../formats/sql/table-sql.ts';
import { takeOverMsMax } from '../../replication/flow/backlog-limits.ts';
import type { RowGuess } from '../../replication/replay/row-guess.ts';
import type { ZoneQuestion } from '../../replication/replay/settings/index-lookups.ts';
import type { ComparedNode } from '../compare/compare-protocol.ts';
import { askEntryZone } from '../compare/entry-zones.ts';
import { CompareError } from '../repair/compare-error.ts';
import { hasPrimaryData } from '../repair/core/primary-roles.ts';
import { areGuessesRight } from './compare-guesses.ts';
import { joinRetriedRows, type RetriedRows } from './core/retried-rows.ts';
import {
  explainingGuesses,
  type GuessedTable,
  PendingGuesses,
  type PendingTable,
} from './pending-guesses.ts';
import type { VerificationParts } from './verification-parts.ts';
import type { VerifiedPeer } from './verification-status.ts';

export interface GuessCheckParts extends VerificationParts {
  /** Writes `saved` to disk. Never rejects. */
  readonly save: () => Promise<void>;
  /** Has the primary compare the whole table, and repair it. Never rejects. */
  readonly escalate: (index: number, table: TableName) => Promise<void>;
  readonly signal: AbortSignal;
}

const restMsMin = 2000;
const restMsMax = 600_000;
const urgentRestMs = 50;
/** A comparison is followed by a pause this many times as long. */
const restFactor = 9;
/** The names must fit into a node's status. */
const tablesMax = 100;

/**
 * Compares the rows about which this node's feed has guessed with those of the primary. Only the
 * names of their tables are on disk, so these are compared as a whole after a restart.
 */
export class GuessCheck {
  readonly #parts: GuessCheckParts;
  #waiting = new PendingGuesses();
  #current: readonly PendingTable[] = [];
  #running: Promise<void> | null = null;
  #urgentUntilMs = Number.NEGATIVE_INFINITY;
  #rest = new AbortController();

  constructor(parts: GuessCheckParts) {
    this.#parts = parts;
  }

  /** Takes over what was on disk. Later transactions, up to `lastIndex`, may have added rows. */
  open(lastIndex: number): void {
    for (const guessed of this.#parts.saved.record.guessed) {
      const { table, first } = guessed;
      const cause = causeOf(guessed);
      for (const index of [first, lastIndex])
        this.#waiting.add(index, { table, cause, conditions: null });
    }
    if (this.#publish().length > 0) this.#running = this.#run();
  }

  /** Settles after the signal has aborted. */
  async closed(): Promise<void> {
    await this.#running;
  }

  /** The table's name is on disk when the promise settles, unless the disk fails. Never rejects. */
  async add(index: number, guess: RowGuess): Promise<void> {
    const { saved, save, escalate } = this.#parts;
    const known = saved.record.guessed.filter(({ table }) => nameOf(table) === nameOf(guess.table));
    if (known.length === 0 && saved.record.guessed.length >= tablesMax)
      return await escalate(index, guess.table);
    this.#waiting.add(index, guess);
    this.#publish();
    this.#running ??= this.#run();
    if (
      !known.some((one) => one.isSuspect || guess.cause === 'index' || guess.cause === causeOf(one))
    )
      await save();
  }

  /** A switchover waits, so there are no pauses for this long. */
  hurry(forMs: number): void {
    if (!this.#isUrgent) this.#rest.abort();
    this.#urgentUntilMs = this.#parts.clock.monotonicMs() + forMs;
  }

  get #isUrgent(): boolean {
    return this.#parts.clock.monotonicMs() < this.#urgentUntilMs;
  }

  /** See `AskPrimary`. */
  async askPrimary(index: number, question: ZoneQuestion): Promise<string | null> {
    const { clock, nodes, raft, signal } = this.#parts;
    const { id: self, leaderId } = raft.status;
    const leader = nodes(signal).find(({ id }) => id === leaderId && id !== self);
    return leader === undefined ? null : await askEntryZone(leader, { ...question, index }, clock);
  }

  async #run(): Promise<void> {
    const { clock, logger, saved, signal } = this.#parts;
    let restMs = restMsMin;
    do {
      this.#rest = new AbortController();
      const rest = { signal: AbortSignal.any([signal, this.#rest.signal]) };
      await clock.delay(this.#isUrgent ? urgentRestMs : restMs, rest).catch(() => undefined);
      const begunMs = clock.monotonicMs();
      await this.#compareUnderOneLeader().catch((thrown: unknown) => {
        endOnAssertion(thrown);
        if (!signal.aborted && !(thrown instanceof CompareError))
          logger.warn('verification-failed', { reason: messageOf(thrown) });
      });
      restMs = Math.min(restMsMax, restMsMin + (clock.monotonicMs() - begunMs) * restFactor);
    } while (!signal.aborted && saved.record.guessed.length > 0);
    this.#running = null;
  }

  /** The nodes are chosen by their roles, so the comparison cannot go on under another leader. */
  async #compareUnderOneLeader(): Promise<void> {
    const { raft, signal } = this.#parts;
    const { term } = raft.status;
    const ended = new AbortController();
    const unsubscribe = raft.onChange((status) => {
      if (status.term !== term) ended.abort();
    });
    try {
      await this.#compare(AbortSignal.any([signal, ended.signal]));
    } catch (thrown) {
      endOnAssertion(thrown);
      if (!ended.signal.aborted) throw thrown;
    } finally {
      unsubscribe();
    }
  }

  async #compare(signal: AbortSignal): Promise<void> {
    const { clock, escalate, logger, raft } = this.#parts;
    signal.throwIfAborted();
    const nodes = await this.#comparedNodes();
    if (nodes === null) return;
    if (this.#current.length === 0) {
      this.#current = this.#waiting.tables;
      this.#waiting = new PendingGuesses();
    }
    for (const pending of this.#current) {
      const { table, first, last } = pending;
      const options = {
        nodes,
        self: raft.status.id,
        clock,
        signal,
        isUrgent: () => this.#isUrgent,
      };
      // A single server has nothing to be compared with.
      if (nodes.length > 1 && !(await areGuessesRight(pending, options))) {
        logger.warn('replayed-rows-differ', { table: nameOf(table), first, last });
        for (const index of [first, last]) await escalate(index, table);
      }
      this.#current = this.#current.slice(1);
      this.#publish();
    }
  }

  /** This node and the servers that can confirm its rows; null if one of them is not ready. */
  async #comparedNodes(): Promise<readonly ComparedNode[] | null> {
    const { bridge, nodes, raft, signal } = this.#parts;
    const { replicationStop, takeOverMs } = bridge.status;
    const isServing = bridge.state.kind === 'replica' || hasPrimaryData(bridge.state.kind);
    if (!isServing || replicationStop !== null || takeOverMs > takeOverMsMax) return null;
    const { leaderId } = raft.status;
    const peers = await this.#parts.peers(this.#isUrgent && leaderId ? [leaderId] : undefined);
    const primary = peers.find(({ reported }) => hasPrimaryData(reported?.role));
    const { guessed = [], retried = null } = primary?.reported?.verification ?? {};
    if (primary !== undefined && guessed.length === 0 && retried === null)
      return nodes(signal).filter(({ id }) => id === primary.id || id === raft.status.id);
    // The primary may have guessed alike, so any other server may be the one that ran the original.
    const areAllReady = peers.every((peer) => peer === primary || peer.reported?.isCurrent);
    return areAllReady ? nodes(signal) : null;
  }

  #publish(): readonly GuessedTable[] {
    const tables = [...this.#current, ...this.#waiting.tables].map(
      ({ groups: _, ...guessed }) => guessed,
    );
    this.#parts.saved.apply({ kind: 'guesses-changed', tables });
    return tables;
  }
}

/** The gravest cause of the guesses about a table. */
function causeOf({ isSuspect, isIndexOnly }: GuessedTable): RowGuess['cause'] {
  if (isSuspect) return 'trouble';
  return isIndexOnly ? 'index' : 'inference';
}

/** For each server, the transactions that can explain why it differs from the others. */
export function retriesAndGuesses(
  { raft, saved }: VerificationParts,
  peers: readonly VerifiedPeer[],
): ReadonlyMap<string, RetriedRows | null> {
  const all = [
    { id: raft.status.id, state: saved.record },
    ...peers.map(({ id, reported }) => ({ id, state: reported?.verification })),
  ];
  const retried = joinRetriedRows(all.map(({ state }) => state?.retried));
  return new Map(
    all.map(({ id, state }) => [
      id,
      joinRetriedRows([state?.retried, ...explainingGuesses(state?.guessed ?? [], retried)]),
    ]),
  );
}
