import type { Checker } from './checker.ts';

/**
 * The log decides, then the database starts (docs/internals/mysql-facts.md). One mysqld per data
 * folder.
 */
export const oneServer: Checker = {
  property: 'one server',
  onEvent: (event) =>
    event.kind === 'overlapped' ? `${event.task} begins while a mysqld runs on the data` : null,
};
