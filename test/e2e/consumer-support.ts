import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { RowDataPacket } from 'mysql2/promise';
import { SystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { basicAuthorization } from '../../cli/client/administrator.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { DumpClient } from '../../mysql-bridge/server/client/dump-client.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { InternalAccount } from '../../mysql-bridge/server/mysql-server.ts';
import { lastResortMs } from '../support/eventually.ts';

// Clients of the binlog port and the gRPC port on loopback.

const host = '127.0.0.1';

export interface TestLogin extends InternalAccount {
  /** The client's own address. */
  readonly from?: string;
  /** Without it, the binlog port is used without TLS. */
  readonly tls?: { readonly cert?: string; readonly key?: string };
}

/** A stream that has begun. `ended` settles with the reason. */
export interface RunningStream {
  readonly ended: Promise<string>;
}

/** The account as which a MySQL port runs this client's queries. Rejects if it refuses. */
export async function accountAt(port: number, login: TestLogin): Promise<string> {
  const { user, password, from = host, tls } = login;
  const session = await createConnection({
    stream: connect({ host, port, localAddress: from }),
    user,
    password,
    connectTimeout: lastResortMs,
    ...(tls && { ssl: { ...tls, rejectUnauthorized: false } }),
  });
  const [[row]] = await session.query<RowDataPacket[]>('SELECT CURRENT_USER() AS account');
  await session.end();
  return String(row?.['account']);
}

/** The message of the status of `GetStatus`. The gRPC library cannot choose its own address. */
export async function grpcAnswerAt(port: number, login: TestLogin): Promise<string> {
  const { user, password, from = host, tls } = login;
  const socket = connect({ host, port, localAddress: from });
  const options = { ...tls, socket, rejectUnauthorized: false, ALPNProtocols: ['h2'] };
  const session = connectHttp2(`https://${host}:${port}`, {
    createConnection: () => connectTls(options),
  });
  const call = session
    .on('error', () => undefined)
    .request({
      ':method': 'POST',
      ':path': '/binraft.v1.Cluster/GetStatus',
      'content-type': 'application/grpc',
      authorization: basicAuthorization(user, password),
    });
  const headers: Record<string, string> = {};
  for (const event of ['response', 'trailers'])
    call.on(event, (more) => Object.assign(headers, more));
  await once(call.end(Buffer.alloc(5)).resume(), 'close');
  session.destroy();
  return decodeURIComponent(headers['grpc-message'] ?? '');
}

export async function startDump(port: number, account: InternalAccount): Promise<RunningStream> {
  const client = await DumpClient.open({
    endpoint: { kind: 'tcp', host, port },
    account,
    serverId: 7,
    replicaUuid: crypto.randomUUID(),
    heartbeatPeriodMs: 1000,
    isSemisync: false,
    loginTimeoutMs: lastResortMs,
    clock: new SystemClock(),
  });
  const begun = Promise.withResolvers<unknown>();
  const ended = new Promise((onEnd) =>
    client.start(new GtidSet().encode(), { onPieces: begun.resolve, onEnd }),
  );
  await Promise.race([begun.promise, ended]);
  return { ended: ended.then(messageOf) };
}

export async function startStream(stream: AsyncIterableIterator<unknown>): Promise<RunningStream> {
  await stream.next();
  return { ended: Array.fromAsync(stream).then(() => 'it is complete', messageOf) };
}
