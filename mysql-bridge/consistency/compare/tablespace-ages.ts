import { scaledDeadline } from '../../../base/deadline.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { isTableSql, type TableName, textSql } from '../../formats/sql/table-sql.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import type { Rewritten } from './compare-protocol.ts';
import type { SqlAsk } from './table-shape.ts';

/** Nothing waits for the inventory. Without it, the rows of an altered table are compared. */
const inventoryTimeoutMs = scaledDeadline(600_000);
/** The ids of dropped tables stay until the next inventory, which follows this many new ids. */
const newIdsMax = 100_000;

/** The data dictionary has an index on these names. */
const tablespacesSql = `SELECT NAME AS name, CONCAT('space ', CAST(SPACE AS CHAR)) AS id
  FROM information_schema.INNODB_TABLESPACES_BRIEF WHERE SPACE_TYPE = 'Single'`;
/** This opens every table of the server, so it is used only for tables in shared tablespaces. */
const sharedTablesSql = `SELECT NAME AS name, CONCAT('table ', TABLE_ID) AS id
  FROM information_schema.INNODB_TABLES WHERE SPACE_TYPE <> 'Single' AND NAME NOT LIKE '%#sql%'`;
const hasSharedSql = `SELECT NOT @@innodb_file_per_table OR EXISTS (SELECT 1
  FROM information_schema.INNODB_TABLESPACES_BRIEF WHERE SPACE_TYPE = 'General') AS has_shared`;

/** The tablespace ids at one log index, and those that have appeared since. */
interface Inventory {
  readonly index: number;
  readonly ids: ReadonlySet<string>;
  /** The end of the log when each later id was first seen. */
  readonly seenAt: Map<string, number>;
}

interface PartitionStorage {
  readonly partition: string;
  readonly id: string | undefined;
}

/**
 * Detects which tables were rewritten after a log index. A statement that rewrites a table or a
 * partition gives it a new tablespace, or in a shared tablespace a new table id.
 */
export class TablespaceAges {
  readonly #connect: () => SqlConnection;
  readonly #lastIndex: () => number;
  #inventory: Inventory | null = null;
  #taking: SqlConnection | null = null;

  constructor(parts: { readonly connect: () => SqlConnection; readonly lastIndex: () => number }) {
    this.#connect = parts.connect;
    this.#lastIndex = parts.lastIndex;
  }

  /** Call this after each start of the server, whose data may have been replaced. Never rejects. */
  async takeInventory(): Promise<void> {
    this.forget();
    const connection = this.#connect();
    this.#taking = connection;
    const ask: SqlAsk = (sql) => connection.query(sql, { timeoutMs: inventoryTimeoutMs });
    try {
      const ids = await readIds(ask);
      if (this.#taking === connection)
        this.#inventory = { index: this.#lastIndex(), ids, seenAt: new Map() };
    } catch (thrown) {
      endOnAssertion(thrown);
    } finally {
      connection.close();
    }
  }

  /** Records that the present tablespaces exist by now, in one pass. Never rejects. */
  async updateInventory(ask: SqlAsk): Promise<void> {
    const inventory = this.#inventory;
    if (inventory === null) return;
    const ids = (await readIds(ask).catch(endOnAssertion)) ?? [];
    for (const id of ids)
      if (!inventory.ids.has(id) && !inventory.seenAt.has(id))
        inventory.seenAt.set(id, this.#lastIndex());
    if (inventory.seenAt.size > newIdsMax) void this.takeInventory();
  }

  forget(): void {
    this.#taking?.close();
    this.#taking = null;
    this.#inventory = null;
  }

  /**
   * Returns which part of each table may have been rewritten after this index; undefined if
   * unknown.
   */
  async rewrittenAfter(
    index: number,
    tables: readonly TableName[],
    ask: SqlAsk,
  ): Promise<readonly (Rewritten | undefined)[]> {
    const inventory = this.#inventory;
    if (inventory === null) return [];
    let shared: Promise<readonly SqlRow[]> | null = null;
    const readShared = (): Promise<readonly SqlRow[]> => {
      shared ??= ask(sharedTablesSql);
      return shared;
    };
    const all: (Rewritten | undefined)[] = [];
    for (const table of tables)
      all.push(this.#rewrittenOf(inventory, index, await storageOf(ask, table, readShared)));
    if (inventory.seenAt.size > newIdsMax) void this.takeInventory();
    return all;
  }

  #rewrittenOf(
    inventory: Inventory,
    index: number,
    partitions: readonly PartitionStorage[],
  ): Rewritten | undefined {
    const rewritten = partitions.filter(({ id }) => {
      if (id === undefined || inventory.ids.has(id)) return id === undefined;
      const seenAt = inventory.seenAt.get(id) ?? this.#lastIndex();
      inventory.seenAt.set(id, seenAt);
      return seenAt > index;
    });
    if (rewritten.length === partitions.length) return 'all';
    return inventory.index > index ? undefined : rewritten.map(({ partition }) => partition);
  }
}

async function readIds(ask: SqlAsk): Promise<ReadonlySet<string>> {
  const hasShared = textOf((await ask(hasSharedSql))[0], 'has_shared') === '1';
  const rows = [await ask(tablespacesSql), hasShared ? await ask(sharedTablesSql) : []].flat();
  return new Set(rows.map((row) => textOf(row, 'id')));
}

/** Returns one storage id for each partition or subpartition, or one for the whole table. */
async function storageOf(
  ask: SqlAsk,
  table: TableName,
  readShared: () => Promise<readonly SqlRow[]>,
): Promise<readonly PartitionStorage[]> {
  const whole = `${table.schema}/${table.name}`;
  const partitions = await ask(`SELECT PARTITION_NAME AS part, SUBPARTITION_NAME AS subpart
    FROM information_schema.PARTITIONS WHERE ${isTableSql(table)}`);
  const own = await ask(`${tablespacesSql} AND ${isTablespaceOfSql(table)}`);
  const rows = own.length > 0 ? own : await readShared();
  const ids = new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'id')]));
  return partitions.map((row) => ({
    partition: textOf(row, 'subpart') || textOf(row, 'part'),
    id: ids.get(whole + suffixOf(row)),
  }));
}

function suffixOf(partition: SqlRow): string {
  const [part, subpart] = [textOf(partition, 'part'), textOf(partition, 'subpart')];
  return `${part && `#p#${part}`}${subpart && `#sp#${subpart}`}`.toLowerCase();
}

/** The condition for the tablespace of a table, and for those of its partitions. */
export function isTablespaceOfSql({ schema, name }: TableName): string {
  const whole = `${schema}/${name}`;
  return `(NAME = ${textSql(whole)}
    OR NAME BETWEEN ${textSql(`${whole}#p#`)} AND ${textSql(`${whole}#p$`)})`;
}
