import { join } from 'node:path';
import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../base/deadline.ts';
import { isAtLeast } from '../../mysql-bridge/replication/client/ssl-mode.ts';
import {
  bytesBelow,
  writeSecret,
} from '../../mysql-bridge/replication/server/disk/data-directory.ts';
import { limitClone, runClone } from '../../mysql-bridge/replication/snapshot/clone-server.ts';
import { startRecipientServer } from '../../mysql-bridge/replication/snapshot/recipient-server.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import { OldServer, type OldServerAddress } from '../import/old-server.ts';
import type { AdoptingHost, CopyOrigin } from './source.ts';

const quick = { timeoutMs: scaledDeadline(10_000) };

/** Has an empty, temporary server clone the source into `target`, which must not exist. */
export async function cloneSource(
  address: OldServerAddress,
  { installation, scratch: directory, mebibytesPerSecond, clock }: AdoptingHost,
  { target, onBytes }: { readonly target: string; readonly onBytes: (bytes: number) => void },
): Promise<CopyOrigin> {
  const { user, password, host, port, ssl, sslIdentity } = address;
  using source = await OldServer.open(address);
  const variables = await source.variables();
  const position = await endOfBinlog(source);
  const stalled = new AbortController();
  const { signal } = stalled;
  await using recipient = await startRecipientServer({
    directory,
    installation,
    variables,
    signal,
    clock,
  });
  const { connection } = recipient;
  const set = (name: string, value: string): Promise<unknown> =>
    connection.query(`SET GLOBAL clone_${name} = ${quote(value)}`, quick);
  await set('valid_donor_list', `${host}:${port}`);
  if (mebibytesPerSecond !== null) await limitClone(connection, { mebibytesPerSecond });
  const pems = { ...sslIdentity, ...(isAtLeast(ssl?.mode, 'VERIFY_CA') && { ca: ssl?.ca ?? '' }) };
  for (const [name, pem] of Object.entries(pems)) {
    await writeSecret(join(directory, name), pem);
    await set(`ssl_${name}`, join(directory, name));
  }
  const sql = `CLONE INSTANCE FROM ${quote(user)}@${quote(host)}:${port} IDENTIFIED BY ${quote(password)}
    DATA DIRECTORY = ${quote(target)} REQUIRE ${(await source.hasTls()) ? 'SSL' : 'NO SSL'}`;
  await runClone(connection, sql, {
    clock,
    copiedBytes: () => bytesBelow(target),
    onProgress: onBytes,
    onStall: (error) => stalled.abort(error),
  }).catch((thrown: unknown) => Promise.reject(signal.aborted ? signal.reason : thrown));
  // A connection that has been idle for hours may be gone, which must not cost the copy.
  const latest = await endOfBinlog(source).catch(() => null);
  return { uuid: variables.get('server_uuid') ?? '', position, clone: position && { latest } };
}

async function endOfBinlog(source: OldServer): Promise<SourcePosition | null> {
  const [row] = await source.query(source.binlogStatusSql);
  if (row === undefined) return null;
  const gtids = String(row['Executed_Gtid_Set']);
  return { file: String(row['File']), position: Number(row['Position']), gtids };
}
