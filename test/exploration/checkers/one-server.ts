import type { Checker } from './checker.ts';

/** No binlog cut, start or rebuild may begin while a mysqld runs on the data directory. */
export const oneServer: Checker = {
  property: 'one server',
  onEvent: (event) =>
    event.kind === 'overlapped' ? `${event.task} begins while a mysqld runs on the data` : null,
};
