import type { Stage } from './migration-trial.ts';
import { driverOptions, load, login, serveStages } from './program.ts';

const { Sequelize, DataTypes } = load('sequelize');

const { user: username, ...address } = login;
const sequelize = new Sequelize({
  dialect: 'mysql',
  ...address,
  username,
  dialectOptions: driverOptions,
  logging: false,
});
const schema = sequelize.getQueryInterface();

const numbered = { autoIncrement: true, allowNull: false };

const migrations: Record<Stage, () => Promise<void>> = {
  create: () =>
    schema.createTable('item', {
      sku: { type: DataTypes.STRING(20), allowNull: false },
      shop: { type: DataTypes.INTEGER, allowNull: false },
    }),
  add: () =>
    schema.addColumn('item', 'id', { type: DataTypes.INTEGER, primaryKey: true, ...numbered }),
  widen: () => schema.changeColumn('item', 'id', { type: DataTypes.BIGINT, ...numbered }),
  async replace() {
    await schema.removeColumn('item', 'id');
    await schema.addConstraint('item', { type: 'primary key', fields: ['sku'] });
  },
  async extend() {
    await schema.removeConstraint('item', 'PRIMARY');
    await schema.addConstraint('item', { type: 'primary key', fields: ['sku', 'shop'] });
  },
  drop: () => schema.removeConstraint('item', 'PRIMARY'),
};

await serveStages((stage) => migrations[stage]());
await sequelize.close();
