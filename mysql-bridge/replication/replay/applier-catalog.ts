import { BytesError } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { tableIdOf } from '../../formats/rows/rows-event.ts';
import { parseTableMap, type TableMap } from '../../formats/rows/table-map.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { versionNumber } from '../../server/mysql-version.ts';
import { type AppliedTable, changesRows, columnsIn, parseAppliedTable } from './applied-table.ts';
import { type ApplierSql, isRefusal } from './applier-sql.ts';
import { bodyOf } from './built-events.ts';
import { isSearchedBySpatialIndex } from './delete-by-sql.ts';
import type { FedTable } from './fed-table.ts';
import { collisionsFixedIn } from './hash-collisions.ts';
import { computedValuesOf } from './settings/computed-values.ts';

const cachedTablesMax = 4096;
const spatialNamesMax = 64;
const waitSeconds = 1;
const incompleteRowsFixedIn = 80400;

/**
 * The definitions of tables at the point of the log that a feed has reached. They come from the
 * server that is being fed, so that server must first have applied every earlier DDL statement.
 */
export class ApplierCatalog {
  readonly #ask: ApplierSql;
  readonly #tables = new Map<number, FedTable>();
  readonly #spatialNames: Set<string>;
  #awaited: GtidSet | null = null;

  /** `spatialNames` outlives a feed. It has the tables that are searched by a SPATIAL index. */
  constructor(ask: ApplierSql, spatialNames: Set<string>) {
    this.#spatialNames = spatialNames;
    this.#ask = ask;
  }

  get isCurrent(): boolean {
    return this.#awaited === null;
  }

  /** These transactions are on their way to the server, and may change definitions. */
  expect(transactions: GtidSet): void {
    this.#awaited = this.#awaited?.union(transactions) ?? transactions;
  }

  /** Waits a second at most. `isCurrent` tells the result. */
  async catchUp(): Promise<void> {
    if (this.#awaited !== null && !(await this.hasApplied(this.#awaited))) return;
    this.#awaited = null;
    this.#tables.clear();
  }

  /** Waits a second at most for the server to apply these transactions. */
  async hasApplied(transactions: GtidSet): Promise<boolean> {
    const sql = 'SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS late';
    const [row] = await this.#ask(sql, [String(transactions), waitSeconds]);
    return textOf(row, 'late') === '0';
  }

  /** Whether these events seem to name a table whose rows only SQL can find. */
  mayNeedSql(events: Uint8Array): boolean {
    if (this.#spatialNames.size === 0) return false;
    const bytes = Buffer.from(events.buffer, events.byteOffset, events.length);
    return this.#spatialNames.values().some((name) => bytes.includes(name, 0, 'latin1'));
  }

  /** The table of a table map event, if it has been loaded. */
  cached(map: Buffer): FedTable | null {
    const body = bodyOf(map);
    const table = this.#tables.get(tableIdOf(body));
    return table !== undefined && bodyOf(table.map).equals(body) ? table : null;
  }

  async load(event: Buffer): Promise<FedTable> {
    const map = Buffer.from(event);
    const { schema, name, columns } = readMap(map);
    const found = columns.length === 0 ? null : await this.#definitionOf({ schema, name });
    const definition = found?.columns.length === columns.length ? found : null;
    // The table maps of MySQL 5.7, which an import reads, do not say which numbers are unsigned.
    for (const [at, column] of columns.entries())
      column.isUnsigned ||= / unsigned(?: zerofill)?$/.test(definition?.columns[at]?.type ?? '');
    const isKeyless = definition?.key.length === 0;
    const computed = definition && computedValuesOf(definition);
    const mayBeRewritten = isKeyless || computed !== null;
    const children = mayBeRewritten ? await this.#ask(childrenSql, [schema, name]) : [];
    const maySeeSql = isKeyless || definition?.foreignKeys.some(changesRows);
    const triggers = maySeeSql ? await this.#ask(triggersSql, [schema, name]) : [];
    const version = isKeyless ? await this.#version() : Number.POSITIVE_INFINITY;
    const table = {
      id: tableIdOf(bodyOf(map)),
      map,
      schema,
      name,
      columns,
      definition,
      computed,
      isParent: children.length > 0,
      cascadingKeys: await this.#cascadingKeys(definition, children),
      triggerEvents: triggers.map((row) => textOf(row, 'event')),
      risksCollisions: version < collisionsFixedIn,
      needsWholeRows: version < incompleteRowsFixedIn && hasExpressions(definition),
    };
    if (this.#tables.size >= cachedTablesMax) this.#tables.clear();
    this.#tables.set(table.id, table);
    this.#recordSpatial(table);
    return table;
  }

  async #version(): Promise<number> {
    return versionNumber(textOf((await this.#ask('SELECT @@version AS version'))[0], 'version'));
  }

  async #cascadingKeys(
    parent: AppliedTable | null,
    children: readonly SqlRow[],
  ): Promise<readonly (readonly number[])[]> {
    const keys: (readonly number[])[] = [];
    for (const row of children) {
      if (parent === null || !/CASCADE|SET NULL/.test(textOf(row, 'rule'))) continue;
      const name = { schema: textOf(row, 'childSchema'), name: textOf(row, 'childName') };
      const child = await this.#definitionOf(name);
      // A foreign key refers to indexed columns.
      if (child === null)
        keys.push(...parent.indexes.flatMap(({ columns }) => columns).map((at) => [at]));
      for (const { onUpdate, parent: named, parentColumns } of child?.foreignKeys ?? [])
        if (onUpdate !== null && named.toLowerCase() === parent.name.toLowerCase())
          keys.push(columnsIn(parentColumns.join(), parent.columns));
    }
    return keys;
  }

  #recordSpatial(table: FedTable): void {
    // As in a table map: each name has its length before it, and a zero byte after it.
    const mapped = [table.schema, table.name]
      .map((name) => Buffer.from(name).toString('latin1'))
      .map((name) => `${String.fromCharCode(name.length)}${name}\0`)
      .join('');
    if (!isSearchedBySpatialIndex(table)) this.#spatialNames.delete(mapped);
    else if (this.#spatialNames.size < spatialNamesMax) this.#spatialNames.add(mapped);
  }

  /** A table that the server cannot show is left to the applier, which reports the same error. */
  async #definitionOf({ schema, name }: TableName): Promise<AppliedTable | null> {
    try {
      await this.#ask(showExactlySql);
      const [row] = await this.#ask(`SHOW CREATE TABLE ${quoteName(schema)}.${quoteName(name)}`);
      const definition = row?.['Create Table'];
      if (!(definition instanceof Uint8Array)) return null;
      return parseAppliedTable(quoteName(schema), definition);
    } catch (thrown) {
      if (isRefusal(thrown)) return null;
      throw thrown;
    }
  }
}

const showExactlySql =
  'SET character_set_results = binary /*!80030 , show_gipk_in_create_table_and_information_schema = ON */';
const childrenSql = `SELECT CONSTRAINT_SCHEMA AS childSchema, TABLE_NAME AS childName, UPDATE_RULE AS rule
  FROM information_schema.REFERENTIAL_CONSTRAINTS
  WHERE UNIQUE_CONSTRAINT_SCHEMA = ? AND REFERENCED_TABLE_NAME = ?`;
const triggersSql = `SELECT EVENT_MANIPULATION AS event FROM information_schema.TRIGGERS
  WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?`;

function hasExpressions(definition: AppliedTable | null): boolean {
  const { columns = [], indexes = [] } = definition ?? {};
  return columns.some(({ generated }) => generated) || indexes.some(({ expression }) => expression);
}

/** A column type of a later MySQL must not stop replication: the rows then pass unread. */
function readMap(map: Buffer): TableMap {
  try {
    return parseTableMap(bodyOf(map));
  } catch (thrown) {
    if (thrown instanceof BytesError) return { schema: '', name: '', columns: [], key: [] };
    throw thrown;
  }
}
