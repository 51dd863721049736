import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stage } from './migration-trial.ts';
import { driverOptions, load, login, serveStages, type Untyped } from './program.ts';

// drizzle-kit generates each migration from the difference between two schemas.

const { generateMySQLDrizzleJson, generateMySQLMigration } = load('drizzle-kit/api');
const { bigint, int, mysqlTable, primaryKey, varchar } = load('drizzle-orm/mysql-core');
const { drizzle } = load('drizzle-orm/mysql2');
const { migrate } = load('drizzle-orm/mysql2/migrator');

function item(key: readonly string[], id?: Untyped): Untyped {
  const columns = { sku: varchar({ length: 20 }).notNull(), shop: int().notNull() };
  return mysqlTable('item', { ...columns, ...(id && { id }) }, (table: Untyped) =>
    key.length === 0 ? [] : [primaryKey({ columns: key.map((name) => table[name]) })],
  );
}

/** The versions of the table that a stage goes through. */
const versions: Record<Stage, readonly Untyped[]> = {
  create: [item([])],
  // drizzle-kit would add the key before its column, so the column comes in a version of its own.
  add: [
    item([], int().unique()),
    item([], int().notNull().autoincrement().unique()),
    item(['id'], int().notNull().autoincrement().unique()),
  ],
  widen: [item(['id'], bigint({ mode: 'number' }).notNull().autoincrement().unique())],
  replace: [item(['id'], bigint({ mode: 'number' }).notNull().unique()), item([]), item(['sku'])],
  extend: [item(['sku', 'shop'])],
  drop: [item([])],
};

const migrationsFolder = mkdtempSync(join(tmpdir(), 'binraft-drizzle-'));
mkdirSync(join(migrationsFolder, 'meta'));
const database = drizzle({ connection: { ...login, ...driverOptions } });
const entries: { tag: string; when: number; breakpoints: boolean }[] = [];
let snapshot = await generateMySQLDrizzleJson({});

await serveStages(async (stage) => {
  const statements: string[] = [];
  for (const table of versions[stage]) {
    const next = await generateMySQLDrizzleJson({ table }, snapshot.id);
    statements.push(...(await generateMySQLMigration(snapshot, next)));
    snapshot = next;
  }
  entries.push({ tag: stage, when: entries.length + 1, breakpoints: true });
  writeFileSync(
    join(migrationsFolder, `${stage}.sql`),
    statements.join('--> statement-breakpoint'),
  );
  writeFileSync(join(migrationsFolder, 'meta/_journal.json'), JSON.stringify({ entries }));
  await migrate(database, { migrationsFolder });
});
await database.$client.end();
rmSync(migrationsFolder, { recursive: true });
