/** One definition, or one transaction of rows. Pieces are numbered in the order of the dump. */
export interface CopyPiece {
  readonly number: number;
  readonly kind: 'rows' | 'definition';
  /** As in `table shop.orders`. */
  readonly what: string;
  /** A hash of the piece's statements, with their schema and settings. */
  readonly digest: string;
}

export interface RecordedPiece extends CopyPiece {
  readonly rows: number;
}

/** `repeat`: the cluster may have the piece. `changed`: it has pieces of another dump. */
export type PieceAction =
  | { readonly kind: 'send' | 'repeat' | 'changed' }
  | { readonly kind: 'skip'; readonly rows: number };

/**
 * Compares a dump with the recorded progress of an interrupted copy, piece by piece. Rows are
 * recorded in their own transaction. A definition is recorded before it is sent, so it is surely
 * there only if a later piece is recorded.
 */
export class Resumption {
  readonly #left: Map<number, RecordedPiece>;

  constructor(recorded: readonly RecordedPiece[]) {
    this.#left = new Map(recorded.map((piece) => [piece.number, piece]));
  }

  /** True when every recorded piece has been found in the dump. */
  get isExhausted(): boolean {
    return this.#left.size === 0;
  }

  actionFor({ number, kind, digest }: CopyPiece): PieceAction {
    const recorded = this.#left.get(number);
    this.#left.delete(number);
    // Rows are loaded in parallel, so later pieces may have been committed first. Nothing overtakes
    // a definition.
    if (recorded === undefined)
      return { kind: kind === 'rows' || this.isExhausted ? 'send' : 'changed' };
    if (recorded.digest !== digest) return { kind: 'changed' };
    return kind === 'definition' && this.isExhausted
      ? { kind: 'repeat' }
      : { kind: 'skip', rows: recorded.rows };
  }
}

/**
 * True if the cluster has what was recorded. Somebody may have cleaned up after the interruption.
 * `recorded` is in order; `found` has the number of rows of each schema (none) and table.
 */
export function isAsRecorded(
  recorded: readonly RecordedPiece[],
  found: ReadonlyMap<string, number>,
): boolean {
  const sure = recorded.at(-1)?.kind === 'definition' ? recorded.slice(0, -1) : recorded;
  const expected = new Map([...found.keys()].map((what) => [what, 0]));
  for (const { what, rows } of sure) {
    if (/^(?:schema|table) /.test(what)) expected.set(what, (expected.get(what) ?? 0) + rows);
  }
  return [...expected].every(([what, rows]) => found.get(what) === rows);
}
