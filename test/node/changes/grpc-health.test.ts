import { once } from 'node:events';
import { type ClientHttp2Stream, connect } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { defaultPendingLimits } from '../../../base/pending-logins.ts';
import { GrpcService } from '../../../node/changes/grpc/grpc-service.ts';
import { NodeLink } from '../../../node/changes/grpc/node-link.ts';
import type { ServiceSettings } from '../../../node/changes/grpc/service-messages.ts';
import { makeServerIdentity } from '../../../node/identity/server-identity.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const { pem } = makeServerIdentity();
const unused = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const;
const settings: ServiceSettings = {
  identity: { certificate: pem, key: pem },
  binlogAccount: null,
  administrator: null,
  ownAccount: { user: '', password: '' },
  ownBinlogPort: unused,
  otherBinlogPorts: [],
  readOnlyPorts: {},
  readWritePort: unused,
  knownAddresses: [],
  isServing: true,
};
const [serving, notServing] = [1, 2];

test('health needs no login, and only its watch outlasts the deadline for one', async () => {
  const clock = new FakeClock();
  const service = new GrpcService(settings, new NodeLink(() => undefined), clock);
  service.apply(settings);
  await using listener = createServer((socket) => service.accept(socket)).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  using stack = new DisposableStack();
  const closed = new Map<string, Promise<unknown>>();
  const call = (method: string): ClientHttp2Stream => {
    const { port } = listener.address() as AddressInfo;
    const session = connect(`https://127.0.0.1:${port}`, { rejectUnauthorized: false });
    stack.defer(() => session.destroy());
    closed.set(method, new Promise((resolve) => session.on('error', resolve).on('close', resolve)));
    const headers = {
      ':method': 'POST',
      ':path': `/grpc.health.v1.Health/${method}`,
      'content-type': 'application/grpc',
    };
    return session
      .request(headers)
      .on('error', () => undefined)
      .end(Buffer.alloc(5));
  };
  const statusOf = async (stream: ClientHttp2Stream): Promise<number> =>
    (await once(stream, 'data'))[0].at(-1);
  expect(await statusOf(call('Check'))).toBe(serving);
  const watch = call('Watch');
  expect(await statusOf(watch)).toBe(serving);

  clock.advance(defaultPendingLimits.deadlineMs);
  await closed.get('Check');

  service.apply({ ...settings, isServing: false });
  expect(await statusOf(watch)).toBe(notServing);
});
