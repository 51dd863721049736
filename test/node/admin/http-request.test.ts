import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { sendHttp } from '../../../node/admin/client/http-request.ts';

test('only a request without a deadline of its own is ended for its silence', async () => {
  await using server = createServer((_, response) => response.flushHeaders());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const timeoutOf = async (signal?: AbortSignal): Promise<number | undefined> => {
    const response = await sendHttp({ host: '127.0.0.1', port, path: '/', tls: null, signal });
    const { timeout } = response.socket;
    response.destroy();
    return timeout;
  };

  expect([await timeoutOf(), await timeoutOf(new AbortController().signal)]).toEqual([300_000, 0]);
});
