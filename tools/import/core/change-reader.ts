import { type DumpPart, textOfBytes } from './dump-reader.ts';
import type { DumpJudge, ImportStep } from './judge.ts';

/** A place in the binlog of the old server. */
export interface OldPlace {
  readonly file: string;
  readonly position: number;
}

/** What one transaction of the old server did, as far as it concerns the cluster. */
export interface OldTransaction {
  /** Rows, which belong together, or one definition. */
  readonly steps: readonly ImportStep[];
  /** Behind it. */
  readonly place: OldPlace;
}

const noSettings = new Map<string, string>();

/** Puts what `mysqlbinlog` prints together to transactions. */
export class ChangeReader {
  readonly #judge: DumpJudge;
  #place: OldPlace;
  /** A session needs it once, to read rows of that server. */
  #format = '';
  #steps: ImportStep[] | null = null;
  /** How many steps there were at each savepoint of this transaction. */
  readonly #savepoints = new Map<string, number>();
  /** Of the rows to come; several if triggers wrote, too. */
  #tables: { readonly schema: string; readonly table: string }[] = [];

  constructor(judge: DumpJudge, from: OldPlace) {
    this.#judge = judge;
    this.#place = from;
  }

  get place(): OldPlace {
    return this.#place;
  }

  /** The old server said that its binlog ended there, and everything was read since. */
  reach(end: OldPlace): void {
    const { file, position } = this.#place;
    const isBehind = file === end.file ? position < end.position : file < end.file;
    if (isBehind) this.#place = end;
  }

  /** Empty before the first change. */
  get format(): string {
    return this.#format;
  }

  /** Null: there is more to come, or nothing to do. */
  read(part: DumpPart): OldTransaction | null {
    if (part.kind === 'comment') this.#readComment(part.text);
    else return this.#readStatement(part.bytes);
    return null;
  }

  #readComment(text: string): void {
    const [, end = '0'] = /^#.* end_log_pos (\d+)/.exec(text) ?? [];
    // The head of the file comes first, wherever one begins to read.
    if (end !== '0' && !text.includes('\tStart: binlog'))
      this.#place = { ...this.#place, position: Number(end) };
    const [, file, position] = /\tRotate to (\S+) +pos: (\d+)/.exec(text) ?? [];
    if (file !== undefined) this.#place = { file, position: Number(position) };
    const [, schema, table] = /\tTable_map: `(.*)`\.`(.*)` mapped/.exec(text) ?? [];
    if (schema !== undefined && table !== undefined) this.#tables.push({ schema, table });
  }

  #readStatement(bytes: Uint8Array): OldTransaction | null {
    const word = /^(?:ROLLBACK TO|\w+)/.exec(textOfBytes(bytes.subarray(0, 20)))?.[0] ?? '';
    switch (word) {
      case 'BEGIN':
        this.#steps = [];
        this.#savepoints.clear();
        return null;
      case 'SAVEPOINT':
        this.#savepoints.set(nameBehind(word, bytes), this.#steps?.length ?? 0);
        return null;
      case 'ROLLBACK TO':
        // A binlog leaves out a savepoint that came before all changes.
        this.#steps?.splice(this.#savepoints.get(nameBehind(word, bytes)) ?? 0);
        return null;
      case 'BINLOG':
        this.#addRows(textOfBytes(bytes));
        return null;
      case 'COMMIT':
      case 'ROLLBACK': {
        const steps = word === 'COMMIT' ? (this.#steps ?? []) : [];
        this.#steps = null;
        return steps.length === 0 ? null : { steps, place: this.#place };
      }
      default: {
        const step = this.#judge.judgeChange(bytes);
        return step === null ? null : { steps: [step], place: this.#place };
      }
    }
  }

  #addRows(sql: string): void {
    const tables = this.#tables;
    this.#tables = [];
    if (this.#steps === null) this.#format = sql;
    else if (tables.some((one) => this.#judge.hasTable(one))) {
      const what = tables.map(({ schema, table }) => `table ${schema}.${table}`).join(', ');
      this.#steps.push({ kind: 'rows', sql, what, schema: '', settings: noSettings });
    }
  }
}

function nameBehind(word: string, statement: Uint8Array): string {
  return textOfBytes(statement).slice(word.length).trim().toLowerCase();
}
