import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';

// Data directories and backups that the releases wrote. See `../released/README.md`.

const committed = fileURLToPath(new URL('../released', import.meta.url));

/** The directory of the full archives, which also have MySQL's files; null without them. */
export const fullArchives: string | null = process.env['BINRAFT_RELEASED'] || null;

/**
 * `stopped` and `killed` are the directory of a cluster of three nodes that ended in this way.
 * `backups` has the backups `plain` and `encrypted`, and the file `backup.key`.
 */
export type DataKind = 'stopped' | 'killed' | 'backups';

/** The number and the sum of all orders, and the checksums of both tables. */
export type Figures = readonly string[];

export interface RecordedLog {
  readonly term: number;
  readonly votedFor: string | null;
  /** Null if the release had no disk ids. */
  readonly disk: string | null;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Each term, with its first index: `1@1 2@2`. */
  readonly terms: string;
  /** The SHA-256 of all entries. */
  readonly entries: string;
}

export interface Release {
  readonly version: string;
  readonly commit: string;
  /** What the release itself read. */
  readonly figures: Readonly<Partial<Record<DataKind, Figures>>>;
  /** By the path of the node's directory in the archive. */
  readonly logs: Readonly<Record<string, RecordedLog>>;
}

export const releases: readonly Release[] = globSync(join(committed, '*.json'))
  .toSorted()
  .map((path) => ({ version: basename(path, '.json'), ...JSON.parse(readFileSync(path, 'utf8')) }));

/** Unpacks the committed archive of a release, or the contents of one directory of it. */
export async function unpackReleased(version: string, into: string, part?: string): Promise<void> {
  const only = part === undefined ? [] : [`--strip-components=${part.split('/').length}`, part];
  await untar(join(committed, `${version}.tar.xz`), into, only);
}

/** Fills an empty directory, from the full archives if they are at hand. */
export async function provideData(
  { version, commit }: Release,
  kind: DataKind,
  { directory, basePort }: { readonly directory: string; readonly basePort: number },
): Promise<void> {
  if (fullArchives === null) await unpackReleased(version, directory, kind);
  else await untar(checked(fullArchives, `${commit}/${kind}.tar.xz`), directory, stripOne);
  // The addresses in `node.yaml` take precedence over those in the log.
  const moved = (port: string): string => String(Number(port) - archivedBasePort + basePort);
  for (const path of globSync(join(directory, '*', 'node.yaml')))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/(?<=port: )\d+/gi, moved));
}

export async function figuresOf(connection: Connection): Promise<Figures> {
  const [[sums]] = await connection.query<RowDataPacket[]>(
    'SELECT COUNT(*), SUM(total) FROM shop.orders',
  );
  const [tables] = await connection.query<RowDataPacket[]>(
    'CHECKSUM TABLE shop.customers, shop.orders',
  );
  return [...Object.values(sums ?? {}), ...tables.map((row) => row['Checksum'])].map(String);
}

const archivedBasePort = 20_000;
const stripOne = ['--strip-components=1'];

function checked(directory: string, name: string): string {
  const path = join(directory, name);
  const sum = createHash('sha256').update(readFileSync(path)).digest('hex');
  if (!readFileSync(join(committed, 'full-archives.sha256'), 'utf8').includes(`${sum}  ${name}`))
    throw new Error(`${path} does not have the checksum in test/released/full-archives.sha256`);
  return path;
}

async function untar(archive: string, into: string, args: readonly string[]): Promise<void> {
  await promisify(execFile)('tar', ['--no-same-owner', '-xf', archive, '-C', into, ...args]);
}
