import { plantOnLoad } from './planted-source.ts';

// Loaded before a node, by `--import`: its rebuild waits as long as `hold-rebuild` is in the folder
// of its MySQL. So a test can end the node between the condemnation and the rebuild.

const rebuilding = '    await moveDataFolderAside(this.#options.directory);\n';
const held = `    while (await (await import('node:fs/promises')).stat(join(this.#options.directory, 'hold-rebuild')).catch(() => null))
      await this.#options.clock.delay(20);
`;

plantOnLoad([
  {
    file: 'mysql-bridge/replication/server/mysqld-process.ts',
    find: rebuilding,
    replace: held + rebuilding,
  },
]);
