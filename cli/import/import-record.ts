import type { SchemaObject } from './cluster-schemas.ts';
import type { ClusterSession, RowsNote } from './cluster-session.ts';
import type { ImportFinding } from './core/findings.ts';
import type { CopyPiece, RecordedPiece } from './core/resumption.ts';
import type { BinlogWriter, SourcePosition } from './core/source-position.ts';
import type { AccountDigests } from './move/account-updates.ts';

/** This schema is dropped when no import is unfinished. */
export const recordSchema = 'binraft_import';
const tables = {
  pieces: '(number BIGINT PRIMARY KEY, piece BLOB NOT NULL, row_count BIGINT NOT NULL)',
  followed: '(id INT PRIMARY KEY, batches BIGINT NOT NULL, place LONGBLOB)',
  // This table is created last, so its existence shows that all exist.
  made: '(id INT PRIMARY KEY, what LONGBLOB NOT NULL)',
};

/** The result of copying a server that is then followed. */
export interface FinishedCopy {
  readonly missing: readonly ImportFinding[];
  /** The `server_uuid` of the server that was copied. */
  readonly uuid: string;
}

/** What `binraft adopt` has brought, as it was at the source at the time of the copy. */
export interface AdoptedCopy extends AccountDigests {
  /** The `server_uuid` of the server that was copied; empty if it is unknown. */
  readonly uuid: string;
  /** The file is empty if only the GTIDs are known. */
  readonly position: SourcePosition;
  /** Known if the copy came with the binlog file of `position`. */
  readonly writer?: BinlogWriter | null | undefined;
  /** The UUIDs of the servers from which the copied one replicated, if they are known. */
  readonly upstream?: readonly string[] | undefined;
  readonly schemas: readonly string[];
  readonly accounts: readonly string[];
  readonly unlockedAccounts: readonly string[];
  /** The GTID set with which the cluster began. */
  readonly clusterGtids: string;
}

/** A schema that an import writes to, with what is needed to undo that. */
export interface ClaimedSchema {
  readonly name: string;
  /** The objects that it had before the import; null if it did not exist. */
  readonly before: readonly SchemaObject[] | null;
  /** Its contents when the import ended with errors; null if the import was interrupted. */
  readonly fingerprint: string | null;
  readonly isAdopted?: boolean;
}

interface StoredRecord {
  /** Version 0.1.0 stored only the name of a schema. */
  readonly schemas: readonly (ClaimedSchema | string)[];
  readonly accounts: readonly string[];
  /** `spoilt`: the next import cannot resume this one, and starts over. */
  readonly stage:
    | { readonly kind: 'spoilt' | 'copying' }
    | { readonly kind: 'adopted'; readonly copy: AdoptedCopy }
    | {
        readonly kind: 'following';
        readonly source: string;
        readonly copy: Omit<FinishedCopy, 'uuid'>;
      };
}

/**
 * The record that an import keeps in the cluster until it is complete. It tells what the import
 * created from what existed before, and where an interrupted import resumes.
 */
export class ImportRecord {
  readonly #session: Pick<ClusterSession, 'run'>;
  #stored: StoredRecord = { schemas: [], accounts: [], stage: { kind: 'spoilt' } };

  constructor(session: Pick<ClusterSession, 'run'>) {
    this.#session = session;
  }

  /** The accounts that unfinished imports have created. */
  get accounts(): readonly string[] {
    return this.#stored.accounts;
  }

  /** The schemas that unfinished imports have written to. */
  get schemas(): readonly ClaimedSchema[] {
    return this.#stored.schemas.map((one) =>
      typeof one === 'string' ? { name: one, before: null, fingerprint: null } : one,
    );
  }

  get isAdopted(): boolean {
    return this.schemas.some(({ isAdopted }) => isAdopted);
  }

  async read(): Promise<void> {
    const found = await this.#session.run(
      `SELECT 1 FROM information_schema.tables WHERE table_schema = '${recordSchema}' AND table_name = 'made'`,
    );
    if (found.length === 0) return;
    const [row] = await this.#rowsOf('made');
    if (row !== undefined) this.#stored = JSON.parse(String(row['what']));
  }

  /** The pieces that an interrupted parallel load has committed. */
  async pieces(): Promise<readonly RecordedPiece[]> {
    if (this.#stored.stage.kind !== 'copying') return [];
    return (await this.#rowsOf('pieces')).map((row) => ({
      ...JSON.parse(String(row['piece'])),
      rows: Number(row['row_count']),
    }));
  }

  /** The copy of these schemas, if an import has begun to follow it. */
  followedCopy(named: readonly string[]): FinishedCopy | null {
    const { stage } = this.#stored;
    if (stage.kind !== 'following') return null;
    const [uuid] = JSON.parse(stage.source);
    return stage.source === JSON.stringify([uuid, named]) ? { ...stage.copy, uuid } : null;
  }

  /** Records what an import is about to write to, and forgets any earlier progress. */
  async begin(schemas: readonly ClaimedSchema[], accounts: readonly string[]): Promise<void> {
    await this.#session.run(`CREATE DATABASE IF NOT EXISTS ${recordSchema}`);
    for (const [name, columns] of Object.entries(tables))
      await this.#session.run(`CREATE TABLE IF NOT EXISTS ${recordSchema}.${name} ${columns}`);
    await this.#claim(schemas, [...new Set([...this.accounts, ...accounts])]);
    await this.#session.run(`DELETE FROM ${recordSchema}.pieces`);
  }

  /** This claims nothing, so other imports treat the data like that of any application. */
  async recordAdoption(copy: AdoptedCopy): Promise<void> {
    await this.begin([], []);
    await this.#write({ ...this.#stored, stage: { kind: 'adopted', copy } });
  }

  /** Claims an adopted copy that nobody has followed yet. Only the next write stores the claim. */
  claimAdoption(): AdoptedCopy | null {
    const { stage } = this.#stored;
    if (stage.kind !== 'adopted') return null;
    const { schemas: names, accounts } = stage.copy;
    const schemas = names.map((name) => ({
      name,
      before: null,
      fingerprint: null,
      isAdopted: true,
    }));
    this.#stored = { schemas, accounts, stage };
    return stage.copy;
  }

  async addAccounts(accounts: readonly string[]): Promise<void> {
    await this.#write({ ...this.#stored, accounts: [...new Set([...this.accounts, ...accounts])] });
  }

  async allowResuming(): Promise<void> {
    await this.#write({ ...this.#stored, stage: { kind: 'copying' } });
  }

  async forbidResuming(): Promise<void> {
    await this.#write({ ...this.#stored, stage: { kind: 'spoilt' } });
  }

  /**
   * The statement that records a definition, in the session that then sends it. It always changes
   * a row, by which the log shows that the session is the import's.
   */
  noteOfDefinition(piece: CopyPiece): string {
    return `INSERT INTO ${recordSchema}.pieces VALUES (${piece.number}, ${blobOf(piece)}, 0)
      ON DUPLICATE KEY UPDATE piece = CONCAT(piece, x'20')`;
  }

  noteOfRows(piece: CopyPiece): RowsNote {
    const { number } = piece;
    return {
      claim: `INSERT IGNORE INTO ${recordSchema}.pieces VALUES (${number}, ${blobOf(piece)}, 0)`,
      count: (rows) =>
        `UPDATE ${recordSchema}.pieces SET row_count = ${rows} WHERE number = ${number}`,
    };
  }

  async beginFollowing(named: readonly string[], { uuid, ...copy }: FinishedCopy): Promise<void> {
    const source = JSON.stringify([uuid, named]);
    await this.#write({ ...this.#stored, stage: { kind: 'following', source, copy } });
  }

  /** Records a schema that following is about to create. */
  async claimSchema(name: string): Promise<void> {
    if (this.schemas.some((one) => one.name === name)) return;
    const schemas = [...this.schemas, { name, before: null, fingerprint: null }];
    await this.#write({ ...this.#stored, schemas });
  }

  /** Records the fingerprints with which an import ended that had errors. */
  async fail(schemas: readonly ClaimedSchema[]): Promise<void> {
    await this.#claim(schemas, this.accounts);
  }

  /**
   * Hands these schemas and accounts over to applications: no import removes them any more. Of
   * other imports, only those are remembered whose fingerprint protects later writes.
   */
  async end(schemas: readonly string[], accounts: readonly string[]): Promise<void> {
    const left = this.schemas.filter((one) => !schemas.includes(one.name) && one.fingerprint);
    if (left.length === 0) {
      await this.#session.run(`DROP DATABASE IF EXISTS ${recordSchema}`);
      return;
    }
    const others = this.accounts.filter((account) => !accounts.includes(account));
    await this.#write({ schemas: left, accounts: others, stage: { kind: 'spoilt' } });
  }

  async #claim(schemas: readonly ClaimedSchema[], accounts: readonly string[]): Promise<void> {
    const others = this.schemas.filter(({ name }) => schemas.every((one) => one.name !== name));
    await this.#write({ schemas: [...others, ...schemas], accounts, stage: { kind: 'spoilt' } });
  }

  async #write(stored: StoredRecord): Promise<void> {
    this.#stored = stored;
    await this.#session.run(`REPLACE INTO ${recordSchema}.made VALUES (1, ${blobOf(stored)})`);
  }

  /** The lock waits for a commit that an interrupted import has left in progress. */
  #rowsOf(table: keyof typeof tables): ReturnType<ClusterSession['run']> {
    return this.#session.run(`SELECT * FROM ${recordSchema}.${table} ORDER BY 1 FOR SHARE`);
  }
}

/** A hexadecimal literal means the same in every character set that a dump may have chosen. */
export function blobOf(value: unknown): string {
  return `x'${Buffer.from(JSON.stringify(value)).toString('hex')}'`;
}
