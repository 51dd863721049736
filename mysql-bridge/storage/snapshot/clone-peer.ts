import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { SqlConnection } from '../../server/connection/sql-connection.ts';
import { readVariables } from '../../server/control/server-facts.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import { type CloneOptions, limitClone, runClone } from './clone-server.ts';
import { startRecipientServer } from './recipient-server.ts';
import type { PeerSource } from './snapshot-storage.ts';
import { cloneWithAllTables } from './whole-clone.ts';

const host = '127.0.0.1';
const statementTimeoutMs = scaledDeadline(10_000);
/** A clone with one thread needs two connections. */
const connectionsMax = 8;

/**
 * Clones the running MySQL of another node. A temporary server in `workDirectory` receives the
 * clone, because this node's own server may be stopped or have no data.
 */
export async function clonePeer(
  source: PeerSource,
  options: CloneOptions & { readonly workDirectory: string },
): Promise<void> {
  const { clock, destination, workDirectory: directory } = options;
  const { offer, installation } = source;
  const { user, password } = offer.account;
  const failed = new AbortController();
  const signal = AbortSignal.any([options.signal, failed.signal]);
  await using closers = new AsyncDisposableStack();
  const tunnel = closers.use(await openLocalEnd(source, signal));
  const endpoint = { kind: 'port', port: tunnel.port } as const;
  const connect = (): SqlConnection => new SqlConnection({ user, password, endpoint }, clock);
  const donor = connect();
  closers.defer(() => donor.close());
  signal.addEventListener('abort', () => donor.close(), { once: true });
  const quick = { timeoutMs: statementTimeoutMs };
  try {
    // This login also puts the password into the donor's cache, which a login without TLS needs.
    const variables = await readVariables(donor, quick);
    donor.close();
    const server = closers.use(
      await startRecipientServer({ directory, installation, variables, signal, clock }),
    );
    const { connection } = server;
    const mebibytesPerSecond = Math.min(options.mebibytesPerSecond, offer.mebibytesPerSecond);
    await limitClone(connection, { mebibytesPerSecond });
    await connection.query(`SET GLOBAL clone_valid_donor_list = '${host}:${tunnel.port}'`, quick);
    const from = `${quote(user)}@'${host}':${tunnel.port} IDENTIFIED BY ${quote(password)}`;
    // The tunnel is encrypted already.
    const sql = `CLONE INSTANCE FROM ${from} DATA DIRECTORY = ${quote(destination)} REQUIRE NO SSL`;
    await cloneWithAllTables(connect, { destination, signal }, () =>
      runClone(connection, sql, {
        ...options,
        copiedBytes: () => tunnel.receivedBytes,
        onStall: (error) => failed.abort(error),
      }),
    );
  } catch (thrown) {
    signal.throwIfAborted();
    if (tunnel.failure === null || thrown instanceof PageDamagedError) throw thrown;
    throw new Error(`${messageOf(thrown)} (the tunnel: ${tunnel.failure})`, { cause: thrown });
  }
}

interface LocalEnd extends Disposable {
  readonly port: number;
  receivedBytes: number;
  /** Why the last connection could not be made. */
  failure: string | null;
}

/** Listens on loopback, and carries each connection to the donor's MySQL. */
async function openLocalEnd({ openTunnel }: PeerSource, outer: AbortSignal): Promise<LocalEnd> {
  const closed = new AbortController();
  const signal = AbortSignal.any([outer, closed.signal]);
  const carry = async (client: Socket): Promise<void> => {
    const answers = await openTunnel(client, signal).catch((thrown: unknown) => {
      end.failure = messageOf(thrown);
      throw thrown;
    });
    answers.on('data', (bytes: Uint8Array) => {
      end.receivedBytes += bytes.length;
    });
    await pipeline(answers, client, { signal });
  };
  const listener = createServer({ noDelay: true }, (client) => {
    client.on('error', () => client.destroy());
    // MySQL reports a broken connection itself, and resumes the clone over a new one.
    carry(client).catch(() => client.destroy());
  });
  listener.maxConnections = connectionsMax;
  await once(listener.listen(0, host), 'listening');
  // MySQL tries again after a connection that could not be accepted.
  listener.on('error', () => undefined);
  const end: LocalEnd = {
    port: (listener.address() as AddressInfo).port,
    receivedBytes: 0,
    failure: null,
    [Symbol.dispose]: () => {
      listener.close();
      closed.abort();
    },
  };
  return end;
}
