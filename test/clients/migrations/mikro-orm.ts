import type { Stage } from './migration-trial.ts';
import { driverOptions, load, login, serveStages } from './program.ts';

// MikroORM generates each migration from the difference between the entity and the database.

const { EntitySchema, MikroORM } = load('@mikro-orm/mysql');
const { Migration, Migrator } = load('@mikro-orm/migrations');

const sku = { type: 'string', length: 20 };
const shop = { type: 'integer' };
const key = { primary: true, autoincrement: false };
const serial = { primary: true, autoincrement: true };
const composite = { sku: { ...sku, ...key }, shop: { ...shop, ...key } };

/** The versions of the entity that a stage goes through. */
const versions: Record<Stage, readonly object[]> = {
  create: [{ sku: { ...sku, ...key }, shop }],
  add: [{ sku, shop, id: { type: 'integer', ...serial } }],
  widen: [{ sku, shop, id: { type: 'bigint', ...serial } }],
  replace: [
    { sku, shop, id: { type: 'bigint', ...key } },
    { sku: { ...sku, ...key }, shop },
  ],
  extend: [composite],
  drop: [composite],
};

/** An entity must have a key, so this migration is written by hand. */
const dropKey = 'alter table `item` drop primary key;';

async function migrate(name: string, properties: object, handwritten?: string): Promise<void> {
  class Generated extends Migration {
    async up(): Promise<void> {
      const { up } = await orm.schema.getUpdateSchemaMigrationSQL({ wrap: false });
      for (const sql of (handwritten ?? up).split('\n')) if (sql !== '') this['addSql'](sql);
    }
  }
  const { database: dbName, ...account } = login;
  const orm = await MikroORM.init({
    ...account,
    dbName,
    driverOptions,
    entities: [new EntitySchema({ name: 'Item', properties })],
    extensions: [Migrator],
    migrations: { migrationsList: [{ name, class: Generated }], snapshot: false, silent: true },
  });
  await orm.migrator.up().finally(() => orm.close());
}

await serveStages(async (stage) => {
  for (const [position, properties] of versions[stage].entries())
    await migrate(`${stage}${position}`, properties, stage === 'drop' ? dropKey : undefined);
});
