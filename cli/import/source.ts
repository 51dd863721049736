import { quoteName } from '../../base/quote-name.ts';
import type { OldAccount } from './core/accounts.ts';
import type { OpenedInputs } from './input/open-inputs.ts';
import { type PartBatch, readFiles } from './input/read-statements.ts';
import type { OldServer } from './old-server.ts';
import { dumpSnapshot } from './snapshot/dump-snapshot.ts';
import { openPlainSnapshot } from './snapshot/open-snapshot.ts';

/** Where the data comes from: a server or files. */
export interface ImportSource {
  /** What the source is, a line for each file. Formats are known once the source has been read. */
  describe(): readonly string[];
  /** The program that is known to have written the statements; null if only they can tell. */
  readonly tool: string | null;
  readonly accounts: readonly OldAccount[];
  /** The bytes of the files, or the server's estimate of its rows. */
  readonly size: { readonly unit: 'bytes' | 'rows'; readonly total: number };
  /** The bytes of each table, if they are known before its rows are read. */
  readonly tables: ReadonlyMap<string, number>;
  /** Reads files whole. Of a server it reads only the definitions: its rows need a snapshot. */
  read(): AsyncIterable<PartBatch>;
  /** Null for files. */
  readonly live: { readonly server: OldServer } | null;
}

const filesListedMax = 20;

/** `readVersion` asks the cluster, whose version decides which versioned comments count. */
export function fileSource(
  inputs: OpenedInputs,
  characterSet: string | null,
  readVersion?: () => Promise<number>,
): ImportSource {
  let version: number | undefined;
  const { files, ignored, isMydumper } = inputs;
  const describe = (): readonly string[] => {
    if (isMydumper) return [`${files.length} files of mydumper`];
    const lines = files.map(({ label, traits }) =>
      traits.size === 0 ? label : `${label} (${[...traits].join(', ')})`,
    );
    return [...shortened(lines), ...shortened(ignored).map((label) => `ignored: ${label}`)];
  };
  return {
    describe,
    tool: isMydumper ? 'mydumper' : null,
    accounts: [],
    tables: new Map(),
    size: { unit: 'bytes', total: files.reduce((sum, { size }) => sum + size, 0) },
    async *read() {
      version ??= await readVersion?.();
      yield* readFiles(files, characterSet, version);
    },
    live: null,
  };
}

function shortened(lines: readonly string[]): readonly string[] {
  const more = lines.length - filesListedMax;
  return more > 1 ? [...lines.slice(0, filesListedMax), `and ${more} more files`] : lines;
}

/** Without named schemas, all schemas and the accounts are imported. */
export async function serverSource(
  server: OldServer,
  named: readonly string[],
): Promise<ImportSource> {
  const schemas = named.length > 0 ? named : await server.schemas();
  // This fails for a schema that does not exist.
  for (const name of named) await server.query(`SHOW CREATE DATABASE ${quoteName(name)}`);
  const { rows, tables } = await server.sizes(schemas);
  const protection = await server.protection();
  return {
    describe: () => [`${server.name}, version ${server.version}`, protection],
    tool: null,
    accounts: named.length > 0 ? [] : await server.accounts(),
    tables,
    size: { unit: 'rows', total: rows },
    async *read() {
      using snapshot = await openPlainSnapshot(server, named);
      yield* dumpSnapshot(snapshot, 'definitions');
    },
    live: { server },
  };
}
