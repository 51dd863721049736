import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { scaledDeadline } from '../../base/deadline.ts';
import { connectToSqlPort } from '../client/sql-tls.ts';

export interface SqlAddress {
  readonly host: string;
  readonly port: number;
}

export interface SqlLogin {
  readonly user: string;
  readonly password: string;
  /** The content of `--ca-file`; see `trustedNode`. */
  readonly authority: string | null;
}

/** A cluster as an application knows it. */
export interface SqlTarget extends SqlLogin {
  /** The read-write ports of nodes, or of a load balancer. */
  readonly addresses: readonly SqlAddress[];
}

const connectTimeoutMs = scaledDeadline(3_000);

export async function connectTo(
  { host, port }: SqlAddress,
  { user, password, authority }: SqlLogin,
  options: ConnectionOptions = {},
): Promise<Connection> {
  const isLoopback = /^(?:127(?:\.\d+){3}|::1|localhost)$/.test(host);
  const connection = await connectToSqlPort(
    {
      host,
      port,
      user,
      password,
      connectTimeout: connectTimeoutMs,
      ...options,
    },
    authority,
    isLoopback,
  );
  // Without a listener, an error on an idle connection would end the process.
  connection.on('error', () => undefined);
  return connection;
}

/** The SQLSTATE of an error that a server or the proxy sent. Null if no answer came. */
export function sqlStateOf(thrown: unknown): string | null {
  const hasState = typeof thrown === 'object' && thrown !== null && 'sqlState' in thrown;
  return hasState && thrown.sqlState ? String(thrown.sqlState) : null;
}

/** MySQL's error number; 0 for any other failure. */
export function errorNumber(thrown: unknown): number {
  const isNumbered = typeof thrown === 'object' && thrown !== null && 'errno' in thrown;
  return isNumbered ? Number(thrown.errno) : 0;
}
