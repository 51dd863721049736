/** One definition, or one transaction of rows. Pieces are numbered in the order of the dump. */
export interface CopyPiece {
  readonly number: number;
  readonly kind: 'rows' | 'definition';
  /** As in `table shop.orders`. */
  readonly what: string;
  /** Of its statements, with their schema and settings. */
  readonly digest: string;
}

export interface NotedPiece extends CopyPiece {
  readonly rows: number;
}

/** `repeat`: it may be there. `changed`: the cluster has pieces of another dump. */
export type PieceFate =
  | { readonly kind: 'send' | 'repeat' | 'changed' }
  | { readonly kind: 'skip'; readonly rows: number };

/**
 * Compares a dump with the notes of an interrupted copy, piece by piece. Rows are noted in their
 * own transaction. A definition is noted before it is sent, so it is surely there only if a later
 * piece is noted.
 */
export class Resumption {
  readonly #left: Map<number, NotedPiece>;

  constructor(noted: readonly NotedPiece[]) {
    this.#left = new Map(noted.map((piece) => [piece.number, piece]));
  }

  /** Every noted piece was found in the dump. */
  get isThrough(): boolean {
    return this.#left.size === 0;
  }

  fateOf({ number, kind, digest }: CopyPiece): PieceFate {
    const noted = this.#left.get(number);
    this.#left.delete(number);
    // Rows go side by side, so later ones may have come first. Nothing overtakes a definition.
    if (noted === undefined)
      return { kind: kind === 'rows' || this.isThrough ? 'send' : 'changed' };
    if (noted.digest !== digest) return { kind: 'changed' };
    return kind === 'definition' && this.isThrough
      ? { kind: 'repeat' }
      : { kind: 'skip', rows: noted.rows };
  }
}

/**
 * Whether the cluster has what the notes say: somebody may have tidied up after the interruption.
 * `noted` is in order; `found` has the number of rows of each schema (none) and table.
 */
export function isAsNoted(
  noted: readonly NotedPiece[],
  found: ReadonlyMap<string, number>,
): boolean {
  const sure = noted.at(-1)?.kind === 'definition' ? noted.slice(0, -1) : noted;
  const expected = new Map([...found.keys()].map((what) => [what, 0]));
  for (const { what, rows } of sure) {
    if (/^(?:schema|table) /.test(what)) expected.set(what, (expected.get(what) ?? 0) + rows);
  }
  return [...expected].every(([what, rows]) => found.get(what) === rows);
}
