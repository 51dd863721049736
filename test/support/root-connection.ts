import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { socketPathFor } from '../../mysql-bridge/server/process/socket-path.ts';
import type { TestNode } from './binraft-cluster.ts';

/** Connects as root directly to a node's MySQL, bypassing the proxy. */
export async function connectRoot(
  node: Pick<TestNode, 'directory'>,
): Promise<Connection & AsyncDisposable> {
  const directory = join(node.directory, 'mysql');
  const connection = await createConnection({
    socketPath: socketPathFor(directory),
    user: 'root',
    password: readFileSync(join(directory, 'root.password'), 'utf8').trim(),
  });
  connection.on('error', () => undefined);
  return Object.assign(connection, {
    [Symbol.asyncDispose]: () => {
      connection.destroy();
      return Promise.resolve();
    },
  });
}
