import { plantOnLoad } from './planted-source.ts';

// When a node preloads this with `--import`, its rebuild waits while the file `hold-rebuild` exists
// in its MySQL directory. A test can then kill a node whose server is marked for rebuild, but not
// yet rebuilt.

const rebuilding = '    await moveDataDirectoryAside(this.#options.directory);\n';
const held = `    while (await (await import('node:fs/promises')).stat(join(this.#options.directory, 'hold-rebuild')).catch(() => null))
      await this.#options.clock.delay(20);
`;

plantOnLoad([
  {
    file: 'mysql-bridge/server/process/mysqld-process.ts',
    find: rebuilding,
    replace: held + rebuilding,
  },
]);
