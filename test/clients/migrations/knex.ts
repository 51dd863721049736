import { type Stage, stages } from './migration-trial.ts';
import { driverOptions, load, login, serveStages, type Untyped } from './program.ts';

const alter =
  (...changes: readonly ((table: Untyped) => unknown)[]) =>
  async ({ schema }: Untyped): Promise<void> => {
    for (const change of changes) schema.alterTable('item', change);
    await schema;
  };

const migrations: Record<Stage, (knex: Untyped) => Promise<void>> = {
  create: ({ schema }) =>
    schema.createTable('item', (table: Untyped) => {
      table.string('sku', 20).notNullable();
      table.integer('shop').notNullable();
    }),
  add: alter((table) => table.increments('id')),
  widen: alter((table) => table.specificType('id', 'bigint unsigned auto_increment').alter()),
  replace: alter(
    (table) => table.dropColumn('id'),
    (table) => table.primary(['sku']),
  ),
  extend: alter(
    (table) => table.dropPrimary(),
    (table) => table.primary(['sku', 'shop']),
  ),
  drop: alter((table) => table.dropPrimary()),
};

const migrationSource = {
  getMigrations: () => Promise.resolve([...stages]),
  getMigrationName: (stage: Stage) => stage,
  getMigration: (stage: Stage) => ({ up: migrations[stage], down: () => Promise.resolve() }),
};

// Knex warns on standard output that DDL commits its transaction.
const log = { warn: () => undefined };
const knex = load('knex')({ client: 'mysql2', connection: { ...login, ...driverOptions }, log });
await serveStages((name) => knex.migrate.up({ name, migrationSource }));
await knex.destroy();
