import { type Stage, stages } from './migration-trial.ts';
import { driverOptions, load, login, serveStages, type Untyped } from './program.ts';

const { DataSource, Table, TableColumn } = load('typeorm');

const sku = { name: 'sku', type: 'varchar', length: '20' };
const shop = { name: 'shop', type: 'int' };
const id = { name: 'id', isPrimary: true, isGenerated: true, generationStrategy: 'increment' };

const migrations: Record<Stage, (runner: Untyped) => Promise<void>> = {
  create: (runner) => runner.createTable(new Table({ name: 'item', columns: [sku, shop] })),
  add: (runner) => runner.addColumn('item', new TableColumn({ ...id, type: 'int' })),
  widen: (runner) => runner.changeColumn('item', 'id', new TableColumn({ ...id, type: 'bigint' })),
  async replace(runner) {
    await runner.dropColumn('item', 'id');
    await runner.createPrimaryKey('item', ['sku']);
  },
  extend: (runner) =>
    runner.updatePrimaryKeys('item', [new TableColumn(sku), new TableColumn(shop)]),
  drop: (runner) => runner.dropPrimaryKey('item'),
};

await serveStages(async (stage) => {
  class Migration {
    /** TypeORM orders migrations by the timestamp at the end of their names. */
    readonly name = `${stage}${1_800_000_000_000 + stages.indexOf(stage)}`;
    readonly up = migrations[stage];
  }
  const { user: username, ...address } = login;
  const source = new DataSource({
    type: 'mysql',
    ...address,
    username,
    extra: driverOptions,
    migrations: [Migration],
  });
  await source.initialize();
  await source.runMigrations().finally(() => source.destroy());
});
