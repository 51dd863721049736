import { createHash } from 'node:crypto';
import { quoteName } from '../../base/quote-name.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import { schemaObjectsSql } from '../../mysql-bridge/formats/sql/object-kinds.ts';
import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { ClusterSession } from './cluster-session.ts';
import { objectLabel } from './core/statement-target.ts';

/** An object of one of the `schemaObjectKinds`. */
export interface SchemaObject {
  readonly kind: string;
  readonly name: string;
}

const withoutForeignKeys = new Map([['foreign_key_checks', '0']]);

/** Reads what a schema of the cluster contains, and removes what an import has put there. */
export class ClusterSchemas {
  readonly #session: ClusterSession;

  constructor(session: ClusterSession) {
    this.#session = session;
  }

  /** Null: the schema does not exist. */
  async objects(schema: string): Promise<readonly SchemaObject[] | null> {
    const name = `_utf8mb4 X'${Buffer.from(schema).toString('hex')}'`;
    const found = await this.#session.run(
      `SELECT 1 FROM information_schema.schemata WHERE schema_name = ${name}`,
    );
    if (found.length === 0) return null;
    const objects: SchemaObject[] = [];
    for (const query of schemaObjectsSql(name))
      for (const row of await this.#session.run(query))
        objects.push({ kind: String(row['kind']), name: String(row['name']) });
    return objects;
  }

  async hasRows(schema: string, table: string): Promise<boolean> {
    const rows = await this.#session.run(
      `SELECT 1 FROM ${tableSql({ schema, name: table })} LIMIT 1`,
    );
    return rows.length > 0;
  }

  /**
   * All objects of these schemas by their labels, with the number of rows; 0 if not a table.
   */
  async countRows(schemas: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const schema of schemas) {
      const objects = await this.objects(schema);
      if (objects !== null) counts.set(objectLabel('schema', schema, ''), 0);
      for (const { kind, name } of objects ?? []) {
        const sql = `SELECT COUNT(*) AS n FROM ${tableSql({ schema, name })}`;
        const [row] = kind === 'table' ? await this.#session.run(sql) : [];
        counts.set(objectLabel(kind, schema, name), Number(row?.['n'] ?? 0));
      }
    }
    return counts;
  }

  /** A hash of the names of the schema's objects and of all its rows. */
  async fingerprint(schema: string): Promise<string> {
    const hash = createHash('sha256');
    for (const { kind, name } of (await this.objects(schema)) ?? []) {
      const ask = (sql: string): ReturnType<ClusterSession['run']> => this.#session.run(sql);
      // Version 0.3.0 has stored fingerprints in this format.
      const rows =
        kind === 'table' ? await checksumTable(ask, { schema, name }, { format: 1 }) : null;
      hash.update(JSON.stringify([kind, name, rows?.text]));
    }
    return hash.digest('base64');
  }

  /** Takes a schema back to these objects, whose tables were empty. Null drops the schema. */
  async reset(schema: string, before: readonly SchemaObject[] | null): Promise<void> {
    if (before === null) {
      await this.#change(`DROP DATABASE IF EXISTS ${quoteName(schema)}`);
      return;
    }
    for (const { kind, name } of (await this.objects(schema)) ?? []) {
      const existed = before.some((old) => old.kind === kind && old.name === name);
      if (!existed) await this.#change(`DROP ${kind} IF EXISTS ${tableSql({ schema, name })}`);
      else if (kind === 'table') await this.#change(`TRUNCATE ${tableSql({ schema, name })}`);
    }
  }

  async #change(sql: string): Promise<void> {
    await this.#session.define({ sql: Buffer.from(sql), schema: '', settings: withoutForeignKeys });
  }
}
