import { createHash } from 'node:crypto';
import { quoteName } from '../../base/quote-name.ts';
import { comparableText } from '../../mysql-bridge/consistency/compare/core/definition-text.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import {
  isSchemaObjectKind,
  schemaObjectsSql,
} from '../../mysql-bridge/formats/sql/object-kinds.ts';
import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { ClusterSession } from './cluster-session.ts';
import { objectLabel } from './core/statement-target.ts';
import { ImportError } from './errors.ts';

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

  /** A hash of all that `reset` would remove. */
  async fingerprint(schema: string, before: readonly SchemaObject[] | null): Promise<string> {
    const hash = createHash('sha256');
    const ask = (sql: string): ReturnType<ClusterSession['run']> => this.#session.run(sql);
    for (const object of (await this.objects(schema)) ?? []) {
      const { kind, name } = object;
      const rows =
        kind === 'table' ? await checksumTable(ask, { schema, name }, { format: 1 }) : null;
      const text = isAmong(object, before) ? '' : await this.#definition(schema, object);
      hash.update(JSON.stringify([kind, name, rows?.text, text]));
    }
    return hash.digest('base64');
  }

  /**
   * Takes a schema back to these objects, whose tables were empty. Null drops the schema. `confirm`
   * is awaited when all open writes to its tables have ended, and no new one can begin.
   */
  async reset(
    schema: string,
    before: readonly SchemaObject[] | null,
    confirm: () => Promise<void>,
  ): Promise<void> {
    const objects = (await this.objects(schema)) ?? [];
    const tables = objects.filter(({ kind }) => kind === 'table');
    const sqlOf = ({ name }: SchemaObject): string => tableSql({ schema, name });
    if (tables.length > 0)
      await this.#session.run(`LOCK TABLES ${tables.map((one) => `${sqlOf(one)} WRITE`).join()}`);
    await confirm();
    for (const one of tables)
      await this.#change(
        `${isAmong(one, before) ? 'TRUNCATE' : 'DROP TABLE IF EXISTS'} ${sqlOf(one)}`,
      );
    await this.#session.run('UNLOCK TABLES');
    if (before === null) return await this.#change(`DROP DATABASE IF EXISTS ${quoteName(schema)}`);
    for (const one of objects.filter(({ kind }) => kind !== 'table'))
      if (!isAmong(one, before)) await this.#change(`DROP ${one.kind} IF EXISTS ${sqlOf(one)}`);
  }

  /** A view whose table is gone may have no text. */
  async #definition(schema: string, { kind, name }: SchemaObject): Promise<string> {
    const show = `SHOW CREATE ${kind} ${tableSql({ schema, name })}`;
    const [row = {}] = await this.#session.run(show).catch((thrown: unknown) => {
      if (thrown instanceof ImportError) throw thrown;
      return [];
    });
    const [, text = ''] = Object.entries(row).find(([key]) => /^(?:Create|SQL) /.test(key)) ?? [];
    return isSchemaObjectKind(kind) ? comparableText(kind, String(text)) : '';
  }

  async #change(sql: string): Promise<void> {
    await this.#session.define({ sql: Buffer.from(sql), schema: '', settings: withoutForeignKeys });
  }
}

function isAmong({ kind, name }: SchemaObject, objects: readonly SchemaObject[] | null): boolean {
  return objects?.some((one) => one.kind === kind && one.name === name) ?? false;
}
