import type { TableName } from '../../formats/sql/table-sql.ts';

const tablesMax = 50_000;

/** Facts about tables, by their names as the server compares them. The oldest goes first. */
export class TableMemory<Fact> {
  readonly #facts = new Map<string, Fact>();
  readonly #ignoresCase: boolean;

  /** `ignoresCase`: the server has `lower_case_table_names`. */
  constructor(ignoresCase: boolean) {
    this.#ignoresCase = ignoresCase;
  }

  get(table: TableName): Fact | undefined {
    return this.#facts.size === 0 ? undefined : this.#facts.get(this.#keyOf(table));
  }

  set(table: TableName, fact: Fact): void {
    this.delete(table);
    const [oldest = ''] = this.#facts.set(this.#keyOf(table), fact).keys();
    if (this.#facts.size > tablesMax) this.#facts.delete(oldest);
  }

  delete(table: TableName): void {
    this.#facts.delete(this.#keyOf(table));
  }

  #keyOf({ schema, name }: TableName): string {
    const key = `${schema}\0${name}`;
    return this.#ignoresCase ? key.toLowerCase() : key;
  }
}
