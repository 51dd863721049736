import { join } from 'node:path';
import type { Client } from '../clients.ts';

const here: string = import.meta.dirname;
/** The system's own Python, which has the packages of the distribution. */
const python = '/usr/bin/python3';

/**
 * Each program speaks the protocol of `../session.ts`. A line of input is the name of a stage in
 * `migration-trial.ts`, and the program answers by running its migration for that stage.
 */
export function migrationFrameworks(npmDirectory: string): readonly Client[] {
  const fromNpm = (file: string, name: string, ...companions: readonly string[]) => ({
    npm: { name, companions: ['mysql2', ...companions] },
    command: [process.execPath, join(here, file), npmDirectory],
  });
  return [
    { name: 'Knex migrations', ...fromNpm('knex.ts', 'knex') },
    { name: 'TypeORM migrations', ...fromNpm('typeorm.ts', 'typeorm') },
    { name: 'Sequelize migrations', ...fromNpm('sequelize.ts', 'sequelize') },
    { name: 'Drizzle migrations', ...fromNpm('drizzle.ts', 'drizzle-orm', 'drizzle-kit') },
    {
      name: 'MikroORM migrations',
      // npm adds the version of @mikro-orm/core that these need, which may not be the newest.
      ...fromNpm('mikro-orm.ts', '@mikro-orm/mysql', '@mikro-orm/migrations'),
    },
    {
      name: 'Django migrations',
      debian: ['python3-django', 'python3-mysqldb'],
      command: [python, join(here, 'django-migrations.py')],
    },
    {
      name: 'Alembic migrations',
      debian: ['python3-alembic', 'python3-mysqldb'],
      command: [python, join(here, 'alembic-migrations.py')],
    },
    {
      name: 'ActiveRecord migrations',
      debian: ['ruby-activerecord', 'ruby-mysql2'],
      command: ['ruby', join(here, 'active-record.rb')],
    },
  ];
}
