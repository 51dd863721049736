import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openArchive } from '../../backup/archive.ts';
import { endOf } from '../../backup/archive-plan.ts';
import { BackupError } from '../../backup/errors.ts';
import { findMoment, type WantedMoment } from '../../backup/find-moment.ts';
import { tableOf } from '../../backup/statement-search.ts';
import type { ObjectStore } from '../../backup/store/object-store.ts';
import { aborted } from '../../base/aborted.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { isSuspect } from '../../mysql-bridge/snapshot/core/snapshot-trust.ts';
import { writePrivateFile } from '../../node/directory/data-folder.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { fetchCluster } from '../client/admin-client.ts';
import { writeClientScript } from '../local/client-script.ts';
import { quoteForShell, shortPath } from '../text/shell-words.ts';
import { foundCluster } from './found-cluster.ts';
import type { RestoreShell } from './restoration.ts';
import { archiveSource, restore } from './restoration.ts';
import type { MySqlOptions } from './restore-options.ts';

export interface RestoreOptions {
  readonly store: ObjectStore;
  /** As a new cluster, instead of a server of its own. */
  readonly isCluster: boolean;
  /** The folder of the server that is made. */
  readonly into: string;
  readonly moment: WantedMoment;
  /** From `--mysql-option`. */
  readonly mysqlOptions: MySqlOptions;
  readonly port: number;
  /** End once it is restored, instead of running it. */
  readonly isEnding: boolean;
  /** Of the cluster that a table may go back to. */
  readonly admin: AdminAddress;
}

/** `binraft restore`: a server of its own with what the cluster held at a moment. */
export async function runRestore(
  options: RestoreOptions,
  shell: RestoreShell,
  signal: AbortSignal,
): Promise<void> {
  const { store, into, moment, port } = options;
  const { terminal } = shell;
  const archive = await openArchive(store);
  // To restore to the end of what is left would lose the rest without a word.
  const lostEnd = archive.faults.find(({ to }) => to === null);
  if (moment.kind === 'end' && lostEnd !== undefined)
    throw new BackupError('BACKUP_DAMAGED', `${store.place}: ${lostEnd.what}`);
  if (archive.pieces.length === 0)
    throw new BackupError('RESTORE_MOMENT_UNKNOWN', `the backup in ${store.place} has nothing yet`);
  const source = await archiveSource(
    archive,
    await findMoment(archive, moment),
    options.mysqlOptions,
  );
  if (moment.kind === 'end')
    terminal.line(
      `The backup has all that was acknowledged until ${endOf(archive.pieces.at(-1) ?? null)}.`,
    );
  const [start] = source.starts;
  if (start && isSuspect(start, archive.identity.suspicions))
    terminal.line(
      `Only a snapshot of ${start.takenBy} leads there, whose data was later found to differ: check what you restore.`,
    );
  if (options.isCluster) return await foundCluster(source, options, shell, signal);

  await using restored = await restore(source, { directory: into, port }, shell, signal);
  terminal.line(await farewell(options, { ...restored, socket: restored.server.socketPath }));
  if (!options.isEnding) await Promise.race([aborted(signal), restored.ended]);
}

async function farewell(
  { into, moment, port, isEnding, admin }: RestoreOptions,
  server: { readonly installation: MySqlInstallation; readonly socket: string },
): Promise<string> {
  const { installation, socket } = server;
  const client = join(into, 'client.cnf');
  const password = readFileSync(join(into, 'root.password'), 'utf8').trim();
  writePrivateFile(client, `[client]\nuser="root"\npassword="${password}"\nsocket="${socket}"\n`);
  const settings = `--defaults-file=${quoteForShell(shortPath(client))}`;
  const mysql = quoteForShell(writeClientScript(into, installation));
  const mysqldump = quoteForShell(writeClientScript(into, installation, 'mysqldump'));
  const { schema, table } = (moment.kind === 'before' ? tableOf(moment.statement) : null) ?? {
    ...{ schema: 'SCHEMA', table: 'TABLE' },
  };
  const names = `${quoteForShell(schema)} ${quoteForShell(table)}`;
  return [
    isEnding
      ? 'It is restored. The same command without --exit runs it.'
      : `It is restored, and answers read-only, at port ${port} and for root at its socket:`,
    '',
    `  ${mysql} ${settings}`,
    '',
    'To copy one table back into the cluster, in place of the one there, while this server runs:',
    '',
    `  ${mysqldump} ${settings} --single-transaction --set-gtid-purged=OFF --skip-add-locks ${names} | ${mysql} ${await clusterOptions(admin)} ${quoteForShell(schema)}`,
    ...(isEnding ? [] : ['', 'Ctrl-C stops it. The same command runs it again.']),
  ].join('\n');
}

/** How the client reaches the cluster of this host, if there is one. */
async function clusterOptions(admin: AdminAddress): Promise<string> {
  const cluster = await fetchCluster(admin).catch(() => null);
  const asked = cluster?.nodes.find(({ id }) => id === cluster.askedNode);
  const port = asked?.kind === 'reached' ? asked.status.ports.readWrite : null;
  const place = port === null ? '--host=HOST --port=PORT' : `--host=${admin.host} --port=${port}`;
  return `${place} --user=administrator --password`;
}
