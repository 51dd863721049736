import { randomInt, randomUUID } from 'node:crypto';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { unlessAborted } from '../../../base/unless-aborted.ts';
import { accessRefusals } from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { DumpClient } from '../../../mysql-bridge/server/client/dump-client.ts';
import { MySqlConnectionError } from '../../../mysql-bridge/server/client/errors.ts';
import type { MySqlEndpoint } from '../../../mysql-bridge/server/client/mysql-connection.ts';
import { nodeTlsOptions } from '../../../mysql-bridge/server/client/ssl-mode.ts';
import { errorNumber } from '../../scratch/sql-target.ts';
import { ImportError } from '../errors.ts';
import { nameOf, OldServer, type OldServerAddress } from '../old-server.ts';
import { ConnectionLost } from './interruptions.ts';

// Opens connections to the source.

const answerTimeoutMs = scaledDeadline(20_000);
/** Following notices the passing of time only when an event arrives. */
const heartbeatPeriodMs = 100;
/** The dump is not read while the cluster runs a long statement, and the source must wait. */
const writeTimeoutSeconds = 3600;

/**
 * Asks the server that is at this address now, on a connection of its own. Rejects with
 * `ConnectionLost` unless the server has answered with a refusal.
 */
export async function askSource<Answer>(
  { address, clock }: { readonly address: OldServerAddress; readonly clock: Clock },
  ask: (server: OldServer) => Promise<Answer>,
): Promise<Answer> {
  const timeout = new AbortController();
  const late = new ConnectionLost('source', 'it does not answer');
  const stopTimer = after(clock, answerTimeoutMs, () => timeout.abort(late));
  try {
    using server = await OldServer.open(address);
    return await unlessAborted(timeout.signal, ask(server));
  } catch (thrown) {
    throw explained(thrown, address);
  } finally {
    stopTimer();
  }
}

function explained(thrown: unknown, address: OldServerAddress): unknown {
  const isOfDump = thrown instanceof MySqlConnectionError;
  const cause = isOfDump ? thrown : thrown instanceof ImportError ? thrown.cause : undefined;
  if (cause === undefined) return thrown;
  const number = isOfDump ? (thrown.serverErrorNumber ?? 0) : errorNumber(cause);
  if (accessRefusals.includes(number)) {
    const message = `the source refuses ${nameOf(address)}: ${messageOf(cause).replace(/\.$/, '')}. Restore the access of this account, then run the same command again`;
    return new ImportError('IMPORT_SOURCE_FAILED', message, cause);
  }
  return isOfDump && !thrown.retryable ? thrown : new ConnectionLost('source', messageOf(cause));
}

/** Logs in for a binlog dump, at the server with this UUID. */
export async function openDump(server: OldServer, uuid: string, clock: Clock): Promise<DumpClient> {
  const { user, password } = server.address;
  await using failure = new AsyncDisposableStack();
  const client = await DumpClient.open({
    endpoint: await endpointOf(server),
    account: { user, password, takesOlderPlugins: true },
    serverId: randomInt(2 ** 31, 2 ** 32),
    replicaUuid: randomUUID(),
    heartbeatPeriodMs,
    isSemisync: false,
    isUnlisted: true,
    loginTimeoutMs: answerTimeoutMs,
    clock,
  });
  await failure.use(client).query(`SET net_write_timeout = ${writeTimeoutSeconds}`);
  if ((await client.query('SELECT @@server_uuid')) !== uuid)
    throw new ConnectionLost('source', 'its address leads to more than one server');
  failure.move();
  return client;
}

/** The dump uses TLS if the SQL connection does. */
async function endpointOf(server: OldServer): Promise<MySqlEndpoint> {
  const { host, port } = server.address;
  if (host.startsWith('/')) return { kind: 'unix', path: host };
  if (!(await server.hasTls())) return { kind: 'tcp', host, port };
  return { kind: 'tcp', host, port, tls: nodeTlsOptions(server.address), isPrivate: true };
}
