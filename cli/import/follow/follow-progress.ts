import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import {
  binlogPositionOf,
  type FollowState,
  isSameTransaction,
  type SkipRule,
  type SourceTransaction,
} from './follow-state.ts';
import type { ImportScope } from './import-scope.ts';
import type { ReadPosition } from './read-position.ts';

/** The state that the next commit will store. Pure. */
export class FollowProgress {
  readonly position: ReadPosition;
  readonly #scopeOf: (state: FollowState) => ImportScope;
  #state: FollowState;
  #scope: ImportScope;

  constructor(
    stored: FollowState,
    position: ReadPosition,
    scopeOf: (state: FollowState) => ImportScope,
  ) {
    this.position = position;
    this.#state = stored;
    this.#scopeOf = scopeOf;
    this.#scope = scopeOf(stored);
  }

  get state(): FollowState {
    return { ...this.#state, ...this.position.state };
  }

  get scope(): ImportScope {
    return this.#scope;
  }

  get preparedXids(): readonly string[] {
    return this.#state.preparedXids;
  }

  get positionText(): string {
    const { file, offset } = this.position.current ?? binlogPositionOf(this.#state);
    return `${file}:${offset}`;
  }

  update(changes: Partial<FollowState>): void {
    this.#state = { ...this.#state, ...changes };
    if (changes.schemas || changes.missing) this.#scope = this.#scopeOf(this.#state);
  }

  noteUnverified(): void {
    this.update({ unverified: this.#state.unverified + 1 });
  }

  endTransaction(ended: {
    readonly name: SourceTransaction;
    readonly gtid: Gtid | null;
    readonly isApplied: boolean;
    readonly skipped: ReadonlySet<SkipRule>;
  }): void {
    this.position.addTransaction(ended.gtid);
    if (ended.isApplied) return;
    const { pending } = this.#state;
    if (pending !== null && isSameTransaction(pending, ended.name)) this.update({ pending: null });
    for (const rule of ended.skipped) {
      const { skipped } = this.#state;
      this.update({ skipped: { ...skipped, [rule]: (skipped[rule] ?? 0) + 1 } });
    }
  }
}
