import type { ChangePlanner } from './change-planner.ts';
import type { DumpPart, InputStatement } from './dump-reader.ts';
import type { InputTable } from './input-survey.ts';
import { textOfBytes } from './parsed-sql.ts';
import type { ImportStep } from './planner.ts';

/** A position in the binlog of the source server. */
export interface OldPlace {
  readonly file: string;
  readonly position: number;
}

/** The changes of one source transaction that are applied to the cluster. */
export interface OldTransaction {
  /** Either row changes that belong together, or one definition. */
  readonly steps: readonly ImportStep[];
  /** The binlog position after the transaction. */
  readonly place: OldPlace;
}

const noSettings = new Map<string, string>();

/** Assembles transactions from the output of `mysqlbinlog`. */
export class ChangeReader {
  readonly #planner: ChangePlanner;
  #place: OldPlace;
  /** The format description event, which a session needs once before it can apply rows. */
  #format = '';
  #steps: ImportStep[] | null = null;
  /** How many steps there were at each savepoint of this transaction. */
  readonly #savepoints = new Map<string, number>();
  /** The tables of the next row event. There are several if triggers wrote too. */
  #tables: InputTable[] = [];

  constructor(planner: ChangePlanner, from: OldPlace) {
    this.#planner = planner;
    this.#place = from;
  }

  get place(): OldPlace {
    return this.#place;
  }

  /** Advances to where the source's binlog ended before it was read to its end. */
  reach(end: OldPlace): void {
    const { file, position } = this.#place;
    const isBehind = file === end.file ? position < end.position : file < end.file;
    if (isBehind) this.#place = end;
  }

  /** Empty before the first change. */
  get format(): string {
    return this.#format;
  }

  /** Returns a transaction when this part completes one that has changes. */
  read(part: DumpPart): OldTransaction | null {
    if (part.kind === 'comment') this.#readComment(part.text);
    return part.kind === 'statement' ? this.#readStatement(part) : null;
  }

  #readComment(text: string): void {
    const [, end = '0'] = /^#.* end_log_pos (\d+)/.exec(text) ?? [];
    // The file's first event is always printed, whatever the start position is.
    if (end !== '0' && !text.includes('\tStart: binlog'))
      this.#place = { ...this.#place, position: Number(end) };
    const [, file, position] = /\tRotate to (\S+) +pos: (\d+)/.exec(text) ?? [];
    if (file !== undefined) this.#place = { file, position: Number(position) };
    const [, schema, name] = /\tTable_map: `(.*)`\.`(.*)` mapped/.exec(text) ?? [];
    if (schema !== undefined && name !== undefined) this.#tables.push({ schema, name });
  }

  #readStatement(statement: InputStatement): OldTransaction | null {
    const { sql, location } = statement;
    const word = sql.word(1) === 'to' ? `${sql.word(0)} to` : sql.word(0);
    switch (word) {
      case 'begin':
        this.#steps = [];
        this.#savepoints.clear();
        return null;
      case 'savepoint':
        this.#savepoints.set(sql.name(sql.length - 1).toLowerCase(), this.#steps?.length ?? 0);
        return null;
      case 'rollback to':
        // A binlog leaves out a savepoint that came before all changes.
        this.#steps?.splice(this.#savepoints.get(sql.name(sql.length - 1).toLowerCase()) ?? 0);
        return null;
      case 'binlog':
        this.#addRows(textOfBytes(sql.bytes), location);
        return null;
      case 'commit':
      case 'rollback': {
        const steps = word === 'commit' ? (this.#steps ?? []) : [];
        this.#steps = null;
        return steps.length === 0 ? null : { steps, place: this.#place };
      }
      default: {
        const step = this.#planner.plan(statement);
        return step === null ? null : { steps: [step], place: this.#place };
      }
    }
  }

  #addRows(sql: string, location: string): void {
    const tables = this.#tables;
    this.#tables = [];
    if (this.#steps === null) this.#format = sql;
    else if (tables.some((one) => this.#planner.hasTable(one))) {
      const what = tables.map(({ schema, name }) => `table ${schema}.${name}`).join(', ');
      this.#steps.push({ kind: 'rows', sql, what, location, schema: '', settings: noSettings });
    }
  }
}
