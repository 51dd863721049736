import type { Clock } from '../../../base/clock.ts';
import { codeOf } from '../../../base/errors.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { ReplicatedStatement } from '../../formats/binlog/statement-events.ts';
import { mayChangeAccounts } from '../../replication/ledger/account-changes.ts';
import { decisionUuid } from '../../replication/ledger/decision-uuid.ts';
import { type ReadableLog, readLog } from '../../replication/ledger/log-reader.ts';
import { readStatement } from '../../replication/ledger/read-statement.ts';
import {
  joinScopes,
  type StatementScope,
  scopeOf,
  wholeScope,
} from '../compare/core/statement-scope.ts';
import { effectsOf, type StatementEffect } from './core/statement-effects.ts';

/** One statement of the log, or several that were merged. */
export interface StatementRun {
  /** Log indexes of the first and the last statement. */
  readonly first: number;
  readonly last: number;
  readonly count: number;
  readonly scope: StatementScope;
  readonly effects: readonly StatementEffect[];
  /** An operator has replaced or skipped a transaction, which may have changed anything. */
  readonly hasDecision: boolean;
  /** When this node read the first statement, by its monotonic clock. */
  readonly seenMs: number;
}

type Meaning = Pick<StatementRun, 'effects' | 'hasDecision' | 'scope'>;

/** Beyond this many runs, the older half is merged into one. */
const runsMax = 2000;
const effectsMax = 20_000;

/** The DDL and account statements in the committed log after some index. */
export class StatementLog {
  readonly #log: ReadableLog;
  readonly #clock: Clock;
  #after: number;
  #index: number;
  #newest: number;
  #runs: StatementRun[] = [];
  /** No later statement was forgotten or skipped. */
  #forgottenUpTo: number;
  /** Rows of the grant tables may have been written since the last `FLUSH PRIVILEGES`. */
  #mayHaveUnloadedRows = true;

  constructor(parts: { readonly log: ReadableLog; readonly clock: Clock }, after: number) {
    this.#log = parts.log;
    this.#clock = parts.clock;
    this.#after = after;
    this.#index = after;
    this.#newest = after;
    this.#forgottenUpTo = after;
  }

  /** The newest entry that was read. */
  get index(): number {
    return this.#index;
  }

  /** No later entry up to `index` is a statement. Entries that were skipped count as statements. */
  get newest(): number {
    return this.#newest;
  }

  /** Oldest first. */
  get runs(): readonly StatementRun[] {
    return this.#runs;
  }

  /** The statements after this index; null if some of them are no longer known. */
  runsAfter(index: number): readonly StatementRun[] | null {
    return index < this.#forgottenUpTo ? null : this.#runs.filter(({ last }) => last > index);
  }

  /** Forgets the statements up to this index. An earlier index than before is read again. */
  beginAfter(index: number): void {
    const isEarlier = index < this.#after;
    if (isEarlier || index > this.#index) this.#mayHaveUnloadedRows = true;
    if (index > this.#index) this.#newest = Math.max(this.#newest, index);
    const forgotten = index > this.#index ? index : this.#newestUpTo(index);
    this.#forgottenUpTo = isEarlier ? index : Math.max(this.#forgottenUpTo, forgotten);
    this.#runs = isEarlier ? [] : this.#runs.filter(({ last }) => last > index);
    this.#index = isEarlier ? index : Math.max(this.#index, index);
    this.#after = index;
  }

  /** Takes committed entries that somebody else has read, if they continue what is known. */
  take(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.#index + 1) continue;
      const statement = readStatement(entry);
      if (statement !== null) this.#addStatement(entry.index, meaningOf(entry, statement));
      else if (entry.kind === EntryKind.data)
        this.#mayHaveUnloadedRows ||= mayChangeAccounts(entry.payload);
      this.#index = entry.index;
    }
  }

  /** Reads what is missing up to this committed index. */
  async readUpTo(last: number, signal: AbortSignal): Promise<void> {
    while (this.#index < last) {
      const compacted = this.#log.status.firstIndex - 1;
      if (this.#index < compacted) {
        this.#add(compacted, { scope: wholeScope, effects: [], hasDecision: false });
        this.#index = compacted;
        this.#mayHaveUnloadedRows = true;
      }
      try {
        const range = { first: logIndex(this.#index + 1), last: logIndex(last) };
        for await (const entries of readLog(this.#log, range)) {
          signal.throwIfAborted();
          this.take(entries);
        }
      } catch (thrown) {
        const isOvertaken = this.#index < this.#log.status.firstIndex - 1;
        if (codeOf(thrown) !== 'LOG_STORE_COMPACTED' || !isOvertaken) throw thrown;
      }
    }
  }

  #newestUpTo(index: number): number {
    return this.#runs.findLast(({ last }) => last <= index)?.last ?? 0;
  }

  #addStatement(index: number, meaning: Meaning): void {
    const loadsRows = meaning.scope.isReload === true && this.#mayHaveUnloadedRows;
    if (loadsRows) this.#mayHaveUnloadedRows = false;
    const scope = loadsRows ? { ...meaning.scope, isReload: false } : meaning.scope;
    this.#add(index, { ...meaning, scope });
  }

  #add(last: number, meaning: Meaning): void {
    const seenMs = this.#clock.monotonicMs();
    this.#newest = Math.max(this.#newest, last);
    this.#runs.push({ first: this.#index + 1, last, count: 1, ...meaning, seenMs });
    if (this.#runs.length <= runsMax) return;
    const merged = mergeRuns(this.#runs.splice(0, runsMax / 2));
    if (merged !== null) this.#runs.unshift(merged);
  }
}

function meaningOf({ payload }: Entry, statement: ReplicatedStatement): Meaning {
  const hasDecision = decodeEntryPayload(payload).gtid.serverUuid === decisionUuid;
  const scope = hasDecision ? wholeScope : scopeOf(statement);
  return { scope, effects: effectsOf(statement.text), hasDecision };
}

/** Null when there are none. */
export function mergeRuns(runs: readonly StatementRun[]): StatementRun | null {
  const [oldest] = runs;
  if (oldest === undefined) return null;
  return {
    first: oldest.first,
    last: Math.max(...runs.map(({ last }) => last)),
    count: runs.reduce((sum, { count }) => sum + count, 0),
    scope: joinScopes(runs.map(({ scope }) => scope)),
    effects: runs.flatMap(({ effects }) => effects).slice(-effectsMax),
    hasDecision: runs.some(({ hasDecision }) => hasDecision),
    seenMs: Math.min(...runs.map(({ seenMs }) => seenMs)),
  };
}
