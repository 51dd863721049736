import { addAbortListener } from 'node:events';
import { join } from 'node:path';
import { messageOf } from '../../../base/errors.ts';
import { exists } from '../../../base/file-reader.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import { PageDamagedError } from '../../server/copy/file-sum.ts';
import {
  absentFrom,
  listDiscarded,
  listTablespaces,
  type Tablespace,
} from '../../server/disk/missing-tablespaces.ts';
import type { CloneOptions } from './clone-server.ts';

/** `CLONE` fails like this if a file was removed while its server runs. */
const fileGone = /Can't open file: '(?:\.\/)?(.+)' \(errno: 2 /;

/**
 * Runs `clone`, and rejects with MYSQL_PAGE_DAMAGED if it lacks a table of the cloned server. DDL
 * goes on during a clone, so a table counts only if it exists both before and after it.
 */
export async function cloneWithAllTables(
  connect: () => SqlConnection,
  { destination, signal }: Pick<CloneOptions, 'destination' | 'signal'>,
  clone: () => Promise<void>,
): Promise<void> {
  // A connection that is idle during the clone may not survive it.
  const ask = async <Answer>(read: (server: SqlConnection) => Promise<Answer>): Promise<Answer> => {
    signal.throwIfAborted();
    const connection = connect();
    using _abort = addAbortListener(signal, () => connection.close());
    return await read(connection).finally(() => connection.close());
  };
  const expectGone = async (absent: readonly Tablespace[]): Promise<void> => {
    if (absent.length === 0) return;
    const ids = new Set(absent.map(({ space }) => space));
    const remaining = (await ask(listTablespaces)).filter(({ space }) => ids.has(space));
    // Such a file has lost its first page, and would make `listDiscarded` crash the server.
    for (const one of remaining) if (await exists(join(destination, one.file))) throw lacking(one);
    if (remaining.length === 0) return;
    const discarded = await ask(listDiscarded);
    for (const one of remaining) if (!discarded.has(one.space)) throw lacking(one);
  };

  const before = await ask(listTablespaces);
  try {
    await clone();
  } catch (thrown) {
    const [, gone] = fileGone.exec(messageOf(thrown)) ?? [];
    await expectGone(before.filter(({ file }) => file === gone));
    throw thrown;
  }
  await expectGone(await absentFrom(destination, before));
}

function lacking({ file, space }: Tablespace): PageDamagedError {
  return new PageDamagedError({ file, page: 0, lost: { what: 'file', space } });
}
