import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readService } from '../../../node/kubernetes/service-api.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

// `test/deploy/kubernetes` has an API server that answers.

test('a connection that nothing answers is given up and closed, and gets no token', async () => {
  using directory = temporaryDirectory();
  for (const name of ['token', 'ca.crt', 'namespace'])
    writeFileSync(join(directory.path, name), `the-${name}`);
  let received = '';
  await using server = createServer((socket) => socket.on('data', (data) => (received += data)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const address = { name: 'db-primary', host: '127.0.0.1', port, directory: directory.path };

  await expect(readService(address, new AbortController().signal)).rejects.toThrow(
    'the API server does not answer',
  );
  expect(received).not.toContain('the-token');
});
