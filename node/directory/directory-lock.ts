import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { codeOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';

/**
 * Locks a directory for one purpose. The lock is a listener on an abstract socket, which the kernel
 * removes however the process ends (unix(7)). Rejects with DATA_IN_USE and this message.
 */
export function acquireDirectoryLock(
  directory: string,
  purpose: string,
  message: string,
): Promise<Server> {
  const name = createHash('sha256').update(realpathSync(directory)).digest('hex').slice(0, 32);
  const { promise, resolve, reject } = Promise.withResolvers<Server>();
  const server = createServer((socket) => socket.destroy());
  server.on('error', (cause) => {
    if (codeOf(cause) !== 'EADDRINUSE') return reject(cause);
    return reject(new FatalError('DATA_IN_USE', message, { cause }));
  });
  server.listen(`\0binraft-${purpose}-${name}`, () => resolve(server));
  return promise;
}
