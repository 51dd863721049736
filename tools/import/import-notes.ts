import { escape as quote } from 'mysql2/promise';
import type { ClusterSession, RowsNote } from './cluster-session.ts';
import type { OldPlace } from './core/change-reader.ts';
import type { ImportFinding } from './core/findings.ts';
import { quoteName } from './core/quote-name.ts';
import { type CopyPiece, isAsNoted, type NotedPiece } from './core/resumption.ts';
import { ImportError } from './errors.ts';

/** Of the import itself; it goes when all is there. */
const notesSchema = 'binraft_import';
const tables = {
  pieces: '(number BIGINT PRIMARY KEY, piece BLOB NOT NULL, row_count BIGINT NOT NULL)',
  followed: '(id INT PRIMARY KEY, batches BIGINT NOT NULL, place BLOB)',
  // The last one: with it all are there.
  made: '(id INT PRIMARY KEY, what LONGBLOB NOT NULL)',
};

/** A copy that has ended. */
export interface FinishedCopy {
  readonly rows: number;
  readonly missing: readonly ImportFinding[];
  /** From where to follow; null when nobody does. */
  readonly from: OldPlace | null;
}

/** What an import began to make, and how far the next one can build on that. */
interface MadeByImport {
  readonly schemas: readonly string[];
  readonly accounts: readonly string[];
  readonly stage:
    | { readonly kind: 'spoilt' | 'copying' }
    | { readonly kind: 'following'; readonly source: string; readonly copy: FinishedCopy };
}

/**
 * The notes that an import keeps in the cluster until all is there. They tell what it made from
 * what was there before, and where an interrupted one goes on.
 */
export class ImportNotes {
  readonly #session: ClusterSession;
  #made: MadeByImport = { schemas: [], accounts: [], stage: { kind: 'spoilt' } };
  #batches = 0;

  constructor(session: ClusterSession) {
    this.#session = session;
  }

  /** Of an import that was interrupted. */
  get accounts(): readonly string[] {
    return this.#made.accounts;
  }

  async read(): Promise<void> {
    const found = await this.#session.run(
      `SELECT 1 FROM information_schema.tables WHERE table_schema = '${notesSchema}' AND table_name = 'made'`,
    );
    if (found.length === 0) return;
    const [row] = await this.#rowsOf('made');
    if (row !== undefined) this.#made = JSON.parse(String(row['what']));
  }

  /** Rejects with IMPORT_TARGET_TAKEN if one of these schemas has anything but what we made. */
  async checkRoom(schemas: readonly string[]): Promise<void> {
    const taken = await this.#session.run(
      `SELECT table_schema AS name, COUNT(*) AS tables FROM information_schema.tables
       WHERE table_schema IN (${listOf(schemas)}) GROUP BY table_schema`,
    );
    const names = taken
      .map(({ name }) => String(name))
      .filter((name) => !this.#made.schemas.includes(name));
    if (names.length === 0) return;
    const message = `the cluster has tables in ${names.join(', ')}: drop or rename them first, or name the schemas to bring`;
    throw new ImportError('IMPORT_TARGET_TAKEN', message);
  }

  /** What an interrupted copy of these schemas has brought; nothing if it is not there as noted. */
  async copiedPieces(schemas: readonly string[]): Promise<readonly NotedPiece[]> {
    if (this.#made.stage.kind !== 'copying') return [];
    const noted = (await this.#rowsOf('pieces')).map(
      (row): NotedPiece => ({
        ...JSON.parse(String(row['piece'])),
        rows: Number(row['row_count']),
      }),
    );
    return isAsNoted(noted, await this.#countRows(schemas)) ? noted : [];
  }

  /** The copy behind which this source was followed, with the place that was reached. */
  async followedCopy(source: string): Promise<FinishedCopy | null> {
    const { stage, schemas } = this.#made;
    if (stage.kind !== 'following' || stage.source !== source) return null;
    if ((await this.#existing(schemas)).length < schemas.length) return null;
    const [row] = await this.#rowsOf('followed');
    if (row === undefined) return null;
    this.#batches = Number(row['batches']);
    return { ...stage.copy, from: JSON.parse(String(row['place'])) };
  }

  /** Takes away what an interrupted import left of these schemas. */
  async clear(schemas: readonly string[]): Promise<void> {
    await this.#session.run(`CREATE DATABASE IF NOT EXISTS ${notesSchema}`);
    for (const [name, columns] of Object.entries(tables))
      await this.#session.run(`CREATE TABLE IF NOT EXISTS ${notesSchema}.${name} ${columns}`);
    await this.spoil();
    await this.#session.run(`DELETE FROM ${notesSchema}.pieces`);
    const left = this.#made.schemas.filter((name) => schemas.includes(name));
    for (const name of left) await this.#session.run(`DROP DATABASE IF EXISTS ${quoteName(name)}`);
  }

  async beginCopy(schemas: readonly string[], accounts: readonly string[]): Promise<void> {
    await this.#write({
      schemas: [...new Set([...this.#made.schemas, ...schemas])],
      accounts: [...new Set([...this.#made.accounts, ...accounts])],
      stage: { kind: 'copying' },
    });
  }

  /** The next import begins anew. */
  async spoil(): Promise<void> {
    await this.#write({ ...this.#made, stage: { kind: 'spoilt' } });
  }

  /** Before it is sent. */
  async noteDefinition(piece: CopyPiece): Promise<void> {
    await this.#session.run(this.noteOfRows(piece).claim);
  }

  noteOfRows(piece: CopyPiece): RowsNote {
    const { number } = piece;
    return {
      claim: `INSERT IGNORE INTO ${notesSchema}.pieces VALUES (${number}, ${blobOf(piece)}, 0)`,
      count: (rows) =>
        `UPDATE ${notesSchema}.pieces SET row_count = ${rows} WHERE number = ${number}`,
    };
  }

  async beginFollowing(source: string, copy: FinishedCopy): Promise<void> {
    await this.notePlace(copy.from);
    await this.#write({ ...this.#made, stage: { kind: 'following', source, copy } });
  }

  /** Null while a definition is under way: no note can be part of its transaction. */
  async notePlace(place: OldPlace | null): Promise<void> {
    const values = `1, ${this.#batches}, ${blobOf(place)}`;
    await this.#session.run(`REPLACE INTO ${notesSchema}.followed VALUES (${values})`);
  }

  /** For the next changes, which end at `place`. */
  noteOfChanges(place: OldPlace): RowsNote {
    const before = this.#batches;
    this.#batches += 1;
    const values = `batches = ${this.#batches}, place = ${blobOf(place)}`;
    return { claim: `UPDATE ${notesSchema}.followed SET ${values} WHERE batches = ${before}` };
  }

  /** What was made belongs to applications now: no import takes it away any more. */
  async end(): Promise<void> {
    await this.#session.run(`DROP DATABASE IF EXISTS ${notesSchema}`);
  }

  async #write(made: MadeByImport): Promise<void> {
    this.#made = made;
    await this.#session.run(`REPLACE INTO ${notesSchema}.made VALUES (1, ${blobOf(made)})`);
  }

  /** The lock waits for a commit that the interrupted import has left under way. */
  #rowsOf(table: keyof typeof tables): ReturnType<ClusterSession['run']> {
    return this.#session.run(`SELECT * FROM ${notesSchema}.${table} ORDER BY 1 FOR SHARE`);
  }

  async #existing(schemas: readonly string[]): Promise<readonly string[]> {
    const rows = await this.#session.run(
      `SELECT schema_name AS name FROM information_schema.schemata WHERE schema_name IN (${listOf(schemas)})`,
    );
    return rows.map(({ name }) => String(name));
  }

  /** See `isAsNoted`. A view has no rows of its own. */
  async #countRows(schemas: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const counts = new Map((await this.#existing(schemas)).map((name) => [`schema ${name}`, 0]));
    const found = await this.#session.run(
      `SELECT table_schema AS owner, table_name AS name, table_type AS type
       FROM information_schema.tables WHERE table_schema IN (${listOf(schemas)})`,
    );
    for (const { owner, name, type } of found) {
      const table = `${quoteName(String(owner))}.${quoteName(String(name))}`;
      const [row] =
        type === 'VIEW' ? [] : await this.#session.run(`SELECT COUNT(*) AS n FROM ${table}`);
      counts.set(`table ${owner}.${name}`, Number(row?.['n'] ?? 0));
    }
    return counts;
  }
}

function listOf(names: readonly string[]): string {
  return names.map((name) => quote(name)).join(', ') || "''";
}

/** The same in every character set that a dump may have chosen. */
function blobOf(value: unknown): string {
  return `x'${Buffer.from(JSON.stringify(value)).toString('hex')}'`;
}
